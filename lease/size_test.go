package lease

import (
	"fmt"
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
	elect(t, "a", "a", func(e *election) {
		e.configure = func(c *nekton.Config) { c.Keys = [][]byte{[]byte("0123456789abcdef0123456789abcdef")} }
		e.Crash("a")
		e.Start("a")
		w := e.Start(holder)
		time.Sleep(MaxTerm)
		for i := range leases {
			w.lastSerial.Add(1 << 24)
			e.take(holder, fmt.Sprint(i, strings.Repeat("x", i)), time.Second)
		}
		e.LimitMTU(nektontest.Link{}, 512)
		time.Sleep(2 * time.Second)
		if held := w.Stats().LeasesHeld; held != leases {
			t.Errorf("the node holds %d of %d leases", held, leases)
		}
	})
}
