package swim_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// One of two members fails, and three nodes join. They never list the failed member, so they cannot confirm its suspicion. Lifeguard
// waits for their confirmations all the same. Nekton's rules use the shortest timeout.
func TestNewcomersAreNotExpectedToConfirm(t *testing.T) {
	detection := func(rules string) time.Duration {
		g := newGroup(t, rules, 2, withRounds)
		return g.do("poweroff n1", "start x1..x3", "expect n0 hold n1 dead within 1m")
	}
	expectBetween(t, "detection under Lifeguard", detection("lifeguard"), 24*time.Second, 35*time.Second)
	expectAtMost(t, "detection under nekton's rules", detection("nekton"), 6*time.Second)
}

// A member fails, and others join at once or a second later. The failure is detected as soon as without them.
func TestNewcomersDoNotDelayDetection(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	for _, test := range []struct {
		wire, failure string
		bounds        map[int]time.Duration // by the number of newcomers
	}{
		{nektonWire, "kill n1", map[int]time.Duration{1: 2000 * ms, 3: 2000 * ms, 10: 2100 * ms}},
		{nektonWire, "poweroff n1", map[int]time.Duration{1: 5600 * ms, 3: 5700 * ms, 10: 6800 * ms}},
		{memberlistWire, "kill n1", map[int]time.Duration{1: 5600 * ms, 3: 5700 * ms, 10: 6800 * ms}},
		{memberlistWire, "poweroff n1", map[int]time.Duration{1: 5600 * ms, 3: 5700 * ms, 10: 6800 * ms}},
	} {
		t.Run(test.wire+" "+test.failure, func(t *testing.T) {
			for _, size := range []int{2, 3, 5, 10} {
				for newcomers, bound := range test.bounds {
					t.Run(fmt.Sprintf("%d members and %d newcomers", size, newcomers), func(t *testing.T) {
						var took []time.Duration
						for seed := range runs(8, 60) {
							g := votingGroup(t, size, seed, test.wire)
							failedAt := g.Now()
							g.do(test.failure)
							g.dof("wait %ds", seed%2)
							g.dof("start x1..x%d through n0", newcomers)
							g.dof("expect n0..n%d hold n1 gone within 1m", size-1)
							took = append(took, g.Now()-failedAt)
						}
						expectTypical(t, fmt.Sprintf("%s, %s, %d members and %d newcomers", test.wire, test.failure, size, newcomers), took, bound)
					})
				}
			}
		})
	}
}
