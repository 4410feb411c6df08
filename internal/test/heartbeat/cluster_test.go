package heartbeat_test

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/transport"
	"github.com/nekton-go/nekton/types"
)

const key = "heartbeat"

// A cluster has nodes of one package, with its default settings. They are numbered in the order of the ring, so node 0 is the collector.
type cluster struct {
	nektontest.Network
	t     *testing.T
	load  load
	names []string
	nodes []*node
}

// A node belongs to either package. It is also its own host, which counts connections.
type node struct {
	nekton.Network
	dials atomic.Int64

	// uplink limits the bytes of UDP per second, unless it is zero.
	uplink atomic.Int64

	publish  func(value any)
	watch    func(read func(value []byte))
	stats    func() nekton.Stats
	gossiper *gossip.Node
}

func newCluster(t *testing.T, l load) *cluster {
	c := &cluster{t: t, load: l}
	for i := range l.nodes {
		c.names = append(c.names, fmt.Sprintf("5e0d1c77-90b2-4a63-8f04-%012d", i)) // openstorage's names are UUIDs
	}
	slices.SortFunc(c.names, func(a, b string) int { return cmp.Compare(member.Hash(a), member.Hash(b)) })
	for _, name := range c.names {
		c.nodes = append(c.nodes, &node{Network: c.Host(name)})
	}
	c.Delay(nektontest.Link{}, time.Millisecond/4, time.Millisecond)
	if l.network != nil {
		l.network(c)
	}
	for i := range c.nodes {
		if l.api == "gossip" {
			c.startGossip(i)
		} else {
			c.startNekton(i)
		}
	}
	t.Cleanup(c.Heal)
	time.Sleep(10 * time.Second)
	return c
}

func (c *cluster) check(err error) {
	if err != nil {
		c.t.Error(err)
	}
}

// site returns the failure domain of a node, or "".
func (c *cluster) site(i int) string {
	if c.load.sites == "" {
		return ""
	}
	return c.load.sites[i : i+1]
}

// links returns the links between two sites.
func (c *cluster) links(a, b string) (links []nektontest.Link) {
	for i, from := range c.names {
		for j, to := range c.names {
			if c.site(i) == a && c.site(j) == b {
				links = append(links, nektontest.Link{From: from, To: to})
			}
		}
	}
	return links
}

func (c *cluster) activeSites() types.ClusterDomainsActiveMap {
	active := types.ClusterDomainsActiveMap{}
	for _, site := range c.load.sites {
		active[string(site)] = types.CLUSTER_DOMAIN_STATE_ACTIVE
	}
	return active
}

func (c *cluster) startGossip(i int) {
	n := c.nodes[i]
	config := gossip.Config{Name: types.NodeId(c.names[i]), Domain: c.site(i), Network: n, Logger: slog.New(slog.DiscardHandler)}
	config.Keys = c.load.keys
	config.GossipInterval = c.load.gossipInterval
	g, err := gossip.NewNode(config)
	if err != nil {
		c.t.Fatal(err)
	}
	known := map[types.NodeId]types.NodeUpdate{}
	for peer, name := range c.names {
		known[types.NodeId(name)] = types.NodeUpdate{Addr: name, QuorumMember: true, ClusterDomain: c.site(peer)}
	}
	g.UpdateCluster(known)
	start := types.GossipStartConfiguration{ActiveMap: c.activeSites()}
	if c.load.sites != "" {
		start.QuorumProviderType = types.QUORUM_PROVIDER_EXCLUSIVE_DOMAINS
	}
	c.check(g.Start(start))
	c.t.Cleanup(func() { _ = g.Stop(0) })

	n.gossiper = g
	n.publish = func(value any) { g.UpdateSelf(key, value) }
	n.stats = func() nekton.Stats { return g.Stats().Stats }
	n.watch = func(read func([]byte)) {
		for e := range g.Events(c.t.Context()) {
			info, _ := g.GetLocalNodeInfo(e.Name)
			if value, ok := info.Value[key].([]byte); ok {
				read(value)
			}
		}
	}
}

func (c *cluster) startNekton(i int) {
	n := c.nodes[i]
	started, err := nekton.Start(nekton.Config{
		Name: c.names[i], Join: c.names[:1], Keys: c.load.keys, Network: n, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { started.Kill() })

	n.publish = func(value any) { c.check(started.Set(key, value)) }
	n.stats = started.Stats
	n.watch = func(read func([]byte)) {
		for v := range nekton.Watch[[]byte](c.t.Context(), started, key) {
			if v.Err == nil {
				read(v.Value)
			}
		}
	}
}

func (n *node) LookupNetIP(ctx context.Context, network, name string) ([]netip.Addr, error) {
	return n.Network.(transport.Resolver).LookupNetIP(ctx, network, name)
}

func (n *node) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	n.dials.Add(1)
	return n.Network.Dial(ctx, network, address)
}
