package gossip

import (
	"strings"
	"testing"
)

// With Together, all packets of a round have the same items, oldest first. In a small group, a round has fewer packets.
func TestAllPacketsOfARoundCarryTheSameItems(t *testing.T) {
	for members, want := range map[int]string{2: "ab cd ea", 3: "ab ab cd cd ea", 9: "ab ab ab cd cd cd ea"} {
		q := NewQueue[string](4, 3)
		q.Together = true
		for _, item := range "abcde" {
			q.Add(string(item), false)
		}
		var packets []string
		for range strings.Fields(want) {
			packets = append(packets, strings.Join(take(q, members, 2), ""))
		}
		if got := strings.Join(packets, " "); got != want {
			t.Errorf("among %d members: got %s, want %s", members, got, want)
		}
	}
}
