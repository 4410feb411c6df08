package memberlist

import (
	"bytes"
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/swim/member"
)

// Members returns the alive and suspect members, including this node. The caller owns the slice. The nodes are shared with other callers,
// and must not be modified: a member has the same pointer until it changes, here and in [Memberlist.LocalNode].
func (m *Memberlist) Members() []*Node {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.nodes.list(m.core.View().Ring()))
}

// NumMembers returns the number of members that [Memberlist.Members] would return.
func (m *Memberlist) NumMembers() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.core.View().Live()
}

// LocalNode returns this node, with the pointer that [Memberlist.Members] has for it.
//
// As in memberlist, metadata that the application assigns to the result's Meta before a join reaches the peers. Later, use
// [Memberlist.UpdateNode], because an assignment would race with the push-pull that publishes it.
func (m *Memberlist) LocalNode() *Node {
	m.mu.Lock()
	defer m.mu.Unlock()
	self := m.core.View().Self()
	return m.nodes.get(&self.Claim)
}

// sharedNodes holds the results of Members and LocalNode. memberlist returns its own entries, so applications compare the pointers. This
// package never writes to a Node that it has handed out: a member that changes gets a new one.
type sharedNodes struct {
	byName map[string]*sharedNode
	live   []*Node // in ring order; nil after a change
}

type sharedNode struct {
	node   *Node
	source member.Claim // the entry that node shows, unless the application has written to it
}

// get returns the Node that shows an entry.
func (s *sharedNodes) get(c *member.Claim) *Node {
	shared := s.byName[c.Name]
	if shared == nil || !isSameNode(&shared.source, c) {
		shared = &sharedNode{nodeOf(c), *c}
		s.byName[c.Name] = shared
		s.live = nil
	}
	return shared.node
}

// isSameNode reports whether two entries of a member differ only in what a Node does not show, such as a suspicion.
func isSameNode(a, b *member.Claim) bool {
	return a.Addr == b.Addr && a.Versions == b.Versions && a.State.Live() == b.State.Live() && bytes.Equal(a.Meta, b.Meta)
}

// list returns the nodes of the live members.
func (s *sharedNodes) list(ring member.Ring) []*Node {
	if s.live == nil && ring.Len() > 0 {
		live := make([]*Node, ring.Len())
		for i := range live {
			o := ring.At(i)
			live[i] = s.get(&o.Claim)
		}
		s.live = live
	}
	return s.live
}

// noteChange must be called for each change of the membership list.
func (s *sharedNodes) noteChange(o *member.Member) {
	s.live = nil
	if !o.State.Live() {
		delete(s.byName, o.Name)
	}
}

// takeAssignedMeta returns metadata that the application has assigned to a member's Node since the last call. The Node keeps its pointer
// if the entry then gets that metadata, and is replaced otherwise.
func (s *sharedNodes) takeAssignedMeta(name string) (meta []byte, ok bool) {
	shared := s.byName[name]
	if shared == nil || bytes.Equal(shared.node.Meta, shared.source.Meta) {
		return nil, false
	}
	shared.source.Meta = bytes.Clone(shared.node.Meta)
	s.live = nil
	return shared.source.Meta, true
}

// publishAssignedMeta publishes metadata that the application has assigned to the result of LocalNode.
func (m *Memberlist) publishAssignedMeta() {
	size := 0
	m.engine.Do(func(now time.Duration, n *node.Node) {
		meta, ok := m.nodes.takeAssignedMeta(m.config.Name)
		size = len(meta)
		if ok && size <= MetaMaxSize {
			n.Update(now, meta)
		}
	})
	if size > MetaMaxSize {
		m.log.Error("metadata that was assigned to LocalNode is too large, and is not published", "bytes", size, "limit", MetaMaxSize)
	}
}
