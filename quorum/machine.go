package quorum

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/nekton-go/nekton/types"
)

// A Machine has the statuses of all known nodes, and moves them:
//
//   - HandleX(now, …): something has happened. Ignored unless the machine runs.
//   - UpdateX, SetX, AddNode, RemoveNode: the program wants something.
//   - TakeChanges, TakeSiblings, NextDeadline: the results, to be taken after each of these calls.
//
// now is the time since any moment, and never goes back. A Machine is not safe for concurrent
// use: its owner holds one lock.
type Machine struct {
	self    types.NodeId
	running bool
	rivaled bool // another voter list has a quorum: see HandleConflict
	cfg     StartConfig
	status  types.NodeStatus // ours, whatever the program has written over it
	timeout time.Duration    // when TIMEOUT is raised
	nodes   map[types.NodeId]*node
	counted map[types.NodeId]string        // the quorum members that UpdateCluster has named, and their domains
	suspect map[types.NodeId]time.Duration // when to judge peers that are SUSPECT_DOWN

	changes  []Change
	siblings []types.NodeId
}

// A Node is what is known about one node.
type Node struct {
	// Status is ours for this node itself. Of a peer, it is the verdict of the failure detector, or what
	// the program has written.
	Status       types.NodeStatus
	QuorumMember bool   // it has a vote
	Domain       string // its failure domain
}

type node struct {
	Node
	judged  bool           // the failure detector of this run has given the status
	apart   bool           // the peer is alive, and its vote does not count here: see HandleApart
	waiting []types.NodeId // the peer is lost, and these siblings were asked and may still answer
}

const never = time.Duration(math.MaxInt64)

// StartConfig holds the settings from one Start to the next.
type StartConfig struct {
	Provider      types.QuorumProvider          // the rule; an unknown number means FAILURE_DOMAINS
	ActiveMap     types.ClusterDomainsActiveMap // which failure domains count
	Domains       map[types.NodeId]string       // those of seeds, which are asked as siblings until UpdateCluster
	QuorumTimeout time.Duration                 // how long the node stays SUSPECT_NOT_IN_QUORUM
	Probation     time.Duration                 // how long a peer stays SUSPECT_DOWN; zero: a minute
}

// ErrUnknownNode means that neither UpdateCluster nor AddNode has named a node.
var ErrUnknownNode = errors.New("unknown node")

// New returns a machine that knows one node, itself, and does not run.
func New(self types.NodeId, domain string) *Machine {
	own := &node{Node: Node{Status: types.NODE_STATUS_NOT_IN_QUORUM, Domain: domain}}
	return &Machine{
		self: self, status: own.Status, timeout: never, nodes: map[types.NodeId]*node{self: own}, suspect: map[types.NodeId]time.Duration{},
	}
}

// Start begins a run: the node is NOT_IN_QUORUM, and peers that the failure detector of an earlier
// run has judged are DOWN. A status that the program has written stays.
func (m *Machine) Start(cfg StartConfig) {
	m.Stop()
	if cfg.Probation == 0 {
		cfg.Probation = time.Minute
	}
	cfg.ActiveMap, cfg.Domains = maps.Clone(cfg.ActiveMap), maps.Clone(cfg.Domains)
	m.cfg, m.running, m.status = cfg, true, types.NODE_STATUS_NOT_IN_QUORUM
	for _, id := range m.Nodes() {
		n := m.nodes[id]
		if n.apart = false; n.judged {
			n.judged = false
			m.set(id, types.NODE_STATUS_DOWN)
		}
	}
	m.set(m.self, m.status)
}

// Stop ends the run. All statuses stay what they are.
func (m *Machine) Stop() {
	m.running, m.rivaled, m.timeout, m.siblings = false, false, never, nil
	clear(m.suspect)
	for _, n := range m.nodes {
		n.waiting = nil
	}
}

// A Change says that the status of a known node has changed.
type Change struct {
	ID       types.NodeId
	From, To types.NodeStatus
	Self     bool // the node is this one
}

// TakeChanges returns the changes since the last call, in order.
func (m *Machine) TakeChanges() []Change {
	changes := m.changes
	m.changes = nil
	return changes
}

// TakeSiblings returns the nodes to ping since the last call, because peers of their domain are
// lost. Call HandleSiblingAnswer with the outcome of each ping.
func (m *Machine) TakeSiblings() []types.NodeId {
	siblings := m.siblings
	m.siblings = nil
	slices.Sort(siblings)
	return slices.Compact(siblings)
}

// set changes the status of a known node.
func (m *Machine) set(id types.NodeId, status types.NodeStatus) {
	if n := m.nodes[id]; n.Status != status {
		m.changes = append(m.changes, Change{ID: id, From: n.Status, To: status, Self: id == m.self})
		n.Status = status
	}
}

