//go:build go1.25

package node_test

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/internal/node/broadcast"
	"github.com/nekton-go/nekton/internal/wirev2"
	"github.com/nekton-go/nekton/sim"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/repair"
)

// A message that is lost holds up later ones for a second, and only those of its sender. Messages of the first release have
// random numbers, and wait for nothing.
func TestALostMessageHoldsUpNobodyForLong(t *testing.T) {
	n, _ := amid(t, 2)
	var got []string
	hear := func(now time.Duration, sender int, number uint64) {
		name := fmt.Sprint("node-", sender)
		piece := append(binary.BigEndian.AppendUint64([]byte{1}, number), byte(len(name)))
		p := packet(append(append(piece, name...), fmt.Sprint(sender, " ", number&0xff)...))
		n.Receive(now, address(1), p)
	}
	wait := func(until time.Duration) {
		r := swim.Ready{}
		for r.Next = 0; r.Next <= until; {
			for _, e := range n.Ready(until, &r, nil) {
				if e.Kind == node.Message {
					got = append(got, string(e.Text))
				}
			}
			if r.Next <= until {
				break
			}
		}
	}
	first := func(sender int) uint64 {
		return member.Hash(fmt.Sprint("node-", sender), 0, 1, 20) &^ (1<<20 - 1)
	}
	const begin = 10 * time.Second
	hear(begin, 1, first(1)+1)
	hear(begin, 1, first(1)+3) // the second one is lost
	hear(begin, 1, first(1)+5)
	hear(begin, 2, first(2)+1)
	hear(begin, 2, 0x1234567890abcd07)
	hear(begin, 1, first(1)+4)
	wait(begin)
	if want := []string{"2 7", "1 1", "2 1"}; !slices.Equal(got, want) {
		t.Errorf("at once: %q, want %q", got, want)
	}
	got = nil
	wait(begin + time.Second)
	hear(begin+time.Second, 1, first(1)+2)
	wait(begin + time.Second)
	if want := []string{"1 3", "1 4", "1 5", "1 2"}; !slices.Equal(got, want) {
		t.Errorf("a second later: %q, want %q", got, want)
	}
}

// Each message of a burst goes along the graph first, and not only the one that begins it: random members would leave some out.
// A small cluster gets as many copies as one of ten, unless a round reaches all of it.
func TestHowABurstOfMessagesIsSent(t *testing.T) {
	for others, copies := range map[int]int{3: 8, 4: 16, 8: 16, 30: 16} {
		n, _ := amid(t, others)
		const burst = 4
		for range burst {
			n.Broadcast(0, make([]byte, 1000))
		}
		to := map[string][]string{}
		var r swim.Ready
		for now := time.Duration(0); now < time.Second; now = r.Next {
			n.Tick(now, now)
			n.Ready(now, &r, nil)
			for _, p := range r.Packets {
				for _, piece := range p.Pieces {
					if broadcast.IsRumor(piece) {
						to[string(piece)] = append(to[string(piece)], p.To.Name)
					}
				}
			}
		}
		first := map[string]bool{}
		for _, names := range to {
			if len(names) != copies {
				t.Fatalf("among %d others, a message is sent %d times, and not %d", others, len(names), copies)
			}
			for _, name := range names[:2] { // the third successor may be the node itself
				first[name] = true
			}
		}
		if len(to) != burst || len(first) != 2 {
			t.Errorf("among %d others, %d of %d messages are sent, and first to %v", others, len(to), burst, first)
		}
	}
}

// lateLife begins a minute after those of claim.
var lateLife = member.Life{Boot: 60_000 << 8}

// lateStarter returns a node that has started at time 0, and lists node-1, which is older.
func lateStarter(t *testing.T) *node.Node {
	n, err := node.New(node.Config{Name: "a", Protocol: node.Protocol(sim.LAN().GossipIntervals)})
	if err != nil {
		t.Fatal(err)
	}
	n.Open(0, address(0), lateLife, wirev2.New("c"), rand.New(rand.NewPCG(1, 2)))
	n.Frame(0, &swim.Dial{To: address(1)}, &swim.Frame{Kind: swim.FrameAck, From: repair.Row{Claim: claim(1)}})
	return n
}

// A receiver is a node, and the counts of the messages that it has delivered.
type receiver struct {
	*node.Node
	got []int
}

// hear delivers messages of one process at a time, and lets the node act on them.
func (r *receiver) hear(now time.Duration, sender string, boot uint64, counts ...int) {
	for _, count := range counts {
		piece := binary.BigEndian.AppendUint64([]byte{1}, member.Hash(sender, 0, boot, 20)&^(1<<20-1)|uint64(count))
		piece = fmt.Append(append(append(piece, byte(len(sender))), sender...), count)
		r.Receive(now, address(1), &swim.Packet{From: "node-1", For: swim.Mark("a", lateLife), Pieces: [][]byte{piece}})
	}
	for _, e := range r.Ready(now, new(swim.Ready), nil) {
		if count, err := strconv.Atoi(string(e.Text)); e.Kind == node.Message && err == nil {
			r.got = append(r.got, count)
		}
	}
}

func TestANodeThatHasJustJoinedHandlesBroadcastsInOrder(t *testing.T) {
	for _, c := range []struct {
		name, sender string
		boot         uint64
		arrive       [][]int // one list each 600 ms
		want         []int
	}{
		{"the sender is not listed yet", "node-9", 1, [][]int{{5}, {4, 3}, {6}}, []int{3, 4, 5, 6}},
		{"the sender has restarted", "node-1", 2, [][]int{{3, 2}, {1}}, []int{1, 2, 3}},
		{"a stray copy from an older member is skipped", "node-1", 1, [][]int{{5}, {6}, {}, {3, 7}}, []int{5, 6, 7}},
		{"a message is late, not lost, once the backlog is over", "node-1", 1,
			append(make([][]int, 40), []int{1, 3}, nil, nil, []int{2}), []int{1, 3, 2}},
		{"the sender has counted far", "node-1", 1, [][]int{{900_001, 900_000}, {900_002}}, []int{900_000, 900_001, 900_002}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := receiver{Node: lateStarter(t)}
			for i, counts := range append(c.arrive, nil, nil) {
				r.hear(time.Duration(i)*600*time.Millisecond, c.sender, c.boot, counts...)
			}
			if !slices.Equal(r.got, c.want) {
				t.Errorf("delivered %v, want %v", r.got, c.want)
			}
		})
	}
}
