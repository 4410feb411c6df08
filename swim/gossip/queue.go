package gossip

import (
	"maps"
	"math"
	"slices"
)

// A Queue holds what is news, each item once, however often it changes.
type Queue[T comparable] struct {
	// Together is for news that nothing repairs. A round of gossip then takes the same news to all its members, so
	// that none misses a piece when there is more than fits a packet. Among equals, the oldest goes first.
	Together bool

	mult  int // λ
	nodes int // how many members a round of gossip goes to
	news  map[T]*news[T]
	ranks [][]*news[T] // what was sent least comes first; each list from old to new
}

type news[T comparable] struct {
	item   T
	sent   int
	rank   int  // the list that it is in: how often it was sent, or how many rounds it has filled
	heard  int  // copies that others have sent us
	urgent bool // sent its full count, whatever is heard
}

// NewQueue makes a queue. A round of gossip goes to as many members as nodes says, and mult is λ.
func NewQueue[T comparable](mult, nodes int) *Queue[T] {
	return &Queue[T]{mult: mult, nodes: nodes, news: map[T]*news[T]{}}
}

// Len is how much there is to tell.
func (q *Queue[T]) Len() int { return len(q.news) }

// Has reports whether something is news.
func (q *Queue[T]) Has(item T) bool { return q.news[item] != nil }

// Add queues news, or begins it anew. Urgent news is what all members have to hear in time.
func (q *Queue[T]) Add(item T, urgent bool) {
	q.Drop(item)
	q.news[item] = &news[T]{item: item, urgent: urgent}
	q.rankNews(q.news[item])
}

// rankNews puts news into the list of its rank.
func (q *Queue[T]) rankNews(e *news[T]) {
	if e.rank >= len(q.ranks) {
		q.ranks = append(q.ranks, nil)
	}
	q.ranks[e.rank] = append(q.ranks[e.rank], e)
}

// Drop forgets news.
func (q *Queue[T]) Drop(item T) {
	if e := q.news[item]; e != nil {
		list := &q.ranks[e.rank]
		i := slices.Index(*list, e)
		*list = slices.Delete(*list, i, i+1)
		delete(q.news, item)
	}
}

// DropFunc forgets all news for which old is true.
func (q *Queue[T]) DropFunc(old func(T) bool) {
	maps.DeleteFunc(q.news, func(item T, _ *news[T]) bool { return old(item) })
	for i, list := range q.ranks {
		q.ranks[i] = slices.DeleteFunc(list, func(e *news[T]) bool { return !q.Has(e.item) })
	}
}

// Clear forgets all news, and the memory that it took.
func (q *Queue[T]) Clear() { q.news, q.ranks = map[T]*news[T]{}, nil }

// Heard counts a copy of our news that another member has sent us.
func (q *Queue[T]) Heard(item T) {
	if e := q.news[item]; e != nil {
		e.heard++
	}
}

// maxMisses is the number of pieces that did not fit after which Take stops.
const maxMisses = 8

// Copies is how often each of n members sends a piece of news: λ ⌈log10(n + 1)⌉ times (SWIM §4.1), and in
// two rounds at least, so that nobody in a small group misses it.
func (q *Queue[T]) Copies(n int) int {
	return max(q.mult*int(math.Ceil(math.Log10(float64(n+1)))), 2*q.nodes)
}

// Take chooses news for one packet, and counts it as sent among n members. It offers the pieces
// one by one, those that were sent least first, and among equals the newest. fits says whether
// there was room for one.
func (q *Queue[T]) Take(n int, fits func(T) bool) {
	if len(q.news) == 0 {
		return
	}
	taken := make([]*news[T], 0, 32) // on the stack, for a usual packet
	misses := 0
	for times, list := range q.ranks {
		for tried := 0; tried < len(list) && misses < maxMisses; {
			i := tried
			if !q.Together {
				i = len(list) - 1 - tried
			}
			if !fits(list[i].item) {
				misses++
				tried++
				continue
			}
			taken = append(taken, list[i])
			list = slices.Delete(list, i, i+1)
		}
		q.ranks[times] = list
	}
	limit, round := q.Copies(n), 1
	if q.Together {
		round = max(1, min(q.nodes, n-1))
	}
	again := taken[:0] // for the next packet of this round
	for _, e := range taken {
		e.sent++
		told := e.sent
		if !e.urgent && e.sent >= q.nodes {
			told += e.heard // members that have told us need not hear it from us
		}
		switch {
		case told >= limit:
			delete(q.news, e.item)
		case e.sent%round != 0:
			again = append(again, e)
		default:
			e.rank++
			q.rankNews(e)
		}
	}
	for _, e := range slices.Backward(again) {
		q.ranks[e.rank] = slices.Insert(q.ranks[e.rank], 0, e)
	}
	if len(q.news) == 0 {
		q.Clear()
	}
}
