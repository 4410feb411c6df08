package gossip

import (
	"fmt"
	"strings"
	"testing"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// Five broadcasts are queued, and a packet holds two. SWIM's order gives each member of a round different ones, so no broadcast reaches all
// successors in the graph. With Together, all three get the same.
func TestTogetherGivesABroadcastToAllMembersOfARound(t *testing.T) {
	for together, want := range map[bool]string{false: "[e d] [c b] [a b]", true: "[a b] [a b] [a b]"} {
		t.Run(fmt.Sprint("together=", together), func(t *testing.T) {
			q := queueOfFive(together)
			testkit.Expect(t, fmt.Sprint("the packets with Together ", together), fmt.Sprint(take(q, 9, 2), take(q, 9, 2), take(q, 9, 2)), want)
		})
	}
}

// With Together, all packets of a round have the same items, oldest first. In a small group, a round has fewer packets.
func TestAllPacketsOfARoundCarryTheSameItems(t *testing.T) {
	for members, want := range map[int]string{2: "ab cd ea", 3: "ab ab cd cd ea", 9: "ab ab ab cd cd cd ea"} {
		t.Run(fmt.Sprint("members=", members), func(t *testing.T) {
			q := queueOfFive(true)
			var packets []string
			for range strings.Fields(want) {
				packets = append(packets, strings.Join(take(q, members, 2), ""))
			}
			if got := strings.Join(packets, " "); got != want {
				t.Errorf("among %d members: got %s, want %s", members, got, want)
			}
		})
	}
}

func queueOfFive(together bool) *Queue[string] {
	q := NewQueue[string](4, 3)
	q.Together = together
	for _, item := range "abcde" {
		q.Add(string(item), false)
	}
	return q
}
