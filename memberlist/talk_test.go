//go:build go1.25

package memberlist

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// Programs pass on what they hear. That does not wait for the next interval at each of them.
func TestMessagesArePassedOnAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const n = 32
		w := new(wire)
		var programs []*program
		var nodes []*Memberlist
		for i := range n {
			p := &program{queue: TransmitLimitedQueue{RetransmitMult: 4, NumNodes: func() int { return n }}}
			programs = append(programs, p)
			nodes = append(nodes, w.start(t, fmt.Sprint("n", i), func(c *Config) {
				c.Delegate, c.GossipInterval, c.RetransmitMult = relay{p}, 200*time.Millisecond, 4
			}))
			join(t, nodes[i], nodes[0])
		}
		time.Sleep(5 * time.Second)
		var took []time.Duration
		for i := range 9 {
			time.Sleep(time.Second + time.Duration(i)*23*time.Millisecond)
			text, began := fmt.Sprint("news ", i), time.Now()
			programs[i].queue.QueueBroadcast(message(text))
			for j, p := range programs {
				eventually(t, "all have heard it", func() bool { return j == i || p.has("message "+text) })
			}
			took = append(took, time.Since(began))
		}
		slices.Sort(took)
		if median := took[len(took)/2]; median > 250*time.Millisecond {
			t.Errorf("until all know, it takes %v", took)
		}
	})
}

func TestTheFirstBroadcastInAQuietClusterWaitsOneIntervalAtMost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const interval = 200 * time.Millisecond
		w, sender, receiver := new(wire), newProgram("a"), newProgram("b")
		a := w.start(t, "a", func(c *Config) { c.Delegate, c.GossipInterval = sender, interval })
		join(t, w.start(t, "b", receiver.attach), a)
		for i := range 6 {
			time.Sleep(time.Minute + time.Duration(i)*70*time.Millisecond)
			text := fmt.Sprint("news ", i)
			sender.queue.QueueBroadcast(message(text))
			time.Sleep(interval + 5*time.Millisecond)
			if !receiver.has("message " + text) {
				t.Errorf("%q has not arrived after one GossipInterval", text)
			}
		}
	})
}

// Each broadcast goes to three of six peers, so a peer misses all 30 by chance once in a billion times.
func TestBroadcastsThatNoNodeRelaysReachRandomPeers(t *testing.T) {
	for name, next := range map[string]func(*Memberlist){
		"alone":             func(*Memberlist) {},
		"before UpdateNode": func(m *Memberlist) { _ = m.UpdateNode(0) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				nodes, programs := newLAN(t).startPrograms(7)
				time.Sleep(10 * time.Second)
				for range 30 {
					for i, p := range programs[:3] {
						p.queue.QueueBroadcast(message(fmt.Sprint(i)))
						next(nodes[i])
						time.Sleep(710 * time.Millisecond)
					}
				}
				for sender := range 3 {
					for i, p := range programs {
						if i != sender && !p.has(fmt.Sprint("message ", sender)) {
							t.Errorf("node %d never hears node %d", i, sender)
						}
					}
				}
			})
		})
	}
}
