package memberlist

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/transport/network"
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

// A follower passes every message on, even one that it has seen before.
type follower struct{ *program }

func (f follower) NotifyMsg(b []byte) { f.queue.QueueBroadcast(message(b)) }

func TestASingleCopyThatIsPassedOnReachesEveryNode(t *testing.T) {
	const n = 5
	for leader := range n {
		synctest.Test(t, func(t *testing.T) {
			l := newLAN(t)
			var nodes []*Memberlist
			var programs []*program
			for i := range n {
				p := newProgram("")
				p.queue.RetransmitMult = 1
				programs = append(programs, p)
				nodes = append(nodes, l.start(fmt.Sprint("n", i), i, func(c *Config) {
					c.Delegate, c.EnableCompression = follower{p}, false
					if i == leader {
						c.Delegate = p
					}
				}))
				join(t, nodes[i], nodes[0])
			}
			for i, p := range programs {
				time.Sleep(5 * time.Second)
				p.queue.QueueBroadcast(message(fmt.Sprint(i)))
				eventually(t, "the leader has the message", func() bool { return programs[leader].has(fmt.Sprint("message ", i)) })
			}
		})
	}
}

func anyHas(programs []*program, event string) bool {
	return slices.ContainsFunc(programs, func(p *program) bool { return p.has(event) })
}

func TestJoinsDelayNoBroadcastBeyondTwoIntervals(t *testing.T) {
	for _, copies := range []int{1, 3, 4} {
		synctest.Test(t, func(t *testing.T) {
			l := newLAN(t)
			nodes, programs := l.startPrograms(2)
			sender := newProgram("")
			sender.queue.RetransmitMult = copies
			seed := l.start("seed", 2, func(c *Config) { c.Delegate, c.EnableCompression = sender, false })
			join(t, seed, nodes[0])
			const joinsPerBroadcast = 4
			for turn := range 6 {
				sender.queue.QueueBroadcast(message(fmt.Sprint(turn)))
				for range joinsPerBroadcast {
					if host := len(programs) + 1; host < 15 {
						p := newProgram("")
						programs = append(programs, p)
						join(t, l.start(fmt.Sprint("n", host), host, func(c *Config) { c.Delegate, c.EnableCompression = p, false }), seed)
					}
					time.Sleep(2*seed.config.GossipInterval/joinsPerBroadcast + time.Millisecond)
				}
				if !anyHas(programs, fmt.Sprint("message ", turn)) {
					t.Errorf("with %d copies, no peer has broadcast %d", copies, turn)
				}
			}
		})
	}
}

func TestALeaveSoonAfterAJoinLosesNoBroadcast(t *testing.T) {
	for _, timeout := range []time.Duration{450 * time.Millisecond, time.Second} {
		for _, pause := range []time.Duration{0, 210 * time.Millisecond, 410 * time.Millisecond} {
			synctest.Test(t, func(t *testing.T) {
				l := newLAN(t)
				l.Break(network.Fault{Delay: time.Millisecond})
				nodes, programs := l.startPrograms(7)
				programs[6].queue.QueueBroadcast(message("start"))
				time.Sleep(pause)
				programs[6].queue.QueueBroadcast(message("end"))
				err := errors.Join(nodes[6].Leave(timeout), nodes[6].Shutdown())
				time.Sleep(time.Second)
				if arrived := anyHas(programs, "message end"); err != nil || !arrived {
					t.Errorf("Leave(%v) after %v returns %v; the last broadcast has arrived: %t", timeout, pause, err, arrived)
				}
			})
		}
	}
}

func TestABroadcastThatIsQueuedBeforeJoinReachesAllPeers(t *testing.T) {
	for range 10 {
		synctest.Test(t, func(t *testing.T) {
			l := newLAN(t)
			l.Break(network.Fault{Latency: time.Millisecond, Delay: 5 * time.Millisecond})
			var peers []*program
			seed := l.startCluster(3, func(c *Config) {
				peers = append(peers, newProgram(""))
				c.Delegate = peers[len(peers)-1]
			})[0]
			sender := newProgram("")
			sender.queue.QueueBroadcast(message("hello"))
			join(t, l.start("new", 3, sender.attach), seed)
			time.Sleep(time.Second)
			if slices.ContainsFunc(peers, func(p *program) bool { return !p.has("message hello") }) {
				t.Error("a peer has missed the broadcast")
			}
		})
	}
}

func TestBroadcastsArriveWithoutGossipRounds(t *testing.T) {
	for name, change := range map[string]func(*Config){
		"GossipNodes":                      func(c *Config) { c.GossipNodes = 0 },
		"GossipInterval":                   func(c *Config) { c.GossipInterval = 0 },
		"GossipInterval and ProbeInterval": func(c *Config) { c.GossipInterval, c.ProbeInterval = 0, 0 },
	} {
		synctest.Test(t, func(t *testing.T) {
			var programs []*program
			nodes := newLAN(t).startCluster(3, func(c *Config) {
				programs = append(programs, newProgram(""))
				c.Delegate = programs[len(programs)-1]
				change(c)
			})
			programs[0].queue.QueueBroadcast(message("first"))
			time.Sleep(3 * time.Second)
			programs[0].queue.QueueBroadcast(message("last"))
			if err := nodes[0].Leave(time.Minute); err != nil {
				t.Error(err)
			}
			for _, p := range programs[1:] {
				if !p.has("message first") || !p.has("message last") {
					t.Errorf("without %s, a peer has missed a broadcast", name)
				}
			}
		})
	}
}