// HandleEvent handles SELF_ALIVE when the node has joined, and SELF_LEAVE when it leaves or was replaced. All
// other events come from other methods. Our own status is written after each, also if the program has
// written another one.
func (m *Machine) HandleEvent(now time.Duration, event types.StateEvent) {
	if !m.running {
		return
	}
	from := m.status
	m.status = Next(from, event, m.InQuorum())
	m.set(m.self, m.status)
	if from == types.NODE_STATUS_UP && m.status == types.NODE_STATUS_SUSPECT_NOT_IN_QUORUM {
		m.timeout = after(now, m.cfg.QuorumTimeout)
		m.HandleTimeout(now) // it may be zero
	}
}

// after is d later than now.
func after(now, d time.Duration) time.Duration {
	if now > 0 && d > never-now {
		return never
	}
	return now + d
}

// NextDeadline is when to call HandleTimeout, if ever.
func (m *Machine) NextDeadline() (at time.Duration, ok bool) {
	at = m.timeout
	for _, until := range m.suspect {
		at = min(at, until)
	}
	return at, at < never
}

// HandleTimeout does what is due.
func (m *Machine) HandleTimeout(now time.Duration) {
	if now >= m.timeout && m.timeout < never {
		m.timeout = never
		m.HandleEvent(now, types.TIMEOUT)
	}
	if len(m.suspect) == 0 {
		return // as most of the time
	}
	for _, id := range slices.Sorted(maps.Keys(m.suspect)) {
		switch {
		case now < m.suspect[id]:
		case m.SelfStatus() == types.NODE_STATUS_UP:
			delete(m.suspect, id)
			m.set(id, types.NODE_STATUS_DOWN)
		default:
			m.suspect[id] = after(now, m.cfg.Probation) // we may be cut off ourselves
		}
	}
}

// HandlePeerAlive is called when the failure detector begins to hold a peer alive, and for each live peer
// that has just become known. The peer becomes UP, whatever it was before.
func (m *Machine) HandlePeerAlive(now time.Duration, id types.NodeId) {
	if n := m.peer(id); n != nil {
		if n.Status == types.NODE_STATUS_UP {
			n.judged, n.waiting = true, nil
			delete(m.suspect, id)
		} else {
			m.judge(now, id, types.NODE_STATUS_UP, types.NODE_ALIVE)
		}
	}
}

// HandlePeerLeft is called when the failure detector holds a peer dead, or it has left. The peer becomes
// DOWN, or keeps its status until its siblings were asked.
func (m *Machine) HandlePeerLeft(now time.Duration, id types.NodeId) {
	n := m.peer(id)
	switch {
	case n == nil:
	case !m.rule().domains, !m.DomainActive(n.Domain), n.Domain == m.SelfDomain(): // we are a sibling, and reach ourselves
		m.judge(now, id, types.NODE_STATUS_DOWN, types.NODE_LEAVE)
	case len(n.waiting) > 0: // they are being asked
	default:
		if n.waiting = m.siblingsOf(id); len(n.waiting) == 0 {
			m.judge(now, id, types.NODE_STATUS_SUSPECT_DOWN, types.NODE_LEAVE)
		}
		m.siblings = append(m.siblings, n.waiting...)
	}
}

// HandleApart is called after any change with those of the live peers that vote for others: they do not list this node, have been
// suspect for long, or have another list of voters.
func (m *Machine) HandleApart(now time.Duration, apart func(types.NodeId) bool) {
	lost, back := false, false
	for id, n := range m.nodes {
		if len(n.waiting) > 0 {
			continue // it is lost, and keeps its status for a moment. That must not give it its vote back
		}
		if is := m.running && id != m.self && apart(id); is != n.apart {
			n.apart, lost, back = is, lost || is, back || !is
		}
	}
	if back {
		m.HandleEvent(now, types.NODE_ALIVE)
	}
	if lost {
		m.HandleEvent(now, types.NODE_LEAVE)
	}
}

// HandleConflict says whether live peers form a quorum for another voter list. While they do, this node is not in quorum, however
// many votes it has.
func (m *Machine) HandleConflict(now time.Duration, conflict bool) {
	if !m.running || conflict == m.rivaled {
		return
	}
	m.rivaled = conflict
	if conflict {
		m.HandleEvent(now, types.NODE_LEAVE)
	} else {
		m.HandleEvent(now, types.NODE_ALIVE)
	}
}

// HandleSiblingAnswer says whether a sibling has answered. If one does, the domain is there, and the peers that
// were lost are DOWN. If none does, they are SUSPECT_DOWN.
func (m *Machine) HandleSiblingAnswer(now time.Duration, sibling types.NodeId, answered bool) {
	for _, id := range m.Nodes() {
		n := m.nodes[id]
		i := slices.Index(n.waiting, sibling)
		switch {
		case i < 0:
		case answered:
			m.judge(now, id, types.NODE_STATUS_DOWN, types.NODE_LEAVE)
		default:
			if n.waiting = slices.Delete(n.waiting, i, i+1); len(n.waiting) == 0 {
				m.judge(now, id, types.NODE_STATUS_SUSPECT_DOWN, types.NODE_LEAVE)
			}
		}
	}
}

