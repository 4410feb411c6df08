//go:build go1.25

package guides

import (
	"testing"
	"time"

	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/transport"
	"github.com/nekton-go/nekton/types"
)

// freeAddrs returns loopback addresses whose ports were free a moment ago.
func freeAddrs(t *testing.T, n int) (addrs []string) {
	for range n {
		socket, err := transport.Listen(t.Context(), nil, "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer socket.Close()
		addrs = append(addrs, socket.LocalAddr().String())
	}
	return addrs
}

// Package gossip has no in-memory network for applications, so this runs on loopback. The package's own tests partition the sites.
func TestASiteKeepsQuorumWhenTheOtherIsDeactivated(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for seconds")
	}
	at := freeAddrs(t, 4)
	cluster := twoSites(at[0], at[1], at[2], at[3])
	start := func(active types.ClusterDomainsActiveMap, ids ...types.NodeId) (site []gossip.Gossiper) {
		for _, id := range ids {
			g, err := startNode(id, cluster, active)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = g.Stop(0) })
			site = append(site, g)
		}
		return site
	}
	each := func(site []gossip.Gossiper, f func(gossip.Gossiper) error) {
		for _, g := range site {
			if err := f(g); err != nil {
				t.Fatal(err)
			}
		}
	}
	await := func(what string, site []gossip.Gossiper, holds func(gossip.Gossiper) bool) {
		timeout, poll := time.After(time.Minute), time.Tick(10*time.Millisecond)
		for _, g := range site {
			for !holds(g) {
				select {
				case <-poll:
				case <-timeout:
					t.Fatalf("timed out waiting until %s: %s has %v", what, g.NodeId(), g.GetLocalState())
				}
			}
		}
	}
	seesAll := func(g gossip.Gossiper) bool { return len(g.GetNodes()) == 4 && hasQuorum(g) }
	both := activeSites("east", "west")
	activateBoth := func(g gossip.Gossiper) error { return g.UpdateClusterDomainsActiveMap(both) }

	east, west := start(both, "east-1", "east-2"), start(both, "west-1", "west-2")
	await("the cluster forms", append(east, west...), seesAll)
	each(west, func(g gossip.Gossiper) error { return g.Stop(0) })
	await("east loses quorum", east, func(g gossip.Gossiper) bool { return !hasQuorum(g) })
	each(east, deactivateWest)
	await("east regains quorum", east, hasQuorum)

	west = start(activeSites("east"), "west-1", "west-2")
	if hasQuorum(west[0]) || len(west[0].GetNodes()) > 0 {
		t.Errorf("a node of the inactive site is %v, with the members %v", west[0].GetSelfStatus(), west[0].GetNodes())
	}
	each(east, activateBoth)
	if hasQuorum(east[0]) {
		t.Error("east has quorum with two of four nodes")
	}
	each(west, activateBoth)
	await("both sites have quorum", append(east, west...), seesAll)
}
