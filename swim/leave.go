package swim

import (
	"slices"
	"time"

	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/swim/repair"
)

// Extension: acknowledged leave. SWIM disseminates a leave like any update (§3.2), so a process that exits at once is usually reported as
// failed. Here the leave is piggybacked on pings, whose acks say when the process can exit.
//
// Only a member that stays can take over a leave, so an ack from one that is leaving is not enough. And a member that has taken over may
// leave a moment later, so it passes recent leaves on with its own. The last member to leave thus hands them to one that stays.
type leave struct {
	remaining map[string]bool // the pinged members that have neither left nor refused a connection, and whether each has acked
	takers    int             // how many of them have acked
	acks      int             // from all members, also those that are leaving
	untold    arc             // the members that were not pinged yet
	pending   map[string]bool // the remaining members whose ack is outstanding
	probing   int             // the probes in progress, also of members that have left since

	others  []member.Claim // the leaves of other members during this one or just before it, latest first
	hasNews bool           // some of them have arrived after the latest pings began
}

// An arc is the part of the ring from one place up to, but without, another. It stands for its members, so that a leave takes no copy
// of the list. The zero value is empty.
type arc struct{ from, to uint64 }

// has relies on the wraparound of unsigned numbers, which is that of the ring.
func (a arc) has(place uint64) bool { return place-a.from < a.to-a.from }

func (a arc) count(ring member.Ring) int {
	n := ring.Search(a.to) - ring.Search(a.from)
	if a.from > a.to {
		n += ring.Len()
	}
	return n
}

const (
	// leaveAcks is the number of members that must take over a leave. They disseminate it to the rest.
	leaveAcks = 3

	// leaveWindow is how many members are pinged at a time, and how many other leaves are passed on. It bounds the traffic when a large
	// cluster leaves together.
	leaveWindow = 64

	// recentLeave is how long after its arrival the leave of another member is still passed on.
	recentLeave = time.Second
)

// Leave starts a graceful leave. Departed reports its progress.
func (c *Core) Leave(now time.Duration) {
	if c.hasLeft() {
		return
	}
	l := &c.leave
	for m := range c.view.All() {
		if m.State == member.Left && now-m.Since < recentLeave {
			l.addOther(m.Claim)
		}
	}
	c.handleChanges(now, c.members.Leave(now))
	l.remaining = map[string]bool{}
	l.pending = map[string]bool{}
	if c.view.Live() > 0 { // the neighbors come first, since their idle connections are about to close
		first, last := c.view.At(-MaxIdleStreams), c.view.At(-MaxIdleStreams-1)
		l.untold = arc{first.Place, last.Place + 1}
	}
	c.continueLeave(now)
	for _, m := range l.others { // they may still be counting on this node
		c.send(probe.Peer{Name: m.Name, Addr: m.Addr}, probe.Message{Kind: probe.Ping, Seq: c.cfg.Rand.Uint32(), Name: m.Name})
	}
}

// Departed returns how many members have acked the leave, and how many may be alive and have not. done is true when enough members
// that stay have acked, or no ack is worth waiting for.
func (c *Core) Departed() (heard, missed int, done bool) {
	if !c.hasLeft() {
		return 0, 0, false
	}
	l := &c.leave
	missed = len(l.remaining) - l.takers + l.untold.count(c.view.Ring())
	return l.acks, missed, l.takers >= leaveAcks || l.isAnswered()
}

// isAnswered reports whether no ack is worth waiting for. That of a leaving member is, if it would be the first: when all leave at once,
// each then stays long enough to ack the others.
func (l *leave) isAnswered() bool {
	if l.probing == 0 {
		return true
	}
	return len(l.pending) == 0 && l.acks > 0
}

// continueLeave pings further members until enough have taken over. If fewer remain, it pings those again with the leaves that have
// arrived in the meantime, whose senders may have no link to them.
func (c *Core) continueLeave(now time.Duration) {
	l := &c.leave
	if l.takers >= leaveAcks {
		return
	}
	window := leaveWindow
	if c.cfg.ByesWait {
		window = 2 * MaxIdleStreams
	}
	for ring := c.view.Ring(); len(l.pending) < window && l.untold.count(ring) > 0; {
		m := ring.At(ring.Search(l.untold.from))
		l.untold.from = m.Place + 1
		l.remaining[m.Name] = false
		c.announceLeave(now, m)
	}
	if l.hasNews && len(l.pending) == 0 {
		l.hasNews = false
		for _, m := range c.view.Pick(c.cfg.Rand, leaveAcks, func(m member.Member) bool { return l.remaining[m.Name] }) {
			c.announceLeave(now, m)
		}
	}
}

func (c *Core) announceLeave(now time.Duration, to member.Member) {
	c.leave.pending[to.Name] = true
	c.leave.probing++
	c.probeFor(now, to, probe.Farewell)
}

// addLeaves adds this node's leave and the other recent ones to a probe message, whatever the retransmit limit says. An ack then proves
// that the member has them, and shows whether it is leaving too.
func (c *Core) addLeaves(p *Packet, to *member.Member) {
	// As with other updates, an unverified address gets none.
	if to.State == member.Unknown || to.Addr != p.To.Addr {
		return
	}
	p.For = Mark(to.Name, to.Stamp.Life) // an isolated node sends no other updates
	c.addOwnUpdate(p)
	for i := range c.leave.others {
		if other := &c.leave.others[i]; other.Name != to.Name {
			c.addUpdate(p, other, 0)
		}
	}
}

// appendLeaves is addLeaves for a ping over TCP, which has this node's entry anyway.
func (c *Core) appendLeaves(rows []repair.Row) []repair.Row {
	for _, other := range c.leave.others {
		rows = append(rows, repair.Row{Claim: other})
	}
	return rows
}

func (c *Core) noteLeaveResult(v probe.Verdict) {
	l := &c.leave
	name := v.Member.Name
	delete(l.pending, name)
	l.probing--
	switch acked, remains := l.remaining[name]; {
	case v.Refused:
		l.forget(name)
	case v.Alive && !remains: // it is leaving too, and cannot take over
		l.acks++
	case v.Alive && !acked:
		l.remaining[name] = true
		l.acks++
		l.takers++
	}
}

// noteOtherLeave stops counting on a member that leaves while this node does.
func (c *Core) noteOtherLeave(m *member.Member) {
	l := &c.leave
	if _, remains := l.remaining[m.Name]; m.State == member.Left && (remains || l.untold.has(m.Place)) {
		l.forget(m.Name)
		l.addOther(m.Claim)
		l.hasNews = true
	}
}

func (l *leave) addOther(other member.Claim) {
	l.others = slices.Insert(l.others[:min(len(l.others), leaveWindow-1)], 0, other)
}

// forget removes a member that has left or exited.
func (l *leave) forget(name string) {
	if l.remaining[name] {
		l.takers--
	}
	delete(l.remaining, name)
	delete(l.pending, name)
}
