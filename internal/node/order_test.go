//go:build go1.25

package node_test

import (
	"encoding/binary"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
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
	if want := []string{"1 1", "2 1", "2 7"}; !slices.Equal(got, want) {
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
			n.Broadcast(make([]byte, 1000))
		}
		to := map[string][]string{}
		var r swim.Ready
		for now := time.Duration(0); now < time.Second; now = r.Next {
			n.Tick(now, now)
			n.Ready(now, &r, nil)
			for _, p := range r.Packets {
				for _, piece := range p.Pieces {
					to[string(piece)] = append(to[string(piece)], p.To.Name)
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
