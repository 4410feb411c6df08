package memberlist

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// startPrograms starts a cluster of n nodes, each with a program. The nodes have just joined.
func (l *lan) startPrograms(n int) (nodes []*Memberlist, programs []*program) {
	for i := range n {
		p := newProgram("old")
		programs = append(programs, p)
		nodes = append(nodes, l.start(fmt.Sprint("n", i), i, func(c *Config) {
			p.attach(c)
			c.EnableCompression = false // it would take most of a test's time
		}))
		join(l.T, nodes[i], nodes[0])
	}
	return nodes, programs
}

// entryOf returns a member's Node in the result of Members, or nil.
func entryOf(m *Memberlist, name string) *Node {
	for _, n := range m.Members() {
		if n.Name == name {
			return n
		}
	}
	return nil
}

func TestAMemberKeepsItsPointerUntilItChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes, programs := newLAN(t).startPrograms(3)
		m := nodes[0]
		self, changing, steady := m.LocalNode(), entryOf(m, "n1"), entryOf(m, "n2")
		clear(m.Members()) // the caller owns the slice

		programs[1].setMeta("new")
		for _, n := range nodes { // the others only raise their incarnations
			if err := n.UpdateNode(0); err != nil {
				t.Fatal(err)
			}
		}
		if m.LocalNode() != self || entryOf(m, "n0") != self || entryOf(m, "n2") != steady {
			t.Error("an unchanged member has a new pointer")
		}
		if now := entryOf(m, "n1"); string(now.Meta) != "new" || string(changing.Meta) != "old" {
			t.Errorf("the member has %q, and the Node from before its change has %q", now.Meta, changing.Meta)
		}

		_ = nodes[2].Shutdown()
		eventually(t, "the failed member is dropped", func() bool { return entryOf(m, "n2") == nil })
		_ = m.Leave(0)
		if entryOf(m, "n0") != nil || m.LocalNode().State != StateLeft || self.State != StateAlive {
			t.Errorf("after Leave, the members are %v, and the state is %v; it was %v", m.Members(), m.LocalNode().State, self.State)
		}
	})
}

func TestMembersAllocatesOnlyItsSlice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes, _ := newLAN(t).startPrograms(5)
		synctest.Wait()
		if got := testing.AllocsPerRun(100, func() { nodes[0].Members() }); got > 1 {
			t.Errorf("Members makes %v allocations", got)
		}
	})
}

func TestMetadataThatIsAssignedBeforeAJoinReachesThePeers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, events := newLAN(t), newProgram("")
		watch := func(c *Config) { c.Events = events }
		seed, joiner := l.start("a", 0, watch), l.start("b", 1, nil)
		self := seed.LocalNode()
		self.Meta = []byte("port 1")
		joiner.LocalNode().Meta = []byte("port 2")
		join(t, joiner, seed)
		synctest.Wait()
		if both := []*Memberlist{seed, joiner}; !allShow(both, "a", "port 1") || !allShow(both, "b", "port 2") {
			t.Error("a node lacks metadata when Join returns")
		}
		if !events.has("b joined with port 2") {
			t.Error("NotifyJoin lacks the metadata")
		}
		if !slices.Contains(seed.Members(), self) {
			t.Error("the assigned Node was replaced")
		}
	})
}

func TestAssignedMetadataThatIsNotPublishedIsNotShown(t *testing.T) {
	for name, c := range map[string]struct {
		size, published, errors int
		updates                 bool
	}{
		"at the limit":      {size: MetaMaxSize, published: MetaMaxSize},
		"above the limit":   {size: MetaMaxSize + 1, errors: 1},
		"before UpdateNode": {size: 1, updates: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := newLAN(t)
				a, b := l.start("a", 0, nil), l.start("b", 1, nil)
				b.LocalNode().Meta = make([]byte, c.size)
				if c.updates {
					_ = b.UpdateNode(0)
				}
				join(t, b, a)
				time.Sleep(time.Minute)
				if !allShow([]*Memberlist{a, b}, "b", string(make([]byte, c.published))) {
					t.Errorf("a node does not show %d bytes", c.published)
				}
				if lines := l.logged("too large"); len(lines) != c.errors {
					t.Errorf("the log has %q", lines)
				}
			})
		})
	}
}

// A keeper records the Node of each event about the member b.
type keeper struct{ nodes chan *Node }

func (k keeper) NotifyJoin(n *Node)  { k.NotifyUpdate(n) }
func (k keeper) NotifyLeave(n *Node) { k.NotifyUpdate(n) }

func (k keeper) NotifyUpdate(n *Node) {
	if n.Name == "b" {
		k.nodes <- n
	}
}

func TestTheNodeOfAnEventFollowsItsMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, k, copies := newLAN(t), keeper{make(chan *Node, 10)}, make(chan NodeEvent, 10)
		a := l.start("a", 0, func(c *Config) { c.Events = k })
		p := newProgram("first")
		b := l.start("b", 1, func(c *Config) { c.Delegate, c.Events = p, &ChannelEventDelegate{copies} })
		join(t, b, a)
		kept, ownCopy := <-k.nodes, (<-copies).Node

		p.setMeta("second")
		if err := b.UpdateNode(0); err != nil {
			t.Fatal(err)
		}
		if <-k.nodes != kept || string(kept.Meta) != "second" || string(ownCopy.Meta) != "first" {
			t.Errorf("after an update, the kept Node has %q, and the channel's copy %q", kept.Meta, ownCopy.Meta)
		}
		if err := b.Leave(0); err != nil {
			t.Fatal(err)
		}
		if <-k.nodes != kept || kept.State != StateLeft {
			t.Errorf("NotifyLeave gets another Node, or the state is %v", kept.State)
		}
	})
}
