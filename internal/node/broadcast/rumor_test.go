package broadcast

import (
	"encoding/binary"
	"maps"
	"slices"
	"testing"
	"time"
)

// A member's rumors arrive with any numbers, twice or not at all. Each is delivered exactly once.
func FuzzRumors(f *testing.F) {
	f.Add([]byte{0, 3, 0, 1, 0, 2, 0, 1}, []byte("truncated"))
	f.Add([]byte{0xff, 0xff, 0x80, 0, 0, 0}, []byte("\x00\x00\x00\x00\x00\x00\x00\x01\x01cunlisted"))
	f.Fuzz(func(t *testing.T, numbers, raw []byte) {
		c := newCluster(t, 2)
		b, view, now := c.nodes[0], c.nodes[0].view, time.Duration(0)
		b.released = true
		want, got := map[string]int{}, map[string]int{}
		wait := func(d time.Duration) {
			now += d
			for _, m := range b.Ready(now, view).Messages {
				got[string(m.Text)]++
			}
		}
		for pair := range slices.Chunk(numbers[:min(len(numbers)&^1, 64)], 2) {
			count := uint64(pair[0])<<(countBits-8) | uint64(pair[1]) // near each other, or up to a whole cycle apart
			piece := binary.BigEndian.AppendUint64([]byte{rumorKind}, firstNumber(view.Get("n1"))|count)
			want[string(pair)] = 1
			b.Receive(now, view, "n1", append(append(piece, "\x02n1"...), pair...))
			wait(100 * time.Millisecond)
		}
		wait(gapTimeout)
		if !maps.Equal(got, want) {
			t.Errorf("delivered %#v, want %#v", got, want)
		}
		clear(got)
		for range 2 {
			b.Receive(now, view, "n1", append([]byte{rumorKind}, raw...))
		}
		wait(gapTimeout)
		if len(got) > 1 || slices.Max(append(slices.Collect(maps.Values(got)), 0)) > 1 {
			t.Errorf("one piece was delivered as %#v", got)
		}
	})
}
