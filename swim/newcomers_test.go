package swim_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// A member dies, and others come at once or a second later, as when a container comes back under a new name. They cannot
// know the dead one. The verdict on it comes as soon as without them.
func TestNewcomersDelayNoVerdict(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	for _, wire := range wires {
		for _, death := range []string{"poweroff", "kill"} {
			for _, nodes := range []int{2, 3, 5, 10} {
				for _, tt := range []struct {
					newcomers  int
					host, dead time.Duration // bounds for a lost host, and for a process that refuses connections
				}{{1, 5600 * time.Millisecond, 2 * time.Second}, {3, 5700 * time.Millisecond, 2 * time.Second},
					{10, 6800 * time.Millisecond, 2100 * time.Millisecond}} {
					t.Run(fmt.Sprintf("%s, %d nodes and %d, Memberlist %s", death, nodes, tt.newcomers, wire), func(t *testing.T) {
						bound := tt.host
						if death == "kill" && wire == "off" {
							bound = tt.dead
						}
						var took []time.Duration
						for seed := range seeds(8, 60) {
							c := on(t, wire, nodes, seed)
							died := c.now()
							c.do("%s n1", death)
							c.run(time.Duration(seed%2) * time.Second)
							c.do("start x1..x%d through n0", tt.newcomers)
							c.until(time.Minute, "nobody lists it", func() bool {
								for i := range nodes {
									if i != 1 && c.alive(i, 1) {
										return false
									}
								}
								return true
							})
							took = append(took, c.now()-died)
						}
						within(t, "all know", took, bound)
					})
				}
			}
		}
	}
}
