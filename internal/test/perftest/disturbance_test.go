package perftest

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

// Simultaneous crashes of up to half of the members are detected in a median of 2 s or less, if one of each crashed member's ten neighbors
// survives.
//
// Many processes crash at once, some together with most of their neighbors. A survivor behind REJECT is not mistaken for one of them.
func TestManyCrashesAreDetectedAtOnce(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ nodes, crash, runs int }{{64, 31, seeds(1, 31)}, {150, 50, seeds(0, 7)}} {
		var took []time.Duration
		for seed := range tt.runs {
			c := settled(t, tt.nodes, seed)
			order := rand.New(rand.NewPCG(uint64(seed), 1)).Perm(tt.nodes)
			victims, rejected := order[:tt.crash], order[tt.crash]
			c.do("reject %s for 3s", c.nodes[rejected])
			c.kill(victims...)
			took = append(took, c.until(time.Minute, "all know of the crashes", func() bool {
				for _, at := range order[tt.crash+1:] {
					for _, of := range victims {
						if c.alive(at, of) {
							return false
						}
					}
				}
				return true
			}))
			c.run(10 * time.Second)
			if n := c.falseDeaths(); n > 0 {
				t.Errorf("%d of %d, seed %d: %d false positives", tt.crash, tt.nodes, seed, n)
			}
		}
		if len(took) == 0 {
			continue
		}
		report := fmt.Sprintf("%d of %d: median %v, slowest %v of %d", tt.crash, tt.nodes, median(took), slowest(took), len(took))
		if t.Log(report); median(took) > 2*time.Second {
			t.Errorf("%s; the bound on the median is 2 s", report)
		}
	}
}
