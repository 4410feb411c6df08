package node_test

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/nekton-go/nekton/store"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
)

func packet(piece []byte) *swim.Packet {
	return &swim.Packet{From: "node-1", For: swim.InstanceHash("a", member.Life{Boot: 1}), Pieces: [][]byte{piece}}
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
