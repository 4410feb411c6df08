package probe

import (
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/swim/member"
)

func TestACongestedNodeDialsOnlyAsTheLastResort(t *testing.T) {
	ackOverTCP := func(r *rig, name string) {
		r.ask(name, Recheck)
		r.run(200 * ms)
		r.record(r.Acked(r.now, r.dials[0].Seq))
	}
	for name, test := range map[string]struct {
		before func(*rig)
		dials  int
	}{
		"the target is alive":            {func(*rig) {}, 0},
		"its suspicion has just begun":   {func(r *rig) { r.suspect("n1", false) }, 0},
		"its timeout is nearly over":     {func(r *rig) { r.suspect("n1", false); r.now = r.view.Deadline("n1") - 2*time.Second }, 1},
		"its latest ack came over TCP":   {func(r *rig) { ackOverTCP(r, "n1"); r.measure("n2", 0) }, 1},
		"it has acked over UDP since":    {func(r *rig) { ackOverTCP(r, "n1"); r.measure("n1", 0) }, 0},
		"this node's latest ack came so": {func(r *rig) { ackOverTCP(r, "n2") }, 1},
		"only another member's came so":  {func(r *rig) { ackOverTCP(r, "n2"); r.measure("n3", 0) }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 5)
			test.before(r)
			r.congestion = congestion{lossyUntil: member.Never, score: maxScore}
			r.reset()
			r.ask("n1", Scheduled)
			r.run(time.Second)
			testkit.Expect(t, "connections", len(r.dials), test.dials)
		})
	}
}

func TestACongestedNodeDialsANewProcess(t *testing.T) {
	r := newRig(t, 3)
	r.congestion = congestion{lossyUntil: member.Never, score: maxScore}
	r.announce(7, 7, Admit)
	r.record(r.Probe(r.now, member.Member{Claim: restarted(1)}, Admit))
	r.run(time.Second)
	testkit.Expect(t, "connections", len(r.dials), 2)
}

// Moderate loss does that by chance, and a congested node would fetch large values later.
func TestTwoUnansweredProbesAreNoCongestion(t *testing.T) {
	r := newRig(t, 3)
	r.congestion.lossyUntil = member.Never
	for _, want := range []bool{false, false, true} {
		r.ask("n1", RelayCheck)
		r.run(5 * time.Second)
		testkit.Expect(t, "congested", r.IsCongested(r.now), want)
	}
}

// Among a few members, one broken link takes enough probes to look like congestion beside a lossy one.
func TestOnlyMembersThatWereReachedDirectlyShowCongestion(t *testing.T) {
	for how, want := range map[bypass]bool{notBypassed: true, throughRelay: false, overTCP: false} {
		r := newRig(t, 3)
		r.congestion.lossyUntil = member.Never
		r.timing.bypassed[member.Hash("n1")] = how
		for range 3 {
			r.ask("n1", RelayCheck)
			r.run(5 * time.Second)
		}
		testkit.Expect(t, "congested", r.IsCongested(r.now), want)
	}
}
