//go:build linux

package settings

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/nekton-go/nekton/transport/network"
)

// among returns a function that adds rows for a cluster of some size.
func (t table) among(nodes int, group string) func(name string, r row) {
	return func(name string, r row) {
		r.nodes = nodes
		t.add(group, fmt.Sprint(name, " among ", nodes), r)
	}
}

// lateSetup has what programs do after Create.
func (t table) lateSetup(nodes int) {
	add := t.among(nodes, "setup")
	for field, sign := range map[string]string{"Delegate": "", "Events": "", "Alive": "alive n3", "Merge": "merge", "Ping": "ack"} {
		r := row{config: with{field: nil}.set, created: func(n *node) { with{field: n.delegates}.set(n) }}
		if sign != "" {
			r.calls = func(all cluster) error { return all[0].hears(sign) }
		}
		add(field, r)
		add("no more "+field, row{config: r.created, created: r.config})
	}
	add("another Delegate", row{
		config:  func(n *node) { with{"Delegate": newNode(9, original, row{}, nil)}.set(n) },
		created: func(n *node) { with{"Delegate": n}.set(n) },
	})
	add("first key", row{
		config:  func(n *node) { with{"Keyring": n.newKeyring()}.set(n) },
		created: func(n *node) { must(fieldOf(n.config, "Keyring").Interface().(keyring).AddKey([]byte(key))) },
	})
	add("timeouts", row{created: with{"TCPTimeout": second, "ProbeTimeout": 100 * ms, "GossipNodes": 5}.set})
	add("queue after Join", row{
		config: func(n *node) {
			if n.number > 1 {
				n.queue.Store(n.nilQueue)
			}
		},
		joined: func(n *node) error {
			n.makeQueue(4)
			return nil
		},
	})
}

// lateNetwork starts a node whose link has no carrier yet, and which is among its own seeds.
func (t table) lateNetwork() {
	t.add("setup", "network after Create", row{
		nodes: 1, sockets: true, seeds: []string{"10.1.0.1:7001"},
		config: func(n *node) {
			with{"BindAddr": "0.0.0.0", "Conflict": n.delegates}.set(n)
			setCarrier("down")
		},
		calls: func(all cluster) error {
			n := all[0]
			first := n.LocalNode().Address()
			setCarrier("up")
			if err := n.join(n); err != nil {
				return err
			}
			last := n.LocalNode().Address()
			return cmp.Or(
				check(!n.hasHeard("conflict"), "the node conflicts with itself"),
				check(last == first || n.hasHeard("update "+last), "no event has the new address"),
			)
		},
	})
}

// pointers has programs that rely on the identity of a *Node.
func (t table) pointers(nodes int) {
	add := t.among(nodes, "pointer")
	findsItself := func(n *node) error {
		return check(slices.Contains(n.Members(), n.LocalNode()), "Members lacks LocalNode")
	}
	add("LocalNode is in Members", row{calls: func(all cluster) error {
		return cmp.Or(all.each(findsItself), all[1].update("x", 0), all.each(findsItself))
	}})
	add("kept while others change", row{calls: three(func(a, b, c *node) error {
		kept := a.sees(b)
		return cmp.Or(c.update("x", 0), c.Leave(0), a.drops(c), check(a.sees(b) == kept, "the pointer has changed"))
	})})

	assign := func(n *node) { fieldOf(n.LocalNode(), "Meta").SetBytes([]byte(n.own("port #"))) }
	allSeeIt := func(all cluster) error {
		return all.each(func(n *node) error {
			return all.each(func(peer *node) error { return n.seesMeta(peer, peer.own("port #")) })
		})
	}
	add("Meta is assigned", row{config: with{"Delegate": nil}.set, created: assign, calls: allSeeIt})
	add("Meta is assigned beside a Delegate", row{created: assign, calls: allSeeIt})
	add("Meta is assigned after Join", row{calls: three(func(a, _, c *node) error {
		assign(c)
		time.Sleep(time.Minute)
		return a.seesMeta(c, "port 3")
	})})
	add("UpdateNode overrides an assigned Meta", row{created: func(n *node) {
		assign(n)
		must(n.UpdateNode(0))
	}})
}

