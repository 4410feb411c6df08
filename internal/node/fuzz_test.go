package node_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/internal/wire/wirev1"
	"github.com/nekton-go/nekton/internal/wire/wirev2"
	"github.com/nekton-go/nekton/sim"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/swim/repair"
)

// A node survives any input, on streams and in packets. It does not panic or hang, and its answers can be
// written.
func FuzzNode(f *testing.F) {
	wires := []node.Wire{wirev2.New("c"), wirev1.Wire{}}
	values := []byte("\x01\x03\x98\xa1b\x02\x06node-1\x00")
	for i, w := range wires {
		for kind := probe.Ping; kind <= probe.Nack; kind++ {
			c := claim(1)
			c.State, c.From, c.Versions = member.State(kind), "node-2", [6]byte{1, 5, 2}
			f.Add(i == 1, false, w.AppendPacket(nil, &swim.Packet{
				From: "node-1", Print: 1, For: swim.InstanceHash("a", member.Life{Boot: 1}),
				Probe: probe.Message{Kind: kind, Name: "a", Addr: address(2)}, Claims: []member.Claim{c}, Pieces: [][]byte{values},
			}))
		}
		for kind := swim.FrameOpen; kind <= swim.FrameRefusal; kind++ {
			row := repair.Row{Claim: claim(2)}
			row.Versions = [6]byte{1, 5, 2}
			f.Add(i == 1, kind%2 == 0, w.AppendFrame(nil,
				&swim.Frame{Kind: kind, From: row, Name: "a", Sums: []uint64{1}, Buckets: []uint8{1}, Rows: []repair.Row{row}, State: values}))
		}
	}
	f.Fuzz(func(t *testing.T, memberlist, dialled bool, b []byte) {
		n, err := node.New(node.Config{Name: "a", Protocol: node.Protocol(sim.LAN().GossipIntervals)})
		if err != nil {
			t.Fatal(err)
		}
		w := wires[0]
		if memberlist {
			w = wires[1]
		}
		n.Open(0, address(0), member.Life{Boot: 1}, w, rand.New(rand.NewPCG(1, 2)))
		var r swim.Ready
		dial := &swim.Dial{To: address(1)}
		for i := range 3 {
			n.Frame(0, &swim.Dial{To: address(i + 1)}, &swim.Frame{Kind: swim.FrameAck, From: repair.Row{Claim: claim(i + 1)}})
		}
		for now := time.Duration(0); now < 5*time.Second; now += 500 * time.Millisecond {
			var p swim.Packet
			var frame swim.Frame
			if w.ParsePacket(b, &p) == nil {
				n.Receive(now, address(1), &p)
			}
			if w.ParseFrame(b, &frame) == nil && frame.Kind != swim.FrameMessage { // which goes to the program
				if !dialled {
					dial = nil
				}
				answer, _ := n.Frame(now, dial, &frame)
				w.AppendFrame(nil, &answer)
			}
			n.Ready(now, &r, nil)
			for i := range r.Packets {
				if size := len(w.AppendPacket(nil, &r.Packets[i])); size > 1400 {
					t.Fatalf("a packet has %d bytes", size)
				}
			}
			n.Tick(now, now)
		}
	})
}
