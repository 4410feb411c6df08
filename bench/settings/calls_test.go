//go:build linux

package settings

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net"
	"strings"
	"time"

	"github.com/hashicorp/memberlist"
)

// calls has unusual arguments, and repeated or misordered calls.
func (t table) calls() {
	joins := func(n *node, want int, seeds ...string) error {
		got, err := n.Join(seeds)
		return cmp.Or(err, check(got == want, "Join returns %d, want %d", got, want))
	}
	both := func(f, g func() error) error {
		done := make(chan error)
		go func() { done <- f() }()
		return errors.Join(g(), <-done)
	}
	add := func(name string, f func(a, b, c *node) error) { t.add("call", name, row{calls: three(f)}) }
	for _, d := range []time.Duration{0, -1, 1, 500 * ms, second, 5 * second, math.MaxInt64} {
		leave := func(n *node) func() error { return func() error { return cmp.Or(n.Leave(d), n.Shutdown()) } }
		// With one peer, memberlist needs four gossip rounds to leave, or two if a probe happens to be due. That timeout says nothing about
		// the node that left before, and nekton's has another text.
		leaveOnePeer := func(n *node) error {
			err := leave(n)()
			if d == 500*ms && fmt.Sprint(err) == "timeout waiting for leave broadcast" {
				return nil
			}
			return err
		}
		for name, f := range map[string]func(a, b, c *node) error{
			"UpdateNode":                    func(a, _, c *node) error { return cmp.Or(c.update("x", d), a.seesMeta(c, "x")) },
			"UpdateNode after peers stop":   func(a, b, c *node) error { return cmp.Or(a.Shutdown(), b.Shutdown(), c.update("x", d)) },
			"Leave":                         func(a, _, c *node) error { return cmp.Or(leave(c)(), a.drops(c)) },
			"Leave after peers stop":        func(a, b, c *node) error { return cmp.Or(a.Shutdown(), b.Shutdown(), c.Leave(d)) },
			"Leave of all in turn":          func(a, b, c *node) error { return cmp.Or(leave(a)(), leaveOnePeer(b), leave(c)()) },
			"Leave of the last two at once": func(a, b, c *node) error { return cmp.Or(leave(a)(), both(leave(b), leave(c))) },
		} {
			add(fmt.Sprint(name, " ", d), f)
		}
	}
	for name, f := range map[string]func(a, b, c *node) error{
		"Leave twice":              func(_, _, c *node) error { return cmp.Or(c.Leave(0), c.Leave(0)) },
		"Shutdown twice":           func(_, _, c *node) error { return cmp.Or(c.Shutdown(), c.Shutdown()) },
		"Leave after Shutdown":     func(_, _, c *node) error { return cmp.Or(c.Shutdown(), c.Leave(second)) },
		"Members after Shutdown":   func(_, _, c *node) error { return cmp.Or(c.Shutdown(), check(len(c.Members()) == 3, "changed")) },
		"Members after Leave":      func(_, _, c *node) error { return cmp.Or(c.Leave(0), check(len(c.Members()) == 2, "not the peers")) },
		"Join after Shutdown":      func(a, _, c *node) error { return cmp.Or(c.Shutdown(), c.join(a)) },
		"Join after Leave":         func(a, _, c *node) error { return cmp.Or(c.Leave(0), c.join(a)) },
		"Join of a node that left": func(a, _, c *node) error { return cmp.Or(c.Leave(0), a.join(c)) },
		"UpdateNode after Leave":   func(_, _, c *node) error { return cmp.Or(c.Leave(0), c.update("x", second)) },
		"UpdateNode unchanged":     func(_, _, c *node) error { return c.UpdateNode(0) },
		"UpdateNode to nothing":    func(a, _, c *node) error { return cmp.Or(c.update("", 0), a.seesMeta(c, "")) },
		"Join counts":              func(_, _, c *node) error { return joins(c, 3, "10.1.0.1:7001", "10.1.0.1:7001", "10.1.0.3:7003") },
		"Join of nobody":           func(_, _, c *node) error { return joins(c, 0) },
		"Config is reused": func(a, _, c *node) error {
			return cmp.Or(c.Leave(0), c.Shutdown(), c.create(), c.join(a), a.seesMeta(c, "first"))
		},
		"send after Leave": func(a, _, c *node) error {
			return cmp.Or(c.Leave(0), c.SendReliable(a.LocalNode(), []byte("x")), a.hears("x"),
				a.SendBestEffort(c.LocalNode(), []byte("y")), c.hears("y"))
		},
		"broadcast after Leave": func(a, _, c *node) error { _ = c.Leave(0); c.broadcast("x"); return a.hears("x") },
		"broadcast of a zero queue": func(a, b, c *node) error {
			c.makeQueue(0)
			c.broadcast("x")
			return a.until(func() bool { return a.hasHeard("x") || b.hasHeard("x") })
		},
		"Ping": func(a, _, _ *node) error {
			_, err := a.Ping("n2", &net.TCPAddr{IP: net.IPv4(10, 1, 0, 2), Port: 7002})
			return err
		},
		"Ping no name": func(a, _, _ *node) error {
			_, err := a.Ping("", &net.UDPAddr{IP: net.IPv4(10, 1, 0, 2), Port: 7002})
			return err
		},
		"Ping itself": func(a, _, _ *node) error {
			_, err := a.Ping("n1", &net.UDPAddr{IP: net.IPv4(10, 1, 0, 1), Port: 7001})
			return err
		},
	} {
		add(name, f)
	}
	for kind, send := range map[string]func(*node, member, []byte) error{"udp": (*node).SendBestEffort, "tcp": (*node).SendReliable} {
		for _, size := range []int{0, 1, 60_000, 1 << 20} {
			s := strings.Repeat("x", size)
			add(fmt.Sprint(kind, " of ", size), func(a, _, c *node) error { return cmp.Or(send(a, c.LocalNode(), []byte(s)), c.hears(s)) })
		}
		add(kind+" to itself", func(a, _, _ *node) error { return cmp.Or(send(a, a.LocalNode(), []byte("x")), a.hears("x")) })
		add(kind+" without a name", func(a, _, c *node) error {
			return cmp.Or(send(a, &memberlist.Node{Addr: net.IPv4(10, 1, 0, 3), Port: 7003}, []byte("x")), c.hears("x"))
		})
	}
}
