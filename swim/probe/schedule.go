package probe

import (
	"math/bits"
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

// targetOf returns the member that we probe in a protocol period, and when. All members compute it from
// the same ring and the wall clock, so that together they probe everybody exactly once per period:
//
//	    b                      period p, 1 place on:     a▶b  b▶c  c▶d  d▶a
//	a   ╷   c                  period p+1, 2 places on:  a▶c  b▶d  c▶a  d▶b
//	    ╵                      period p+2, 3 places on:  …
//	    d
//
// Departure: SWIM §4.3 has a round-robin, in which each member goes through a list that it has shuffled itself.
//
// In n-1 periods each member probes every other once. The time within the period depends only on
// the target, so that a crashed member is pinged one period after its last ping.
//
// Wrong clocks or views can only lead to a badly chosen target. Each member still sends one probe
// per period, and reaches all others in n-1 periods.
func targetOf(view member.View, period int64, interval time.Duration) (m member.Member, at time.Duration) {
	n := int64(view.Live())
	if n < 2 {
		return m, time.Duration(period) * interval
	}
	const prime = 2147483647 // has no common divisor with n-1, so that no place is left out
	m = view.At(int(1 + period%(n-1)*prime%(n-1)))
	offset, _ := bits.Mul64(m.Place, uint64(interval))
	return m, time.Duration(period)*interval + time.Duration(offset)
}

// turns are those of one ring: the next one, and when it comes.
type turns struct {
	newcomers bool // they are for members that are new, and otherwise for all others
	period    int64
	since     time.Duration // who has come later is new in that period
	target    string
	among     int // how many members it was chosen from
	due       time.Duration
}

// settling is for how many periods a member counts as new. Within that time, a crash is noticed, and three others confirm
// it.
const settling = 5

// many is how many times as many members there are after a mass start.
const many = 4

// takeTurns probes the members whose turn it is. A newcomer does not list a member that has just died, and would not probe
// it. So the turns of all others go on as if nobody had come, and newcomers have turns of their own.
func (p *Prober) takeTurns(now, wall time.Duration, view member.View) {
	if now >= p.settled.due {
		p.takeTurn(now, &p.settled, view)
		p.settled.schedule(now, wall, p.cfg.ProbeInterval, view)
	}
	if now >= p.new.due {
		if view.Live() < many*p.new.among { // else many have just started, and would all ask the same few
			p.takeTurn(now, &p.new, view)
		}
		p.new.due = member.Never
	}
	if p.new.due == member.Never && view.HasNewcomers(now-settling*p.cfg.ProbeInterval) {
		p.new.schedule(now, wall, p.cfg.ProbeInterval, view)
	}
}

// takeTurn probes the member whose turn it is. In the turns for newcomers, nobody else is probed.
func (p *Prober) takeTurn(now time.Duration, t *turns, view member.View) {
	if m := view.Get(t.target); m.State.Live() && m.Name != view.Self().Name && (m.Came > t.since || !t.newcomers) {
		p.ask(now, m.Claim, Turn)
	}
}

// schedule chooses the target of the next period. Members that come or go from now on count only after it.
func (t *turns) schedule(now, wall, interval time.Duration, view member.View) {
	if interval <= 0 {
		t.due = member.Never
		return
	}
	period := int64(wall / interval)
	if early := t.period - period; early == 0 || early == 1 {
		period = t.period + 1 // or the clock was set, and we follow it
	}
	choose := func() (member.Member, time.Duration) {
		t.since = now - wall + time.Duration(period-settling)*interval
		if t.newcomers {
			return targetOf(view, period, interval)
		}
		return targetOf(view.Before(t.since), period, interval)
	}
	m, at := choose()
	if at <= wall { // we are late: that turn is gone
		period++
		m, at = choose()
	}
	t.period, t.target, t.among, t.due = period, m.Name, view.Live(), now+at-wall
}
