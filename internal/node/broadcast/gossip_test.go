package broadcast

import (
	"encoding/binary"
	"maps"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
)

func claimOf(name string) member.Claim {
	return member.Claim{Name: name, Addr: netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, name[0]}), 7946), State: member.Alive,
		Stamp: member.Stamp{Life: member.Life{Boot: 1}, Incarnation: 1}}
}

// A member's rumors arrive with any numbers, twice or not at all. Each is delivered exactly once.
func FuzzRumors(f *testing.F) {
	f.Add([]byte{0, 3, 0, 1, 0, 2, 0, 1}, []byte("truncated"))
	f.Add([]byte{0xff, 0xff, 0x80, 0, 0, 0}, []byte("\x00\x00\x00\x00\x00\x00\x00\x01\x01cunlisted"))
	f.Fuzz(func(t *testing.T, numbers, raw []byte) {
		table := member.New(member.Config{MaxMembers: 10}, claimOf("a"))
		table.Apply(0, claimOf("b"), member.Own)
		b, view, now := New(swim.Config{Self: claimOf("a"), GossipNodes: 3, RetransmitMult: 4}, 1300), table.View(), time.Duration(0)
		want, got := map[string]int{}, map[string]int{}
		note := func(out Outcome) {
			for _, m := range out.Messages {
				got[string(m.Text)]++
			}
		}
		wait := func(d time.Duration) {
			now += d
			out, _ := b.Deliver(now, view)
			note(out)
		}
		for pair := range slices.Chunk(numbers[:min(len(numbers)&^1, 64)], 2) {
			count := uint64(pair[0])<<(countBits-8) | uint64(pair[1]) // near each other, or up to a whole cycle apart
			piece := binary.BigEndian.AppendUint64([]byte{rumorKind}, firstNumber(view.Get("b"))|count)
			want[string(pair)] = 1
			note(b.Receive(now, view, append(append(piece, 1, 'b'), pair...)))
			wait(100 * time.Millisecond)
		}
		wait(gapTimeout)
		if !maps.Equal(got, want) {
			t.Errorf("delivered %#v, want %#v", got, want)
		}
		clear(got)
		for range 2 {
			note(b.Receive(now, view, append([]byte{rumorKind}, raw...)))
		}
		wait(gapTimeout)
		if len(got) > 1 || slices.Max(append(slices.Collect(maps.Values(got)), 0)) > 1 {
			t.Errorf("one piece was delivered as %#v", got)
		}
	})
}
