package main

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/types"
)

func TestOnlyTheSideOfTheWitnessKeepsQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network nektontest.Network
		cluster, nodes := twoSites(0), map[types.NodeId]*gossip.Node{}
		for id, n := range cluster {
			n.Addr = string(id) // the name of its host
			cluster[id] = n
		}
		for id := range cluster {
			node, err := gossip.NewNode(gossip.Config{Name: id, Network: network.Host(string(id))})
			check(err)
			check(start(node, cluster, activeSites("east", "west", "witness")))
			defer node.Stop(0)
			nodes[id] = node
		}
		network.Split([]string{"west-1", "west-2"})
		time.Sleep(5 * time.Minute)
		for id, node := range nodes {
			if isUp := node.GetSelfStatus() == types.NODE_STATUS_UP; isUp == (cluster[id].ClusterDomain == "west") {
				t.Errorf("%s is %v", id, node.GetSelfStatus())
			}
		}
	})
}
