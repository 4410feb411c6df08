package node_test

import (
	"encoding/binary"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/encoding/fields"
	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/internal/wire/wirev2"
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

// The relay names another address of the candidate, so the probe goes on after its ack. Expired state is swept meanwhile.
func TestACandidateKeepsItsZoneUntilItIsAdmitted(t *testing.T) {
	n, _ := amid(t, 1)
	met := swim.Frame{Kind: swim.FrameAck, State: []byte{3, 1, 1}}
	met.From.Claim = claim(1)
	n.Frame(0, &swim.Dial{To: address(1)}, &met)
	life := claim(2).Stamp.Life
	target := binary.AppendUvarint(binary.AppendUvarint([]byte{1}, life.Generation), life.Boot)
	target = fields.Append(fields.Append(target, "node-2"), "west")
	forwarded := fields.Append(append(fields.AppendAddr([]byte{1, 1}, address(9)), 4), string(target))

	for now := time.Duration(0); now < 11*time.Second; now += 10 * time.Millisecond {
		if now == 9700*time.Millisecond {
			n.Receive(now, address(1), &swim.Packet{From: "node-1", For: swim.InstanceHash("a", n.Core().View().Self().Stamp.Life),
				Claims: []member.Claim{claim(2)}})
		}
		var r swim.Ready
		n.Tick(now, now)
		n.Ready(now, &r, nil)
		for _, p := range r.Packets {
			ack := probe.Message{Kind: probe.Ack, Seq: p.Probe.Seq}
			if p.Probe.Kind == probe.PingReq {
				ack.Payload = forwarded
			}
			if p.To.Name == "node-1" && (p.Probe.Kind == probe.Ping || p.Probe.Kind == probe.PingReq) {
				n.Receive(now, address(1), &swim.Packet{From: "node-1", Probe: ack})
			}
		}
		if n.Core().View().Get("node-2").State.Live() {
			if now < 10*time.Second || n.Zone("node-2") != "west" {
				t.Errorf("it is admitted after %v, in zone %q", now, n.Zone("node-2"))
			}
			return
		}
	}
	t.Error("it is not admitted")
}
