package swim_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/sim"
)

// Only n0 connects the two halves of a group. The papers' three random relays often miss it, so the suspicions never end. Nekton's members
// find that relay, and keep asking it.
func TestTheOnlyWorkingRelayIsFoundAndRemembered(t *testing.T) {
	for rules, want := range map[string]bool{"lifeguard": true, "nekton": false} {
		t.Run(rules, func(t *testing.T) {
			g := newGroup(t, rules, 9, withRounds)
			g.do("partition n1..n4 from n5..n8", "wait 20s")
			suspicions := g.times(sim.Suspected, "", "")
			g.do("wait 20s")
			testkit.Expect(t, "there are still suspicions", len(*suspicions) > 0, want)
		})
	}
}

// The halves of a group reach each other only through one member, or through two. In a large group, a few members may be declared dead
// before all have found those relays.
func TestAMemberReachableOnlyIndirectlyStaysAlive(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	for _, test := range []struct{ size, seeds, bound int }{{8, runs(8, 200), 0}, {32, runs(1, 20), scale(4, 40)}} {
		t.Run(fmt.Sprint("size=", test.size), func(t *testing.T) {
			for _, wire := range wires {
				falsePositives := 0
				for seed := range test.seeds {
					g := joinedGroup(t, test.size, seed, wire)
					g.wait(10*time.Second + phase(seed))
					half := (test.size - 1) / 2
					bridges := 1 + seed%2
					g.dof("partition n0..n%d from n%d..n%d", half-1, half, test.size-1-bridges)
					g.do("wait 3m")
					for _, count := range g.falsePositives {
						falsePositives += count
					}
				}
				expectAtMost(t, fmt.Sprintf("false positives among %d, %s", test.size, wire), falsePositives, test.bound)
			}
		})
	}
}
