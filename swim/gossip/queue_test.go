package gossip

import (
	"fmt"
	"slices"
	"testing"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// SWIM §4.1: the least-sent item goes first, and each item is sent λ log n times.
func TestLeastSentGoesFirstUpToTheRetransmitLimit(t *testing.T) {
	q := NewQueue(4, 3)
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

func TestARemovedItemIsNotSent(t *testing.T) {
	for name, test := range map[string]struct {
		remove func(*Queue)
		want   []string
	}{
		"Drop":      {func(q *Queue) { q.Drop("a") }, []string{"c", "b"}},
		"Add again": {func(q *Queue) { q.Add("a", false) }, []string{"c", "a", "b"}},
	} {
		t.Run(name, func(t *testing.T) {
			q := NewQueue(4, 3)
			q.Add("a", false)
			q.Add("b", false)
			test.remove(q)
			q.Add("c", false)
			testkit.Expect(t, "the length after "+name, q.Len(), len(test.want))
			testkit.Expect(t, "the packet after "+name, fmt.Sprint(take(q, 9, 9)), fmt.Sprint(test.want))
		})
	}
}
