package gossip

import (
	"maps"
	"time"

	"github.com/nekton-go/nekton/internal/inspect"
	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/quorum"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/types"
)

// follow handles the events of either wire protocol. It is called with mu held.
func (g *Node) follow(now time.Duration, n *node.Node, events []node.Event) {
	for i := range events {
		switch e := &events[i]; e.Kind {
		case node.Changed:
			g.followMember(n, e)
			g.followProcess(n, e)
		case node.Missed:
			g.followMissed(now, n, e.Name)
		case node.Published:
			g.followValues(n.ID(e.Name))
		case node.Status:
			g.followStatus(e.Quorum)
		}
	}
}

// A listing is a member's latest state and the time of that change. While the member is live on one wire protocol, its departure from the
// other is ignored.
type listing struct {
	state member.State
	since time.Time
}

// followMember records a change of membership in g.members, and logs and counts it.
func (g *Node) followMember(n *node.Node, e *node.Event) {
	id := n.ID(e.Name)
	m := e.Change.Member
	wasLive := g.members[id].state.Live()
	claim := m.Claim
	claim.Name = string(id)
	switch {
	case n != g.node && (id == g.self || livesOn(g.node, claim.Name)):
		return // nekton's protocol reports on this member
	case n == g.node && !m.State.Live() && livesOn(g.beside, e.Name+g.meta.GossipVersion):
		return // the member may have been rolled back to libopenstorage/gossip
	case wasLive && e.Change.Restarted && id != g.self:
		g.membership.NoteRestart(claim, e.Left)
	}
	g.membership.NoteState(wasLive, claim, inspect.Why(n, &m))
	g.members[id] = listing{m.State, time.Now()}
}

// followMissed lists a departure that this node has learned from a peer.
func (g *Node) followMissed(now time.Duration, n *node.Node, name string) {
	id := n.ID(name)
	if d, ok := n.Missed(name); ok && !g.members[id].state.Live() {
		g.members[id] = listing{d.State, time.Now().Add(d.Since - now)}
	}
}

// forgetDeparted deletes the listings of members that departed more than TombstoneTTL ago, as the protocol does with their tombstones. It
// is called with mu held.
func (g *Node) forgetDeparted() {
	horizon := time.Now().Add(-g.node.Protocol().TombstoneTTL)
	maps.DeleteFunc(g.members, func(_ types.NodeId, l listing) bool { return !l.state.Live() && l.since.Before(horizon) })
}

// followProcess updates the row of a peer that may have restarted.
func (g *Node) followProcess(n *node.Node, e *node.Event) {
	id := n.ID(e.Name)
	r := g.rows[id]
	if r == nil || n != g.node || id == g.self {
		return
	}
	r.generation = e.Change.Member.Stamp.Generation
	if e.Change.Restarted {
		clear(r.published) // the new process may have other keys
	}
	g.notify(id)
}

// followValues notes that a peer has published values, which replace any that this node has stored for it.
func (g *Node) followValues(id types.NodeId) {
	if r := g.rows[id]; r != nil && id != g.self {
		r.values = nil // the owner's values replace those set by Update
		r.updated = g.node.Values.Updated(id)
		g.notify(id)
	}
}

// followStatus notes a change of a node's quorum status, and logs it if the node is a peer. watch logs this node's own status.
func (g *Node) followStatus(c quorum.Change) {
	g.notify(c.ID)
	if r := g.rows[c.ID]; r != nil && c.To == types.NODE_STATUS_UP {
		r.met = true
		g.hadQuorum = g.hadQuorum || c.Self
	}
	if c.Self || !g.runningLocked() {
		return
	}
	message := "gossip: peer status changed"
	if c.To == types.NODE_STATUS_UP {
		// This message is summarized separately, so that joins never delay the line about a failure.
		message = "gossip: peer status changed to UP"
	}
	g.changes.Info(message, string(c.ID), "peer", c.ID, "from", c.From.String(), "to", c.To.String())
}
