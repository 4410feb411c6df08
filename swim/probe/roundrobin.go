package probe

import (
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

// roundRobin selects probe targets as in SWIM §4.3: each member walks its own shuffled copy of the membership list, one target per
// protocol period, and shuffles again at the end. Two probes of the same target are thus at most 2n - 1 periods apart.
type roundRobin struct {
	pending []string      // the targets that remain in this pass
	due     time.Duration // the start of the next protocol period
}

// probeRoundRobin starts the probe of this protocol period.
func (p *Prober) probeRoundRobin(now time.Duration, view member.View) {
	r := &p.roundRobin
	if now < r.due {
		return
	}
	r.due = now + p.health.stretch(p.cfg.ProbeInterval) // Lifeguard §IV-A
	for view.Others() > 0 {
		if len(r.pending) == 0 {
			for _, i := range p.rng.Perm(view.Live()) {
				r.pending = append(r.pending, view.At(i).Name)
			}
		}
		target := view.Get(r.pending[0])
		r.pending = r.pending[1:]
		if target.State.Live() && target.Name != view.Self().Name {
			p.ask(now, target.Claim, Turn)
			return
		}
	}
}
