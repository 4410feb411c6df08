package cluster

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/types"
)

func TestOnlyTheMajorityStaysUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network nektontest.Network
		voters := map[types.NodeId]types.NodeUpdate{}
		for _, host := range []string{"a", "b", "c"} {
			voters[types.NodeId(host)] = types.NodeUpdate{Addr: host, QuorumMember: true}
		}
		nodes := map[types.NodeId]*gossip.Node{}
		for id, voter := range voters {
			node, err := gossip.NewNode(gossip.Config{Name: id, Network: network.Host(voter.Addr), Logger: slog.New(slog.DiscardHandler)})
			if err != nil {
				t.Fatal(err)
			}
			node.UpdateCluster(voters) // the nodes find each other at these addresses
			if err := node.Start(types.GossipStartConfiguration{}); err != nil {
				t.Fatal(err)
			}
			defer node.Stop(0)
			nodes[id] = node
		}
		time.Sleep(time.Minute)

		network.Split([]string{"c"})
		time.Sleep(time.Minute)
		for id, node := range nodes {
			if status := node.GetSelfStatus(); (status == types.NODE_STATUS_UP) != (id != "c") {
				t.Errorf("%s is %v", id, status)
			}
		}
	})
}
