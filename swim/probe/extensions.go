package probe

import (
	"slices"
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

// isPlain reports whether a probe follows the papers, without any extension.
func (p *Prober) isPlain(q *probe) bool {
	return p.cfg.Rules != member.Nekton && q.why.detectsFailure()
}

// detectsFailure reports whether the target becomes suspect if the probe fails.
func (r Reason) detectsFailure() bool {
	switch r {
	case Turn, Doubt, Beside, StreamEnded, Dispute:
		return true
	}
	return false
}

// IsStranger reports whether the probe is for admission: the target is added to the list if it responds.
func (r Reason) IsStranger() bool { return r == Meet || r == Learn || r == Join }

// affectsMembership reports whether the result can change the list, so that the probe always has an indirect stage.
func (r Reason) affectsMembership() bool { return r.detectsFailure() || r.IsStranger() }

// maybeMerge updates the target of an equivalent probe in progress, and reports whether there is one.
func (p *Prober) maybeMerge(target member.Claim, why Reason) bool {
	i := slices.IndexFunc(p.probes, func(q *probe) bool { return q.why.hasPurposeOf(why) && q.targets(&target) && !q.isSearch })
	if i < 0 {
		return false
	}
	if why == StreamEnded && p.probes[i].why != StreamEnded { // only what follows the FIN is evidence, so the probe starts again
		p.probes = slices.Delete(p.probes, i, i+1)
		return false
	}
	p.probes[i].target = target
	return true
}

func (p *Prober) reportsSuccess(v *Verdict) bool {
	callerAwaitsResult := v.Moved || !v.Why.detectsFailure()
	callerWantsRoundTrip := p.cfg.TellAll && v.Took > 0
	return callerAwaitsResult || callerWantsRoundTrip
}

// Meeting reports whether any candidate is queued or being probed.
func (p *Prober) Meeting() bool { return p.admission.probing+len(p.admission.queue) > 0 }

// Meet probes the queued candidates, as far as the pacing allows. It starts with this node's successors on the ring, so that the load
// is even, and two nodes seldom probe each other at once.
func (p *Prober) Meet(now time.Duration, view member.View) *Outcome {
	out := p.out.reset()
	a := &p.admission
	p.spread.resize(view)
	for now >= p.nextQueued() {
		if len(a.disputed) > 0 {
			p.probeDisputed(now, view)
			continue
		}
		i := a.search(view.Self().Place) % len(a.queue)
		c := a.queue[i]
		a.dequeue(i)
		m := view.Get(c.target.Name)
		isListedThere := m.Addr == c.target.Addr && m.Stamp.Life == c.target.Stamp.Life
		if isListedThere && m.State == member.Alive {
			continue // admitted in the meantime
		}
		a.burst.add(now)
		p.startProbe(now, c.target, c.why)
	}
	if !p.Meeting() && len(a.disputed) == 0 {
		a.window = window{} // what it has measured says nothing about the next occasion
	}
	return out
}
