//go:build go1.25

package node_test

import (
	"encoding/binary"
	"math"
	"math/rand/v2"
	"runtime"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/store"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
)

func packet(piece []byte) *swim.Packet {
	return &swim.Packet{From: "node-1", For: swim.Mark("a", member.Life{Boot: 1}), Pieces: [][]byte{piece}}
}

// A node remembers for a minute which messages it has read. Somebody who sends many short ones must not take
// all memory in this way.
func TestManyMessagesTakeLittleMemory(t *testing.T) {
	if testing.Short() {
		t.Skip("it handles a million messages")
	}
	n, _ := amid(t, 1)
	before := heapAlloc()
	var r swim.Ready
	for i := range uint64(1_000_000) {
		n.Receive(time.Second, address(1), packet(append(binary.BigEndian.AppendUint64([]byte{1}, i), 0)))
		if i%1000 == 0 {
			n.Ready(time.Second, &r, nil)
		}
	}
	if grown := int64(heapAlloc()-before) >> 20; grown > 20 {
		t.Errorf("a million messages of 10 bytes take %d MiB", grown)
	}
	runtime.KeepAlive(n)
}

// A node that stood still for minutes passes on no message from before, since others would take it for new. The answer to its
// last ping may wait in the socket, too, and does not make it think that it is up to date.
func TestAPauseRepeatsNoMessage(t *testing.T) {
	n, _ := amid(t, 5)
	message := func(number uint64) *swim.Packet {
		return packet(append(binary.BigEndian.AppendUint64([]byte{1}, number), 0))
	}
	n.Receive(time.Second, address(1), message(1))
	r := swim.Ready{}
	n.Ready(time.Second, &r, nil)
	var ping swim.Packet
	for now := r.Next; ping.Probe.Seq == 0; now = r.Next {
		n.Tick(now, now)
		n.Ready(now, &r, nil)
		for _, p := range r.Packets {
			if p.Probe.Kind == probe.Ping {
				ping = p
			}
		}
	}
	n.Receive(5*time.Minute, ping.To.Addr, &swim.Packet{From: ping.To.Name, Probe: probe.Message{Kind: probe.Ack, Seq: ping.Probe.Seq}})
	n.Receive(5*time.Minute, address(1), message(2))
	for r.Next = 5 * time.Minute; r.Next < 6*time.Minute; {
		now := r.Next
		n.Tick(now, now)
		for _, e := range n.Ready(now, &r, nil) {
			if e.Kind == node.Message {
				t.Error("an old message is handled")
			}
		}
		for _, p := range r.Packets {
			if len(p.Pieces) > 0 {
				t.Fatalf("%s gets an old message", p.To.Name)
			}
		}
	}
}

// Values may come before their member has answered. Those that have waited in one run of a node must not take the
// room in the next one.
func TestEachRunHasRoomForEarlyValues(t *testing.T) {
	n, w := amid(t, 1)
	b := claim(2)
	values, err := store.New(store.Config{Self: "node-2"})
	if err != nil {
		t.Fatal(err)
	}
	values.Begin("node-2", b.Stamp.Life)
	for range 40 {
		if err := values.Set(time.Now(), "key", make([]byte, 1<<19)); err != nil {
			t.Fatal(err)
		}
		n.Receive(0, address(1), packet(values.AppendNews(nil, "node-2", math.MaxInt, math.MaxInt)))
	}
	n.Close(0, false)
	n.Open(0, address(0), member.Life{Boot: 1}, w, rand.New(rand.NewPCG(1, 2)))
	n.Receive(0, address(1), packet(values.AppendNews(nil, "node-2", math.MaxInt, math.MaxInt)))
	answer := swim.Frame{Kind: swim.FrameAck}
	answer.From.Claim = b
	n.Frame(0, &swim.Dial{To: b.Addr}, &answer)
	n.Ready(0, new(swim.Ready), nil)
	if _, ok := n.Values.Get("node-2", "key"); !ok {
		t.Error("what came early in the second run is lost")
	}
}
