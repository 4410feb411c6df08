//go:build linux

package settings

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/nekton-go/nekton/transport"
	"github.com/nekton-go/nekton/transport/network"
)

const ms, second = time.Millisecond, time.Second

// A row changes the story. In its texts, # stands for the node's number, from 1. A node listens at 10.1.0.#:700#.
type row struct {
	nodes   int           // zero: three
	sockets bool          // real sockets and time, instead of virtual ones
	latency time.Duration // of the virtual network, one way; zero: 1 ms
	seeds   []string      // what all nodes but the first join; nil: the first

	config  func(n *node)       // runs before Create
	created func(n *node)       // runs after Create
	joined  func(n *node) error // runs after Join
	calls   func(cluster) error // replaces the story after the joins

	notified func(n *node, message string) // runs in NotifyMsg
}

func (r row) count() int { return cmp.Or(r.nodes, 3) }

func (r row) stepTimeout() time.Duration {
	if r.sockets {
		return 6 * time.Second
	}
	return 2 * time.Minute
}

type table map[string]row

func (t table) add(group string, name any, r row) {
	t[group+"/"+strings.ReplaceAll(fmt.Sprint(name), "/", "_")] = r
}

func rows() table {
	t := table{}
	t.numbers()
	t.programs()
	t.identities()
	t.addresses()
	t.lateNetwork()
	t.calls()
	for _, nodes := range []int{3, 7} {
		t.lateSetup(nodes)
		t.pointers(nodes)
		t.broadcasts(nodes)
		t.relays(nodes)
		t.shortJob(nodes)
	}
	t.updates()
	return t
}

// A cluster has its seed first.
type cluster []*node

// each calls f for one node after the other, until it fails.
func (all cluster) each(f func(n *node) error) error {
	for _, n := range all {
		if err := f(n); err != nil {
			return err
		}
	}
	return nil
}

// three returns calls that need only the first three nodes.
func three(f func(a, b, c *node) error) func(cluster) error {
	return func(all cluster) error { return f(all[0], all[1], all[2]) }
}

// play prints the result of each step, and ends the process, in which nodes still run.
func (r row) play(l layout) {
	wires := transport.NewNetwork()
	wires.Break(network.Fault{Latency: cmp.Or(r.latency, ms)})
	seed := newNode(1, l.seed, r, wires)
	all := cluster{seed}
	for len(all) < r.count() {
		all = append(all, newNode(len(all)+1, l.joiners, r, wires))
	}
	r.need("set up", func() error { return nil })
	r.need("Create", func() error { return all.each((*node).create) })
	r.need("Join", func() error { return all[1:].each(func(n *node) error { return n.join(seed) }) })
	r.step("listed when Join returns", func() error { return check(all[len(all)-1].sees(seed) != nil, "no") })
	r.need("seed lists all", seed.listsAll)
	r.step("all list all", func() error { return all.each((*node).listsAll) })
	if r.calls != nil {
		r.step("calls", func() error { return r.calls(all) })
	} else {
		r.playUsualCalls(all[0], all[1], all[2])
	}
	syscall.Exit(0)
}

func (r row) playUsualCalls(a, b, c *node) {
	r.step("NotifyJoin", func() error { return a.hears("join " + c.name()) })
	r.step("state", func() error { return c.hears("state " + a.name()) })
	r.step("first metadata", func() error { return a.seesMeta(c, "first") })
	r.step("UpdateNode", func() error { return c.update("second", r.stepTimeout()/4) })
	r.step("new metadata", func() error { return a.seesMeta(c, "second") })
	r.step("broadcast", func() error {
		c.makeQueue(4 * (r.count() - 2)) // no node relays it
		c.broadcast("all")
		return a.hears("all")
	})
	r.step("SendBestEffort", func() error { return cmp.Or(a.SendBestEffort(c.LocalNode(), []byte("udp")), c.hears("udp")) })
	r.step("SendReliable", func() error { return cmp.Or(a.SendReliable(c.LocalNode(), []byte("tcp")), c.hears("tcp")) })
	r.need("no member is dropped", func() error {
		time.Sleep(r.stepTimeout() / 6)
		return check(!a.hasHeard("leave") && !c.hasHeard("leave"), "one is")
	})
	r.step("Leave", func() error { return cmp.Or(c.Leave(r.stepTimeout()/4), c.Shutdown()) })
	r.step("leave is seen", func() error { return a.drops(c) })
	r.step("crash is seen", func() error { return cmp.Or(b.Shutdown(), a.drops(b)) })
}

// A result is the outcome of one step. Took is zero in real time.
type result struct {
	Step, Problem string
	Took          time.Duration
}

// step prints the result of f, and reports whether it has succeeded.
func (r row) step(name string, f func() error) bool {
	began := time.Now()
	done := make(chan error, 1)
	go func() { done <- f() }()
	res := result{Step: name}
	select {
	case err := <-done:
		if err != nil {
			res.Problem = strings.Join(strings.Fields(err.Error()), " ")
		}
	case <-time.After(5 * r.stepTimeout()):
		res.Problem = "hangs"
	}
	if !r.sockets {
		res.Took = time.Since(began).Round(10 * ms)
	}
	must(json.NewEncoder(os.Stdout).Encode(res))
	return res.Problem == ""
}

// need plays a step without which the story cannot go on.
func (r row) need(name string, f func() error) {
	if !r.step(name, f) {
		syscall.Exit(0)
	}
}

func check(ok bool, format string, args ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf(format, args...)
}

func within(timeout time.Duration, isDone func() bool) error {
	for end := time.Now().Add(timeout); !isDone() && time.Now().Before(end); {
		time.Sleep(50 * ms)
	}
	return check(isDone(), "not within %v", timeout)
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
