package gossip_test

import (
	"fmt"
	"log"
	"net"
	"time"

	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/types"
)

// freeAddress stands for a node's configured address.
func freeAddress() string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}

// Two nodes gain quorum, and one reads the other's value.
func Example() {
	intervals := types.GossipIntervals{
		GossipInterval: 200 * time.Millisecond, PushPullInterval: 30 * time.Second, ProbeInterval: time.Second,
		ProbeTimeout: 500 * time.Millisecond, QuorumTimeout: time.Minute, SuspicionMult: 5,
	}
	members := map[types.NodeId]types.NodeUpdate{
		"a": {Addr: freeAddress(), QuorumMember: true},
		"b": {Addr: freeAddress(), QuorumMember: true},
	}
	start := func(id types.NodeId, seeds map[types.NodeId]types.GossipNodeConfiguration) gossip.Gossiper {
		g := gossip.New(members[id].Addr, id, 1, intervals, types.GOSSIP_VERSION_2, "example", "")
		g.UpdateCluster(members) // without it, a node joins, but has no quorum and shows no peer's values
		if err := g.Start(types.GossipStartConfiguration{Nodes: seeds}); err != nil {
			log.Fatal(err)
		}
		return g
	}
	a := start("a", nil)
	defer a.Stop(time.Second)
	b := start("b", map[types.NodeId]types.GossipNodeConfiguration{"a": {KnownUrl: members["a"].Addr}})
	defer b.Stop(time.Second)

	b.UpdateSelf("disks", 4)
	for a.GetSelfStatus() != types.NODE_STATUS_UP || a.GetStoreKeyValue("disks")["b"].Value == nil { // this API has no events
		<-time.After(10 * time.Millisecond)
	}
	fmt.Println("b has", a.GetStoreKeyValue("disks")["b"].Value, "disks")
	// Output: b has 4 disks
}
