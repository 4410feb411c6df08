package quorum

import (
	"maps"
	"slices"

	"github.com/nekton-go/nekton/types"
)

// A tally is the count behind a decision.
type tally struct {
	Members int // quorum members that count, as UpdateCluster has named them
	Alive   int // those of all known nodes that are alive
	Needed  int // how many must be alive
}

// tally counts. Without members one would be needed, so nobody is in quorum then.
func (m *Machine) tally() (t tally) {
	for _, domain := range m.counted {
		if m.DomainActive(domain) {
			t.Members++
		}
	}
	for _, n := range m.nodes {
		if n.votes() && m.DomainActive(n.Domain) {
			t.Alive++
		}
	}
	t.Needed = m.rule().needed(t.Members)
	return t
}

// Votes reports whether a node has a vote, and it counts.
func (m *Machine) Votes(id types.NodeId) bool { return m.nodes[id] != nil && m.nodes[id].votes() }

func (n *node) votes() bool { return n.QuorumMember && n.Alive() && !n.apart }

// Alive reports whether a node is held alive. A node that is out of quorum is alive. Otherwise no node
// could ever regain a quorum.
func (n Node) Alive() bool {
	s := n.Status
	return s == types.NODE_STATUS_UP || s == types.NODE_STATUS_NOT_IN_QUORUM || s == types.NODE_STATUS_SUSPECT_NOT_IN_QUORUM
}

// InQuorum reports whether the node sees a majority now. Its status follows with the next event.
func (m *Machine) InQuorum() bool {
	t := m.tally()
	return m.DomainActive(m.SelfDomain()) && t.Alive >= t.Needed && !m.rivaled
}

// DomainActive reports whether nodes of a domain count.
func (m *Machine) DomainActive(domain string) bool {
	return !m.rule().domains || m.cfg.ActiveMap[domain] == types.CLUSTER_DOMAIN_STATE_ACTIVE
}

// SelfStatus is the status of this node.
func (m *Machine) SelfStatus() types.NodeStatus { return m.nodes[m.self].Status }

// SelfDomain is its failure domain.
func (m *Machine) SelfDomain() string { return m.nodes[m.self].Domain }

// Node returns what is known about a node.
func (m *Machine) Node(id types.NodeId) (n Node, known bool) {
	if held := m.nodes[id]; held != nil {
		return held.Node, true
	}
	return n, false
}

// Nodes are all known nodes, this one included, sorted.
func (m *Machine) Nodes() []types.NodeId { return slices.Sorted(maps.Keys(m.nodes)) }

// ExternalNodeLeave says which node has to go when this one cannot reach another one on some path of the
// program's own: the other, if this node is UP and its domain is active, else this one. It is advice,
// and changes nothing.
func (m *Machine) ExternalNodeLeave(id types.NodeId) types.NodeId {
	if m.SelfStatus() == types.NODE_STATUS_UP && m.DomainActive(m.SelfDomain()) {
		return id
	}
	return m.self
}
