package swim

import (
	"slices"
	"time"

	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/swim/repair"
)

// Others may answer us, and hold us dead all the same: we can open streams, and nobody can reach us, behind a firewall or
// at an address that does not lead to us. Then they go on without us, and we must not count on them. Two things tell us:
//
//   - Nobody pings us. While others list us, one of them does so about once in each protocol period.
//   - Their tables lack us, still after a period in which they could have heard that we live. This also shows when we are
//     not alone behind the firewall, and ping each other there.
type reach struct {
	pinged time.Duration // when somebody pinged us last, or when we have met the first other member since then
	asked  time.Duration // when we last asked others to ping us
	lost   bool          // nobody can reach us

	rival string        // a member whose table lacks us; empty if there is none
	apart []string      // those who are alive in that table
	since time.Duration // when we read the first such table
	again time.Duration // when to ask for that table once more
	sure  bool          // we have read another one a period later
}

const (
	pingOverdue = 4 // periods without a ping, after which we ask others to ping us
	unreached   = 8 // periods without a ping, after which nobody can reach us
)

// ping notes that somebody has pinged us, who lists us then.
func (r *reach) ping(now time.Duration, by string) {
	r.pinged, r.lost = now, false
	r.accept(by)
}

// accept notes that a member lists us, or is gone.
func (r *reach) accept(name string) {
	if name == r.rival {
		r.rival, r.apart, r.sure = "", nil, false
	}
}

// next is when to look after it.
func (r *reach) next(period time.Duration) time.Duration {
	next := member.Never
	if period <= 0 {
		return next // nobody probes, so silence says nothing, and there is no pause between two questions
	}
	if !r.lost {
		next = max(r.pinged+pingOverdue*period, r.asked+period)
	}
	if r.rival != "" {
		next = min(next, r.again)
	}
	return next
}

// Pinged is when somebody pinged us last, in a packet or on a stream, or when we have met the first other member
// since then.
func (c *Core) Pinged() time.Duration { return c.reach.pinged }

// Apart reports whether there are members that answer us and do not list us.
func (c *Core) Apart() bool { return c.reach.lost || c.reach.sure }

// Lists reports whether a live member lists us, too, as far as we know.
func (c *Core) Lists(name string) bool {
	return !c.reach.lost && !(c.reach.sure && slices.Contains(c.reach.apart, name))
}

// seekReach does what is due to find out whether others can reach us.
func (c *Core) seekReach(now time.Duration) {
	r, period := &c.reach, c.cfg.ProbeInterval
	if c.cfg.Rules != Nekton || c.view.Others() == 0 || now < r.next(period) {
		return
	}
	if r.rival != "" && now >= r.again {
		r.again = now + period
		d := c.resync(c.view.Get(r.rival).Addr)
		d.Name, d.First.Bare = r.rival, true
		c.ready.Dials = append(c.ready.Dials, d)
	}
	if now >= r.pinged+unreached*period {
		r.lost = true
	} else if now >= r.pinged+pingOverdue*period {
		r.asked = now
		c.askForPings()
	}
}

// askForPings sends ping-reqs (SWIM §3.1) for ourselves. Where clocks or tables differ, the turns of others are random, so a
// long pause alone proves nothing.
func (c *Core) askForPings() {
	self := c.view.Self()
	for _, m := range c.view.Pick(c.cfg.Rand, c.cfg.IndirectProbes, func(m member.Member) bool { return m.State == member.Alive }) {
		c.sendPacket(probe.Peer{Name: m.Name, Addr: m.Addr}, probe.Message{
			Kind: probe.PingReq, Seq: c.cfg.Rand.Uint32(), Name: self.Name, Life: self.Stamp.Life, Addr: self.Addr, Wait: c.cfg.ProbeTimeout,
		})
	}
}

// lookForUs looks for us in the table of another member. A newcomer is not in it yet, and if we do not know whose table it is, we
// could not ask for it again.
func (c *Core) lookForUs(now time.Duration, dial *Dial, table *Frame) {
	r, with := &c.reach, table.From.Name
	if dial.First.Join || with == "" || c.cfg.Rules != Nekton {
		return
	}
	if dial.Verify && c.view.Live() == 1 {
		return // we are joining again, after losing all members
	}
	apart := repair.Apart(c.view, table.Buckets, table.Rows)
	if len(apart) == 0 {
		r.accept(with)
		return
	}
	if r.rival == "" {
		r.since, r.again = now, now+c.cfg.ProbeInterval
	}
	r.rival, r.apart, r.sure = with, apart, r.sure || r.rival != "" && now >= r.since+c.cfg.ProbeInterval
}
