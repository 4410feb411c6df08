package node

import (
	"cmp"
	"slices"
	"time"

	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"

	"github.com/nekton-go/nekton/types"
)

// An arrival is a member that lives, and whose values are on their way to us. The owner is told of it when they are here,
// so that no program sees a member without its values. Quorum counts it from then on, too.
type arrival struct {
	since    time.Duration
	replaces bool    // a process that was alive. It may have said goodbye, which is on its way, too
	left     bool    // and it has
	events   []Event // that wait

	overdue time.Duration // when we first saw that it has waited for too long
}

// longestArrival is how long a member that answers waits for its values. Where they do not get through, it arrives without them.
const longestArrival = 5 * time.Second

// longestGoodbye is how long the next process of a member waits for the goodbye of the one before.
const longestGoodbye = 250 * time.Millisecond

// beginLife begins another life of a member, with the values that have come before it has answered.
func (n *Node) beginLife(now time.Duration, m member.Member, replaces bool) {
	n.Values.Begin(n.ID(m.Name), m.Stamp.Life)
	n.spreadValues(m.Name, true)
	if m.Name != n.cfg.Name && n.arriving[m.Name] == nil {
		n.arriving[m.Name] = &arrival{since: now, replaces: replaces}
	}
}

// endArrivals tells of the members whose values are here, or that wait no longer. It returns when to call it again.
func (n *Node) endArrivals(now time.Duration) (next time.Duration) {
	next = member.Never
	if len(n.arriving) == 0 {
		return next
	}
	const few = 8
	names := make([]string, 0, few)
	for name := range n.arriving {
		names = append(names, name)
	}
	slices.Sort(names)
	n.manyArrive = n.manyArrive || len(names) > few
	for _, name := range names {
		a, m, end := n.arriving[name], n.core.View().Get(name), time.Duration(0)
		if a.replaces && !a.left {
			end = a.since + longestGoodbye
		}
		if n.Values.Lacks(types.NodeId(name)) {
			end = min(max(a.since, m.Since)+longestArrival, n.pull.slowAt()) // on a slow link, membership goes first
			if m.State == member.Suspect {                                   // it does not answer now, and may be the only one that has them
				end = member.Never
			}
			if now >= end { // if we stood still, the values may be here in a moment
				a.overdue = cmp.Or(a.overdue, now)
				end = a.overdue + n.cfg.Protocol.ProbeTimeout/5
			}
		}
		if now < end && m.State.Live() {
			next = min(next, end)
			continue
		}
		delete(n.arriving, name)
		for _, e := range a.events {
			e.Left = a.left
			n.tellOwner(now, e)
		}
	}
	if len(n.arriving) == 0 && n.manyArrive {
		n.arriving, n.manyArrive = map[string]*arrival{}, false // a map keeps the memory of its best times
	}
	return next
}

// A goodbye is that of a process whose successor may be heard of first.
type goodbye struct {
	member.Claim
	since time.Duration
}

// hearGoodbye notes that the process before the one that is arriving has left.
func (n *Node) hearGoodbye(now time.Duration, c *member.Claim) {
	if a := n.arriving[c.Name]; a != nil && c.State == member.Left && c.Stamp.Life.Compare(n.core.View().Get(c.Name).Stamp.Life) < 0 {
		if !a.left {
			n.core.Repeat(c.Name) // others have heard of the new process from us, without the goodbye
		}
		a.left = true
		n.goodbyes[c.Name] = goodbye{*c, now}
	}
}

// addGoodbyes says of new processes that those before them have left, if they have done so just now.
func (n *Node) addGoodbyes(p *swim.Packet) {
	for _, c := range slices.Clone(p.Claims) {
		g, ok := n.goodbyes[c.Name]
		if size := n.wire.ClaimSize(&g.Claim); ok && c.State == member.Alive && g.Stamp.Life.Compare(c.Stamp.Life) < 0 && size <= p.Room {
			p.Claims = slices.Insert(p.Claims, 0, g.Claim)
			p.Room -= size
		}
	}
}

// Meeting reports whether there are members that have not answered yet, or whose values are on their way.
func (n *Node) Meeting() bool { return n.core.Meeting() || len(n.arriving) > 0 }
