//go:build go1.25

package lease

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
)

// The traffic is encrypted, the holder has a long name, and its IDs are far apart, as after many failed attempts.
func TestRenewalsFitInASmallSegment(t *testing.T) {
	testkit.SkipIfShort(t)
	const leases = 100
	holder := strings.Repeat("w", 63)
	for _, takesSummaries := range []bool{true, false} {
		elect(t, "a", "a", func(e *election) {
			e.configure = func(c *nekton.Config) { c.Keys = [][]byte{[]byte("0123456789abcdef0123456789abcdef")} }
			e.Crash("a")
			a, w := e.Start("a"), e.Start(holder)
			if !takesSummaries {
				HideSummaries(a.Leases)
			}
			time.Sleep(MaxTerm)
			for i := range leases {
				w.lastSerial.Add(1 << 24)
				e.take(holder, fmt.Sprint(i, strings.Repeat("x", i)), time.Second)
			}
			e.LimitMTU(nektontest.Link{}, 512)
			time.Sleep(2 * time.Second)
			if held := w.Stats().LeasesHeld; held != leases {
				t.Errorf("with summaries %v: the node holds %d of %d leases", takesSummaries, held, leases)
			}
		})
	}
}

// At this round trip, small batches carry about 240 leases. NEKTON_LONG adds the range around that.
func TestVotersWithoutSummariesRenewMoreLeasesThanSmallBatchesCarry(t *testing.T) {
	testkit.SkipIfShort(t)
	counts := []int{500}
	if os.Getenv("NEKTON_LONG") != "" {
		counts = append(counts, 150, 200, 235, 245, 300)
	}
	for _, leases := range counts {
		elect(t, "a b c", "a b c w", func(e *election) {
			for _, node := range e.Running() {
				HideSummaries(node.Leases)
			}
			e.setRoundTrip(100 * time.Millisecond)
			c := e.crowd(e.ctx, "w", "partition-", leases, time.Second)
			time.Sleep(15 * time.Second)
			c.expect(t, int32(leases), int32(leases))
		})
	}
}
