package node_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/internal/wire/wirev2"
	"github.com/nekton-go/nekton/quorum"
	"github.com/nekton-go/nekton/sim"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/types"
)

// loneVoter returns a node with exclusive domains that has run until now, and has not met the other of the voters node-0 and node-1.
func loneVoter(t *testing.T, i int, now time.Duration) *node.Node {
	n, err := node.New(node.Config{Name: claim(i).Name, Protocol: node.Protocol(sim.LAN().GossipIntervals)})
	if err != nil {
		t.Fatal(err)
	}
	n.Quorum.Start(quorum.StartConfig{Provider: types.QUORUM_PROVIDER_EXCLUSIVE_DOMAINS})
	n.Quorum.UpdateCluster(0, map[types.NodeId]types.NodeUpdate{"node-0": {QuorumMember: true}, "node-1": {QuorumMember: true}})
	n.Open(0, address(i), member.Life{Boot: 1}, wirev2.New("c"), rand.New(rand.NewPCG(1, 2)))
	for at := time.Duration(0); at <= now; at += 100 * time.Millisecond {
		n.Tick(at, at)
		n.Ready(at, new(swim.Ready), nil)
	}
	return n
}

func TestThePingOfAnUnlistedWantedNodeGetsOneReplyThatIsASignOfLife(t *testing.T) {
	const now = time.Minute
	pinged, pinger := loneVoter(t, 0, now), loneVoter(t, 1, now)
	pinged.Receive(now, address(1), &swim.Packet{From: "node-1", Probe: probe.Message{Kind: probe.Ping, Name: "node-0", Seq: 1}})
	var r swim.Ready
	pinged.Ready(now, &r, nil)
	if len(r.Packets) != 1 || r.Packets[0].Probe.Kind != probe.Ack {
		t.Fatalf("the replies are %+v, want one ack", r.Packets)
	}
	pinger.Receive(now, address(0), &r.Packets[0])
	pinger.Ready(now, new(swim.Ready), nil)
	if !pinger.IsHeardOf("node-0") {
		t.Error("the ack has no roll")
	}
}