// broadcasts has programs that repeat a status, and relay nothing.
func (t table) broadcasts(nodes int) {
	add := t.among(nodes, "broadcast")
	for name, next := range map[string]func(n *node, turn int){
		"alone":           func(*node, int) {},
		"with UpdateNode": func(n *node, turn int) { _ = n.update(fmt.Sprint(turn), ms) },
	} {
		for _, mult := range []int{1, 2, 3} {
			add(fmt.Sprint(mult, " copies ", name), row{config: with{"EnableCompression": false}.set, calls: func(all cluster) error {
				for turn := range 60 * nodes {
					n := all[turn%nodes]
					n.makeQueue(mult)
					n.broadcast(n.name())
					next(n, turn)
					time.Sleep(310 * ms)
				}
				return allHaveHeardAll(all)
			}})
		}
	}
}

func allHaveHeardAll(all cluster) error {
	unheard := 0
	for _, n := range all {
		for _, peer := range all {
			if peer != n && !n.hasHeard(peer.name()) {
				unheard++
			}
		}
	}
	return check(unheard == 0, "%d pairs never hear each other", unheard)
}

// relays has programs that pass one copy of a message on, until it reaches the node that it names.
func (t table) relays(nodes int) {
	t.among(nodes, "broadcast")("one copy is passed on", row{
		config:  with{"EnableCompression": false}.set,
		created: func(n *node) { n.makeQueue(1) },
		notified: func(n *node, addressee string) {
			if addressee != n.name() {
				n.broadcast(addressee)
			}
		},
		calls: func(all cluster) error {
			time.Sleep(10 * second)
			return all.each(func(n *node) error {
				all[n.number%nodes].broadcast(n.name())
				time.Sleep(30 * second) // the time of a random walk varies too much to be compared
				return check(n.hasHeard(n.name()), "%s does not get its message", n.name())
			})
		},
	})
}

// shortJob has a program that joins, announces its start and its end, and leaves.
func (t table) shortJob(nodes int) {
	t.among(nodes, "broadcast")("between Join and Leave", row{calls: func(all cluster) error {
		time.Sleep(10 * second)
		all[0].network.Break(network.Fault{Delay: ms}) // the job then admits the members one by one, each with a gossip round
		job := newNode(nodes+1, all[1].uses, row{}, all[1].network)
		job.makeQueue(3)
		must(job.create())
		must(job.join(all[0]))
		job.broadcast("start")
		time.Sleep(410 * ms)
		job.broadcast("end")
		err := cmp.Or(job.Leave(second), job.Shutdown())
		time.Sleep(second)
		return cmp.Or(err, check(slices.ContainsFunc(all, func(n *node) bool { return n.hasHeard("end") }), "the last broadcast is lost"))
	}})
}

// updates has programs that give UpdateNode a second.
func (t table) updates() {
	for _, nodes := range []int{2, 3, 7} {
		add := t.among(nodes, "update")
		add("right after Join", row{joined: func(n *node) error { return n.update("x", second) }, calls: func(all cluster) error {
			return all[0].seesMeta(all[1], "x")
		}})
		add("of all after the joins", row{calls: func(all cluster) error {
			return all.each(func(n *node) error { return n.update("x", second) })
		}})
		for _, pause := range []time.Duration{100 * ms, second, 10 * second} {
			add(fmt.Sprint("every ", pause), row{calls: func(all cluster) error { return updateRepeatedly(all[1], pause) }})
		}
	}
}

func updateRepeatedly(n *node, pause time.Duration) error {
	const calls = 20
	results := make(chan error)
	for i := range calls {
		time.Sleep(pause)
		go func() { results <- n.update(fmt.Sprint(i), second) }()
	}
	failed := 0
	for range calls {
		if <-results != nil {
			failed++
		}
	}
	return check(failed == 0, "%d of %d calls fail", failed, calls)
}