// siblingsOf are the other nodes of its domain.
func (m *Machine) siblingsOf(peer types.NodeId) (ids []types.NodeId) {
	domain := m.nodes[peer].Domain
	for id, n := range m.nodes {
		if n.Domain == domain && id != peer {
			ids = append(ids, id)
		}
	}
	for id, d := range m.cfg.Domains {
		if m.nodes[id] == nil && d == domain {
			ids = append(ids, id)
		}
	}
	return ids
}

// peer returns a known peer; nil, if there is none, or the machine does not run.
func (m *Machine) peer(id types.NodeId) *node {
	if !m.running || id == m.self {
		return nil
	}
	return m.nodes[id]
}

// judge gives a peer the status that the failure detector has found.
func (m *Machine) judge(now time.Duration, id types.NodeId, status types.NodeStatus, event types.StateEvent) {
	n := m.nodes[id]
	n.judged, n.waiting = true, nil
	if status != types.NODE_STATUS_SUSPECT_DOWN {
		delete(m.suspect, id)
	} else if _, waits := m.suspect[id]; !waits {
		m.suspect[id] = after(now, m.cfg.Probation)
	}
	m.set(id, status)
	m.HandleEvent(now, event)
}

// UpdateCluster says which nodes there are, and which of them are quorum members. New ones are DOWN, and are
// returned; those that are not named are removed. The own node always stays, but without a vote if it is not
// named. The number of quorum members named here stays the size of the cluster until the next call.
func (m *Machine) UpdateCluster(now time.Duration, peers map[types.NodeId]types.NodeUpdate) (added []types.NodeId) {
	for id := range m.nodes {
		if _, named := peers[id]; !named && id != m.self {
			m.forget(id)
		}
	}
	m.nodes[m.self].QuorumMember = false
	m.cfg.Domains, m.counted = nil, map[types.NodeId]string{}
	for id, p := range peers {
		if m.nodes[id] == nil {
			added = append(added, id)
			m.nodes[id] = &node{Node: Node{Status: types.NODE_STATUS_DOWN}}
		}
		m.nodes[id].QuorumMember, m.nodes[id].Domain = p.QuorumMember, p.ClusterDomain
		if p.QuorumMember {
			m.counted[id] = p.ClusterDomain
		}
	}
	slices.Sort(added)
	m.HandleEvent(now, types.UPDATE_CLUSTER_SIZE)
	return added
}

// UpdateActiveMap says which failure domains are active. It does nothing before Start, and if the rule does
// not use domains.
func (m *Machine) UpdateActiveMap(now time.Duration, active types.ClusterDomainsActiveMap) {
	if m.running && m.rule().domains && !maps.Equal(m.cfg.ActiveMap, active) {
		m.cfg.ActiveMap = maps.Clone(active)
		m.HandleEvent(now, types.UPDATE_CLUSTER_DOMAINS_ACTIVE_MAP)
	}
}

// SetSelfDomain moves this node to another failure domain, and its vote with it.
func (m *Machine) SetSelfDomain(now time.Duration, domain string) {
	own := m.nodes[m.self]
	if own.Domain == domain {
		return
	}
	own.Domain = domain
	if _, counts := m.counted[m.self]; counts {
		m.counted[m.self] = domain
	}
	m.HandleEvent(now, types.UPDATE_CLUSTER_DOMAINS_ACTIVE_MAP)
}

// AddNode makes a node known, or changes what is known about it. The size of the cluster stays, and quorum is
// looked at with the next event.
func (m *Machine) AddNode(id types.NodeId, status types.NodeStatus, quorumMember bool, domain string) {
	if m.nodes[id] == nil {
		m.nodes[id] = &node{Node: Node{Status: status}}
	}
	m.nodes[id].QuorumMember, m.nodes[id].Domain = quorumMember, domain
	_ = m.SetStatus(id, status)
}

// RemoveNode removes a peer. The size of the cluster stays, and quorum is decided again with the next event.
func (m *Machine) RemoveNode(id types.NodeId) error {
	if id == m.self {
		return errors.New("quorum: a node cannot remove itself")
	}
	if m.nodes[id] == nil {
		return fmt.Errorf("quorum: remove node %q: %w", id, ErrUnknownNode)
	}
	m.forget(id)
	return nil
}

func (m *Machine) forget(id types.NodeId) {
	delete(m.nodes, id)
	delete(m.suspect, id)
	delete(m.cfg.Domains, id)
}

// SetStatus writes the status of a known node. Quorum is decided again with the next event, which also writes our
// own status again.
func (m *Machine) SetStatus(id types.NodeId, status types.NodeStatus) error {
	n := m.nodes[id]
	if n == nil {
		return fmt.Errorf("quorum: set status of node %q: %w", id, ErrUnknownNode)
	}
	n.judged = false
	m.set(id, status)
	return nil
}
