package main

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/types"
)

// An operator follows the steps of "Change the nodes" in docs/gossip.md.
type operator struct {
	*testing.T
	network nektontest.Network
	cluster map[types.NodeId]types.NodeUpdate
	nodes   map[types.NodeId]*gossip.Node
}

// deliver passes the list to one node after the other. None may lose quorum meanwhile.
func (o *operator) deliver() {
	for _, node := range o.nodes {
		node.UpdateCluster(o.cluster)
		o.watch(5 * time.Second)
	}
}

func (o *operator) watch(d time.Duration) {
	for range d / time.Second {
		time.Sleep(time.Second)
		for id, node := range o.nodes {
			if status := node.GetSelfStatus(); status != types.NODE_STATUS_UP {
				o.Fatalf("%s is %v", id, status)
			}
		}
	}
}

func (o *operator) start(id types.NodeId, generation uint64) {
	config := gossip.Config{Name: id, Generation: generation, Network: o.network.Host(o.cluster[id].Addr)}
	config.Logger = slog.New(slog.DiscardHandler)
	node, err := gossip.NewNode(config)
	check(err)
	check(start(node, o.cluster, activeSites("east", "west", "witness")))
	o.Cleanup(func() { _ = node.Stop(0) })
	o.nodes[id] = node
}

func (o *operator) stop(id types.NodeId, leaveTimeout time.Duration) {
	check(o.nodes[id].Stop(leaveTimeout))
	delete(o.nodes, id)
}

// expectHealthy requires that all nodes count that many live voters, and that doctor has nothing to say.
func (o *operator) expectHealthy(voters int) {
	o.Helper()
	o.watch(time.Minute)
	for id, node := range o.nodes {
		if s := node.Stats(); s.Voters != voters || s.VotersAlive != voters || s.Down > 0 || len(s.Absent) > 0 {
			o.Errorf("%s counts %d of %d voters, %d failed members, and misses %v", id, s.VotersAlive, s.Voters, s.Down, s.Absent)
		}
	}
	all, err := report.AskAll(o.Context(), o.nodes["east-1"])
	check(err)
	for _, f := range all.Findings(nil) {
		o.Error(f.What)
	}
}

func operate(t *testing.T, steps func(o *operator)) {
	synctest.Test(t, func(t *testing.T) {
		o := &operator{T: t, cluster: twoSites(0), nodes: map[types.NodeId]*gossip.Node{}}
		o.network.Delay(nektontest.Link{}, time.Millisecond, 20*time.Millisecond)
		for id, n := range o.cluster {
			n.Addr = string(id) // the name of its host
			o.cluster[id] = n
			o.network.Host(n.Addr)
		}
		for id := range o.cluster {
			o.start(id, 0)
		}
		time.Sleep(10 * time.Second)
		steps(o)
	})
}

func TestAddANode(t *testing.T) {
	operate(t, func(o *operator) {
		o.cluster["east-3"] = types.NodeUpdate{Addr: "east-3", ClusterDomain: "east"}
		o.deliver()
		o.start("east-3", 0)
		o.expectHealthy(5)
		o.cluster["east-3"] = types.NodeUpdate{Addr: "east-3", ClusterDomain: "east", QuorumMember: true}
		o.deliver()
		o.expectHealthy(6)
	})
}

func TestRemoveANode(t *testing.T) {
	operate(t, func(o *operator) {
		o.cluster["west-2"] = types.NodeUpdate{Addr: "west-2", ClusterDomain: "west"}
		o.deliver()
		o.stop("west-2", time.Second)
		delete(o.cluster, "west-2")
		o.deliver()
		o.expectHealthy(4)
	})
}

func TestRemoveAFailedNode(t *testing.T) {
	operate(t, func(o *operator) {
		o.network.Split([]string{"west-2"})
		o.stop("west-2", 0)
		o.watch(2 * time.Minute)
		delete(o.cluster, "west-2")
		o.deliver()
		o.expectHealthy(4)
	})
}

func TestReplaceANode(t *testing.T) {
	operate(t, func(o *operator) {
		o.stop("west-2", 0)
		o.cluster["west-2"] = types.NodeUpdate{Addr: "spare", ClusterDomain: "west", QuorumMember: true}
		o.deliver()
		o.start("west-2", 1)
		time.Sleep(10 * time.Second)
		o.expectHealthy(5)
	})
}

func TestMoveANode(t *testing.T) {
	operate(t, func(o *operator) {
		o.cluster["west-2"] = types.NodeUpdate{Addr: "west-2", ClusterDomain: "east", QuorumMember: true}
		o.deliver()
		o.expectHealthy(5)
	})
}
