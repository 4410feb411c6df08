package node

import (
	"time"

	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"

	"github.com/nekton-go/nekton/quorum"
	"github.com/nekton-go/nekton/types"
)

// A Kind is what has happened.
type Kind uint8

const (
	Changed   Kind = iota + 1 // the state of a member. Change
	Published                 // other values. Name
	Status                    // ours, or that of a node that the program has named. Name, Quorum
	Message                   // to all members. Name, Text
	Pinged                    // somebody has answered a ping, or did not: for Node.Ping, among others. Ping
	Conflict                  // somebody else says that it is a member, and on nekton's wire that it is us. Name, Rival
	Rejected                  // what a member publishes or sends, and we cannot take in. Name, Err
	Missed                    // a departure that this node has learned from a peer: see Node.Missed. Name
)

// An Event is something that has happened. Events come in order.
type Event struct {
	Kind   Kind
	Name   string
	Change member.Change
	Left   bool // if Change.Restarted: the process before has said goodbye
	Quorum quorum.Change
	Ping   *probe.Verdict
	Rival  *member.Claim
	Text   []byte
	Err    error
}

// followCore follows what the core has found out since the last input. Values that came with it are taken in afterwards.
func (n *Node) followCore(now time.Duration) {
	for c := range n.core.Changes() {
		n.followChange(now, c)
	}
}

// followChange updates values and statuses when the core has found out something about a member.
func (n *Node) followChange(now time.Duration, c member.Change) {
	m, self := c.Member, c.Member.Name == n.cfg.Name
	n.supersedeMissed(now, &m)
	if c.Was == member.Unknown && !m.State.Live() {
		return // it left before we met it, or never existed
	}
	if k, ok := n.known[m.Name]; ok && !m.State.Live() {
		k.gone = true
		n.known[m.Name] = k
	}
	begins := !n.memberlist && m.State.Live() && (c.Restarted || !self && !c.Was.Live())
	if begins && !self {
		n.holdEvents(m.Name)
		n.order.joined = min(n.order.joined, now)
		n.tellReturned(now, m.Name, c.Was != member.Unknown)
	}
	n.emit(now, Event{Kind: Changed, Name: m.Name, Change: c})
	if begins {
		n.applyValues(now, n.values.Begin(now, n.core.View(), &m, c.Restarted && c.Was.Live()))
	}
}

// emit tells the owner of an event, and quorum of members that come and go. What is about a member whose values are on
// their way waits for them.
func (n *Node) emit(now time.Duration, e Event) {
	if e.Kind == Changed {
		n.voting.recount = now // the member may be suspect, or have other voters than we
	}
	if held, arriving := n.heldEvents[e.Name]; arriving {
		n.heldEvents[e.Name] = append(held, e)
		return
	}
	n.events = append(n.events, e)
	if e.Kind != Changed {
		return
	}
	m, id := e.Change.Member, n.ID(e.Name)
	if m.State == member.Left && !n.memberlist {
		n.goodbyes[m.Name] = goodbye{m.Claim, now}
	}
	switch {
	case m.Name == n.cfg.Name && e.Change.Replaced:
		n.Quorum.HandleEvent(now, types.SELF_LEAVE)
	case m.Name == n.cfg.Name:
	case m.State.Live() && !e.Change.Was.Live():
		n.Quorum.HandlePeerAlive(now, id)
	case !m.State.Live() && e.Change.Was.Live() && !n.Lives(id):
		n.Quorum.HandlePeerLeft(now, id)
	}
}

// isApart reports whether we list a peer, and cannot count on it on any wire. Either it does not list us, or it has been suspect for
// the shortest time of a suspicion. If a cut is the cause, it may hold us dead by then, while we still wait for confirmations.
func (n *Node) isApart(now time.Duration, id types.NodeId) (apart bool) {
	for _, life := range []*Node{n, n.beside} {
		if life != nil && life.lives(id) {
			name := string(id) + life.cfg.Suffix
			if end := life.core.View().ShortestDeadline(name); now < end && life.core.Lists(name) {
				n.voting.recount = min(n.voting.recount, end)
				return false
			}
			apart = true
		}
	}
	return apart
}

// attendQuorum pings the siblings of lost peers that quorum asks for, and tells which statuses have
// changed. asked says that there is something to send.
func (n *Node) attendQuorum(now time.Duration) (asked bool) {
	if is := n.open && n.core.Apart(); is || n.divided || now >= n.voting.recount {
		n.divided = is
		n.countVotes(now)
	}
	for _, sibling := range n.Quorum.TakeSiblings() {
		if n.askSibling(now, sibling) || n.beside != nil && n.beside.askSibling(now, sibling) {
			asked = true
		} else {
			n.Quorum.HandleSiblingAnswer(now, sibling, false)
		}
	}
	for _, c := range n.Quorum.TakeChanges() {
		n.events = append(n.events, Event{Kind: Status, Name: string(c.ID), Quorum: c})
	}
	return asked
}

// askSibling pings a node on this wire, unless we know of none.
func (n *Node) askSibling(now time.Duration, id types.NodeId) bool {
	if !n.open {
		return false
	}
	m := n.core.View().Get(string(id) + n.cfg.Suffix)
	if m.Addr.IsValid() {
		n.core.Ping(now, probe.Peer{Name: m.Name, Addr: m.Addr})
	}
	return m.Addr.IsValid()
}

// handlePing takes the answer to a ping: for the quorum of failure domains, or for the program.
func (n *Node) handlePing(now time.Duration, v probe.Verdict) {
	m := n.core.View().Get(v.Member.Name)
	moved := m.State.Live() && m.Addr != v.Member.Addr // since we have asked
	n.Quorum.HandleSiblingAnswer(now, n.ID(v.Member.Name), v.Alive || moved)
	n.events = append(n.events, Event{Kind: Pinged, Name: v.Member.Name, Ping: &v})
}
