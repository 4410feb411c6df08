package gossip

import (
	"maps"
	"time"

	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/types"
)

// GetSelfStatus is part of [GossipStore].
func (g *Node) GetSelfStatus() types.NodeStatus {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.node.Quorum.SelfStatus()
}

// UpdateSelfStatus is part of [GossipStore].
func (g *Node) UpdateSelfStatus(status types.NodeStatus) {
	g.do(func(_ time.Duration, n *node.Node) { _ = n.Quorum.SetStatus(g.self, status) })
}

// UpdateNodeStatus is part of [GossipStore].
func (g *Node) UpdateNodeStatus(id types.NodeId, status types.NodeStatus) (err error) {
	g.do(func(_ time.Duration, n *node.Node) {
		if err = n.Quorum.SetStatus(id, status); err == nil {
			g.row(id).updated = time.Now()
		}
	})
	return err
}

// AddNode is part of [GossipStore].
func (g *Node) AddNode(id types.NodeId, status types.NodeStatus, quorumMember bool, clusterDomain string) {
	g.do(func(_ time.Duration, n *node.Node) {
		n.Quorum.AddNode(id, status, quorumMember, clusterDomain)
		g.notify(id)
		g.row(id).updated = time.Now()
		g.followKnown(id)
	})
	g.followOwnDomain()
}

// RemoveNode is part of [GossipStore].
func (g *Node) RemoveNode(id types.NodeId) (err error) {
	g.do(func(_ time.Duration, n *node.Node) {
		if err = n.Quorum.RemoveNode(id); err == nil {
			delete(g.rows, id)
			g.notify(id)
			g.followKnown(id)
		}
	})
	return err
}

// UpdateCluster is part of [Gossiper].
func (g *Node) UpdateCluster(peers map[types.NodeId]types.NodeUpdate) {
	g.do(func(now time.Duration, n *node.Node) {
		n.SetVoters(now, peers)
		_, hasSelf := peers[g.self]
		g.isUnlisted = len(peers) > 0 && !hasSelf
		maps.DeleteFunc(g.rows, func(id types.NodeId, _ *row) bool {
			_, listed := peers[id]
			return !listed && id != g.self
		})
		for id, p := range peers {
			g.row(id).addr = p.Addr
		}
		g.notifyAll()
		g.followAllKnown()
	})
	g.followOwnDomain()
}

// ExternalNodeLeave is part of [Gossiper].
func (g *Node) ExternalNodeLeave(nodeId types.NodeId) types.NodeId {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.node.Quorum.ExternalNodeLeave(nodeId)
}

// unreachedPeers returns the known peers that are DOWN, and those that are SUSPECT_DOWN and known to run, sorted. It is called with mu
// held.
func (g *Node) unreachedPeers() (down, heardOf []string) {
	for _, id := range without(g.node.Quorum.Nodes(), g.self) {
		switch peer, _ := g.node.Quorum.Node(id); {
		case peer.Status == types.NODE_STATUS_DOWN:
			down = append(down, string(id))
		case peer.Status == types.NODE_STATUS_SUSPECT_DOWN && g.node.IsHeardOf(id):
			heardOf = append(heardOf, string(id))
		}
	}
	return down, heardOf
}
