package gossip

import (
	"slices"
	"testing"
)

func take(q *Queue[string], n, room int) (taken []string) {
	q.Take(n, func(item string) bool {
		if len(taken) == room {
			return false
		}
		taken = append(taken, item)
		return true
	})
	return taken
}

// SWIM §4.1: the least-sent item goes first, and each item is sent λ log n times.
func TestLeastSentGoesFirstUpToTheRetransmitLimit(t *testing.T) {
	q := NewQueue[string](4, 3)
	q.Add("old", true)
	q.Add("new", true)
	if got := take(q, 9, 1); !slices.Equal(got, []string{"new"}) {
		t.Errorf("first %v", got)
	}
	if got := take(q, 9, 1); !slices.Equal(got, []string{"old"}) {
		t.Errorf("then %v", got)
	}
	for range 9 {
		take(q, 99, 2)
	}
	if q.Len() != 0 {
		t.Errorf("after 4 × ⌈log10 100⌉ packets, %d items are left", q.Len())
	}
}
