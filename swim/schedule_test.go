package swim_test

import (
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/sim"
)

// When one of 64 hosts loses power, the first member declares it dead after 8.4 s, and the last a moment later.
func TestAHostFailureIsDetected(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	g := joinedGroup(t, 64, 0)
	var first, last []time.Duration
	for i, victim := range names(1, runs(31, 60)) {
		g.wait(phase(i))
		failedAt, declared := g.Now(), g.times(sim.Failed, "", victim)
		last = append(last, g.do("poweroff "+victim, "expect agreed within 20s"))
		first = append(first, (*declared)[0]-failedAt)
		g.do("start "+victim+" through n0", "expect agreed within 20s")
	}
	expectTypical(t, "detection by the first member", first, 8400*ms)
	expectTypical(t, "detection by the last member", last, 8500*ms)
	g.expectNoFalsePositive()
}
