package swim_test

import (
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/sim"
)

// A failure goes unnoticed until the failed member is probed. With the papers' round-robin, a member can wait several periods for its next
// ping. On the shared schedule it gets one in every period.
func TestTheSharedScheduleLeavesNoMemberUnprobed(t *testing.T) {
	longestWait := func(rules string) time.Duration {
		g := newGroup(t, rules, 8)
		gap := g.longestGap(func(p sim.Passage) string { return p.To })
		g.do("wait 1m")
		return *gap
	}
	expectBetween(t, "the longest wait under Lifeguard", longestWait("lifeguard"), 3*time.Second, 15*time.Second)
	testkit.Expect(t, "the longest wait under nekton's rules", longestWait("nekton"), time.Second)
}

// When one of 64 hosts loses power, the first member declares it dead after 8.4 s, and the last a moment later.
func TestAHostFailureIsDetected(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	g := joinedGroup(t, 64, 0)
	var first, last []time.Duration
	for i, victim := range names(1, runs(31, 60)) {
		g.wait(phase(i))
		failedAt := g.Now()
		declared := g.times(sim.Failed, "", victim)
		last = append(last, g.do("poweroff "+victim, "expect agreed within 20s"))
		first = append(first, (*declared)[0]-failedAt)
		g.do("start "+victim+" through n0", "expect agreed within 20s")
	}
	expectTypical(t, "detection by the first member", first, 8400*ms)
	expectTypical(t, "detection by the last member", last, 8500*ms)
	g.expectNoFalsePositive()
}
