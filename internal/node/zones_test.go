//go:build go1.25

package node_test

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/internal/wirev2"
	"github.com/nekton-go/nekton/sim"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
)

func TestAFullAckHasRoomForTheLongestZone(t *testing.T) {
	protocol := node.Protocol(sim.LAN().GossipIntervals)
	n, err := node.New(node.Config{Name: "a", Zone: strings.Repeat("z", member.MaxZone), Release: strings.Repeat("r", 63), Protocol: protocol})
	if err != nil {
		t.Fatal(err)
	}
	w, life := wirev2.New("c"), member.Life{Generation: 1 << 50, Boot: 1 << 50}
	n.Open(0, address(0), life, w, rand.New(rand.NewPCG(1, 2)))
	met := swim.Frame{Kind: swim.FrameAck}
	met.From.Claim = claim(1)
	n.Frame(0, &swim.Dial{To: address(1)}, &met)
	n.Receive(0, address(1), &swim.Packet{From: "node-1", Probe: probe.Message{Kind: probe.Ping, Seq: 1, Name: "a", Life: life}})
	var r swim.Ready
	n.Ready(0, &r, nil)
	ack := &r.Packets[0]
	if size := len(w.AppendPacket(nil, ack)); ack.Probe.Kind != probe.Ack || size+ack.Room > protocol.Budget {
		t.Errorf("a packet of kind %v has %d bytes, and claims room for %d more", ack.Probe.Kind, size, ack.Room)
	}
}
