//go:build selection

package histories

import "github.com/hashicorp/memberlist"

func (p *process) addSelection(c *memberlist.Config) {
	c.NodeSelection = p
	p.offered = []string{}
}

func (p *process) SelectNodes(nodes []*memberlist.NodeState) (selected []*memberlist.NodeState, preferred *memberlist.NodeState) {
	p.h.locked(func() {
		p.offered = p.offered[:0]
		for _, state := range nodes {
			n := state.Node
			n.State = state.State
			p.identify("SelectNodes", &n)
			if !state.DeadOrLeft() {
				p.offered = append(p.offered, n.Name)
			}
		}
	})
	return nodes, nil
}
