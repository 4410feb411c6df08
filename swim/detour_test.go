package swim_test

import (
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// Halves of a cluster reach each other only through one node, or through two. Refutations take that way, too, and nobody is
// declared dead. Of many nodes, a few may be, until all know the way.
func TestAMemberReachableOnlyIndirectlyStaysAlive(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	for _, tt := range []struct{ nodes, seeds, most int }{{8, seeds(8, 200), 0}, {32, seeds(1, 20), seeds(4, 40)}} {
		for _, wire := range []string{"off", "on"} {
			deaths := 0
			for seed := range tt.seeds {
				c := prepare(t, tt.nodes, setting{seed: seed})
				c.do("set Memberlist %s", wire)
				c.join()
				c.until(time.Minute, "all know each other", c.agreed)
				c.run(10*time.Second + time.Duration(seed*137)*time.Millisecond)
				half := (tt.nodes - 1) / 2
				c.split(numbers(0, half), numbers(half, tt.nodes-1-seed%2))
				c.run(3 * time.Minute)
				deaths += c.falseDeaths()
			}
			if deaths > tt.most {
				t.Errorf("memberlist's wire %s: %d nodes are declared dead %d times in %d runs of 3 minutes; the bound is %d", wire, tt.nodes,
					deaths, tt.seeds, tt.most)
			}
		}
	}
}
