package gossip

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/types"
)

// The application says which nodes are known, and the protocol finds out which are members. The methods in this file follow changes of
// the known nodes. They are called with mu held.

// A placement is what the application has said about a known node.
type placement types.NodeUpdate

func (p placement) String() string {
	return fmt.Sprintf("{addr=%s domain=%s voter=%t}", p.Addr, p.ClusterDomain, p.QuorumMember)
}

// followAllKnown calls followKnown for the known nodes, and for those that have just been removed.
func (g *Node) followAllKnown() {
	ids := slices.AppendSeq(g.node.Quorum.Nodes(), maps.Keys(g.known))
	slices.Sort(ids)
	g.followKnown(slices.Compact(ids)...)
}

// followKnown records and logs which of some nodes the application has added, changed or removed.
func (g *Node) followKnown(ids ...types.NodeId) {
	var added, changed, removed []string
	for _, id := range ids {
		was, wasKnown := g.known[id]
		q, isKnown := g.node.Quorum.Node(id)
		if !isKnown {
			if wasKnown {
				removed = append(removed, string(id))
				g.noteRemoved(id)
			}
			continue
		}
		is := placement{Addr: g.row(id).addr, ClusterDomain: q.Domain, QuorumMember: q.QuorumMember}
		g.known[id] = is
		switch {
		case !wasKnown:
			added = append(added, string(id)+is.String())
			g.noteAdded(id)
		case is != was:
			changed = append(changed, string(id)+is.String())
		}
	}
	if len(added)+len(changed)+len(removed) > 0 {
		g.logger.Info("gossip: known nodes changed", "added", abridge(added), "changed", abridge(changed), "removed", abridge(removed))
		g.forgetRemoved()
	}
}

// maxLogged is how many nodes a list in the log has.
const maxLogged = 10

func abridge(list []string) []string {
	if len(list) <= maxLogged {
		return list
	}
	return append(list[:maxLogged], fmt.Sprintf("and %d more", len(list)-maxLogged))
}

func (g *Node) noteRemoved(id types.NodeId) {
	delete(g.known, id)
	g.removed[id] = time.Now()
}

// noteAdded undoes an earlier removal, which may have been a mistake.
func (g *Node) noteAdded(id types.NodeId) {
	delete(g.removed, id)
	g.onEachWire(id, (*node.Node).Recall)
}

// forgetRemoved makes the protocols forget the removed nodes that have failed, before or after their removal. A removal is kept for as
// long as this node lists the member, or could still learn of its failure from a peer.
func (g *Node) forgetRemoved() {
	horizon := time.Now().Add(-g.node.Protocol().TombstoneTTL)
	for id, at := range g.removed {
		if g.members[id].state == member.Unknown && at.Before(horizon) {
			delete(g.removed, id)
			continue
		}
		g.onEachWire(id, func(n *node.Node, name string) {
			if failure, hasFailed := n.Failure(name); hasFailed {
				n.Forget(name, failure.Life)
			}
		})
	}
}

// isForgotten reports whether a member has failed, and the application has removed it.
func (g *Node) isForgotten(id types.NodeId) bool {
	_, isRemoved := g.removed[id]
	return isRemoved && g.hasFailed(id)
}

// hasFailed reports whether this node remembers that a member has failed, and has not seen it since.
func (g *Node) hasFailed(id types.NodeId) bool { return g.members[id].state == member.Dead }

// onEachWire calls f for the wire protocols in use, with the name that a node has there.
func (g *Node) onEachWire(id types.NodeId, f func(n *node.Node, name string)) {
	f(g.node, string(id))
	if g.memberlistNode != nil {
		f(g.memberlistNode, string(id)+g.meta.GossipVersion)
	}
}
