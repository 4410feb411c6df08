package memberlist

import (
	"time"

	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/swim"
)

// selectNodes polls the NodeSelectionDelegate at the gossip or push-pull interval, whichever is shorter, until
// Shutdown.
func (m *Memberlist) selectNodes() {
	interval := m.config.GossipInterval
	if p := m.config.PushPullInterval; p > 0 && (p < interval || interval <= 0) {
		interval = p
	}
	if m.config.NodeSelection == nil || interval <= 0 {
		return
	}
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		selected, preferred := m.config.NodeSelection.SelectNodes(m.everybody())
		s := &swim.Selection{Names: map[string]bool{}}
		for _, n := range selected {
			s.Names[n.Name] = true
		}
		if preferred != nil && preferred.Name != m.config.Name {
			s.Always = preferred.Name
		}
		m.engine.Do(func(_ time.Duration, n *node.Node) { n.Select(s) })
		select {
		case <-ticker.C:
		case <-m.ended:
			return
		}
	}
}

// everybody returns all members, including this node and those that have failed or left.
func (m *Memberlist) everybody() (all []*NodeState) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for o := range m.core.View().All() {
		all = append(all, &NodeState{
			Node: *nodeOf(&o.Claim), Incarnation: o.Stamp.Incarnation, State: stateOf(o.State), StateChange: m.began.Add(o.Since),
		})
	}
	return all
}
