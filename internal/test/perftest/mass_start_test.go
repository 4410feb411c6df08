package perftest

import (
	"testing"
	"time"

	"github.com/nekton-go/nekton/sim"
)

// traffic counts the packets and the connections of nodes.
type traffic struct {
	packets, streams int
}

func (r *traffic) watch(c *cluster) {
	c.sim.Passages(func(p sim.Passage) {
		switch {
		case p.What == "connect":
			r.streams++
		case !p.Stream:
			r.packets++
		}
	})
}

// knowAll reports whether each node lists all, also as suspects.
func (c *cluster) knowAll() bool {
	for _, name := range c.nodes {
		live := 0
		for m := range c.sim.Node(name).Members() {
			if m.State.Live() {
				live++
			}
		}
		if live < len(c.nodes) {
			return false
		}
	}
	return true
}

// Where many start together, nobody floods the others. On busy machines and slow networks, all answers are late. Then nodes
// ask each other by hardly more packets and streams, which would make the next answers later still.
func TestNodesThatStartTogetherAskLittle(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		nodes            int
		late, took       time.Duration
		packets, streams int // per node
	}{
		{64, 0, 500 * time.Millisecond, 180, 5},
		{64, 200 * time.Millisecond, 2 * time.Second, 180, 10},
		{300, 0, 500 * time.Millisecond, 550, 5},
		{1000, 0, 500 * time.Millisecond, 1700, 7},
	} {
		if test.nodes > 300 && !long() {
			continue
		}
		c, sent := prepare(t, test.nodes, setting{}), traffic{}
		sent.watch(c)
		if test.late > 0 {
			c.do("delay %v", test.late)
		}
		c.join()
		for c.now() < time.Minute && !c.knowAll() {
			c.run(20 * time.Millisecond)
		}
		packets, streams := sent.packets/test.nodes, sent.streams/test.nodes
		t.Logf("%d, answers late by up to %v: %v, %d packets and %d streams a node", test.nodes, test.late, c.now(), packets, streams)
		if c.now() > test.took || packets > test.packets || streams > test.streams {
			t.Errorf("that is more than %+v", test)
		}
	}
}

// When all know each other, gossip about who has come tells nobody anything.
func TestAMassStartLeavesLittleGossipBehind(t *testing.T) {
	t.Parallel()
	nodes := seeds(200, 500)
	c := start(t, nodes, setting{})
	before := c.sim.Traffic.PacketBytes
	c.run(30 * time.Second)
	sent := (c.sim.Traffic.PacketBytes - before) / nodes
	if t.Logf("each of %d nodes sends %d bytes afterwards", nodes, sent); sent > 12_000 {
		t.Error("the bound is 12,000")
	}
}
