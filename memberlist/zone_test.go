package memberlist

import (
	"testing"
	"testing/synctest"
	"time"
)

// A zone is where a node is. Its first node, 0, is the bridge to other zones. Grafana's dskit selects nodes like this.
type zone byte

func (z zone) SelectNodes(all []*NodeState) (selected []*NodeState, preferred *NodeState) {
	for _, n := range all {
		if n.Name[0] == byte(z) {
			selected = append(selected, n)
		}
	}
	return selected, nil
}

type bridge zone

func (b bridge) SelectNodes(all []*NodeState) (selected []*NodeState, preferred *NodeState) {
	selected, _ = zone(b).SelectNodes(all)
	for _, n := range all {
		if n.Name[0] != byte(b) && n.Name[1] == '0' {
			selected, preferred = append(selected, n), n
		}
	}
	return selected, preferred
}

// A bridge that joins through another zone is the only one that may tell its own zone that it is there.
func TestAZoneHearsOfItsBridge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := new(wire)
		start := func(name string, s NodeSelectionDelegate) *Memberlist {
			return w.start(t, name, func(c *Config) {
				c.Transport, c.NodeSelection = distant{c.Transport.(*MockTransport)}, s
				c.GossipInterval, c.ProbeInterval, c.PushPullInterval = 50*time.Millisecond, time.Minute, 0
			})
		}
		a0, b1, b2 := start("a0", bridge('a')), start("b1", zone('b')), start("b2", zone('b'))
		join(t, b1, a0)
		join(t, b2, a0)
		time.Sleep(time.Second)
		join(t, start("b0", bridge('b')), a0)
		time.Sleep(time.Second)
		for _, m := range []*Memberlist{a0, b1, b2} {
			if n := m.NumMembers(); n != 4 {
				t.Errorf("%s knows %v", m.LocalNode(), m.Members())
			}
		}
	})
}
