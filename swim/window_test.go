package swim_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/sim"
)

// Many nodes start together. If all acks are late, as on busy hosts, the nodes wait for them. They send hardly more packets and open few
// more connections, which would delay the next acks further.
func TestAMassStartCausesLittleTraffic(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		size                 int
		delay, within        time.Duration
		packets, connections int // the limits per node
	}{
		{64, 0, 500 * ms, 180, 5},
		{64, 200 * ms, 2 * time.Second, 180, 10},
		{300, 0, 500 * ms, 550, 5},
		{1000, 0, 500 * ms, 1700, 7},
	} {
		t.Run(fmt.Sprintf("%d nodes, delay %v", test.size, test.delay), func(t *testing.T) {
			if test.size > 64 {
				testkit.SkipIfShort(t)
			}
			if test.size > 300 && !isLong() {
				t.Skip("set NEKTON_LONG=1")
			}
			g := emptyGroup(t, 0, fmt.Sprint("delay ", test.delay))
			packets, connections := 0, 0
			g.Passages(func(p sim.Passage) {
				if p.What == "connect" {
					connections++
				} else if !p.Stream {
					packets++
				}
			})
			g.dof("start n0..n%d through n0", test.size-1)
			g.dof("expect all hold all listed within %v", test.within)
			expectAtMost(t, "packets per node", packets/test.size, test.packets)
			expectAtMost(t, "connections per node", connections/test.size, test.connections)
		})
	}
}
