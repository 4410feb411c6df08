// Package distance tests that a member stays listed although it is distant or slow, in all three APIs and in virtual time.
package distance

import (
	"fmt"
	"io"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/bench/internal/wire"
	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/memberlist"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/transport"
	"github.com/nekton-go/nekton/transport/network"
	"github.com/nekton-go/nekton/types"
)

const ms = time.Millisecond

// A cluster runs nodes of one API with its default settings. Node 0 is the seed.
type cluster struct {
	t      *testing.T
	period time.Duration
	nodes  []node
	start  func(i int) node

	hosts   nektontest.Network // for packages nekton and gossip
	sockets *transport.Network // for the drop-in
}

type node struct {
	listed func() int // the live members, including the node
	stop   func()
}

func name(i int) string { return fmt.Sprint("n", i) }
func addr(i int) string { return fmt.Sprintf("10.0.0.%d:7946", i+1) }

// playInEachAPI runs a test on three clusters whose nodes have yet to start.
func playInEachAPI(t *testing.T, test func(*cluster)) {
	for _, api := range []string{"nekton", "gossip", "drop-in"} {
		t.Run(api, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := &cluster{t: t, period: time.Second, sockets: transport.NewNetwork()}
				switch api {
				case "nekton":
					c.start = c.startNekton
				case "gossip":
					c.start = c.startGossip
					c.period = types.DEFAULT_PROBE_INTERVAL
				case "drop-in":
					c.start = c.startDropIn
				}
				defer c.stopAll()
				c.inject(network.Fault{Delay: ms}, func(_, _ int) bool { return true })
				test(c)
			})
		})
	}
}

func (c *cluster) startAll(size int) {
	for i := range size {
		c.nodes = append(c.nodes, c.start(i))
		time.Sleep(137 * ms)
	}
	time.Sleep(30 * c.period)
}

func (c *cluster) stopAll() {
	for _, n := range c.nodes {
		n.stop()
	}
	time.Sleep(time.Minute) // Dials across a broken link have to time out.
}

func (c *cluster) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) startNekton(i int) node {
	n, err := nekton.Start(nekton.Config{
		Name: name(i), Join: []string{addr(0)}, Listen: ":7946", Network: c.hosts.Host(name(i)), Logger: slog.New(slog.DiscardHandler),
	})
	c.check(err)
	return node{listed: func() int { return len(n.Members()) }, stop: n.Kill}
}

func (c *cluster) startGossip(i int) node {
	g, err := gossip.NewNode(gossip.Config{
		Name: types.NodeId(name(i)), Listen: ":7946", Network: c.hosts.Host(name(i)), Logger: slog.New(slog.DiscardHandler),
	})
	c.check(err)
	seeds := map[types.NodeId]types.GossipNodeConfiguration{}
	if i > 0 {
		seeds["n0"] = types.GossipNodeConfiguration{KnownUrl: addr(0)}
	}
	c.check(g.Start(types.GossipStartConfiguration{Nodes: seeds}))
	return node{listed: func() int { return len(g.GetNodes()) }, stop: func() { _ = g.Stop(0) }}
}

func (c *cluster) startDropIn(i int) node {
	socket, err := c.sockets.Listen(addr(i))
	c.check(err)
	config := memberlist.DefaultLANConfig()
	config.Name = name(i)
	config.Transport = wire.New[memberlist.Packet](socket)
	config.LogOutput = io.Discard
	config.EnableCompression = false // It would take most of the test's CPU time.
	m, err := memberlist.Create(config)
	c.check(err)
	if i > 0 {
		_, err = m.Join([]string{addr(0)})
		c.check(err)
	}
	return node{listed: m.NumMembers, stop: func() { _ = m.Shutdown() }}
}

// inject applies a fault to the traffic between some nodes.
func (c *cluster) inject(f network.Fault, between func(from, to int) bool) (heal func()) {
	number := func(h *network.Host) int { return int(h.Addr.Addr().As4()[3]) - 1 }
	f.Between = func(from, to *network.Host) bool { return between(number(from), number(to)) }
	healHosts := c.hosts.Break(nektontest.Link{}, f)
	healSockets := c.sockets.Break(f)
	return func() {
		healHosts()
		healSockets()
	}
}

// expectAllListed requires that all nodes list each other for some time.
func (c *cluster) expectAllListed(d time.Duration) {
	c.t.Helper()
	for began := time.Now(); time.Since(began) < d; time.Sleep(c.period / 10) {
		for i, n := range c.nodes {
			if listed := n.listed(); listed != len(c.nodes) {
				c.t.Fatalf("after %v, %s lists %d of %d members", time.Since(began), name(i), listed, len(c.nodes))
			}
		}
	}
}
