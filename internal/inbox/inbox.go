// Package inbox queues the broadcasts and requests of one topic until its handler takes them.
//
// Broadcasts come in lumps: after a partition, repair brings all that the members retain at once. So their queue is limited by bytes,
// and holds twice as much as that. Requests are limited by number, and none waits behind more than MaxWaiting broadcasts.
package inbox

const (
	// MaxWaiting is how many requests may wait in a queue, and how many broadcasts may do so whatever other queues hold.
	MaxWaiting = 1000
	// MaxBacklog is how many bytes of broadcasts may wait in a queue.
	MaxBacklog = 32 << 20
	// MaxBacklogs is the same for all queues of a Budget together.
	MaxBacklogs = 4 * MaxBacklog

	overhead = 100 // bytes that a broadcast counts besides its size
)

// A Budget is the memory that the broadcasts of several queues share. The zero value is unused.
type Budget struct{ used int }

// A Queue holds messages of type T in order of arrival. Neither it nor its Budget is safe for concurrent use.
type Queue[T any] struct {
	budget     *Budget
	bytes      int    // of its broadcasts
	taken      uint64 // broadcasts so far
	broadcasts []broadcast[T]
	requests   []request[T]
}

type broadcast[T any] struct {
	message T
	bytes   int
}

type request[T any] struct {
	message T
	turn    uint64 // it is next when so many broadcasts have been taken
}

// New returns an empty queue.
func New[T any](budget *Budget) *Queue[T] { return &Queue[T]{budget: budget} }

// AddBroadcast queues a broadcast of size bytes, and reports whether there was room. A queue grows only while it is smaller than what
// is left of the budget, so stalled topics always leave some to the others.
func (q *Queue[T]) AddBroadcast(message T, size int) (ok bool) {
	size += overhead
	if len(q.broadcasts) >= MaxWaiting && q.bytes+size > min(MaxBacklog, MaxBacklogs-q.budget.used) {
		return false
	}
	q.broadcasts = append(q.broadcasts, broadcast[T]{message, size})
	q.bytes, q.budget.used = q.bytes+size, q.budget.used+size
	return true
}

// AddRequest queues a request, and reports whether there was room.
func (q *Queue[T]) AddRequest(message T) (ok bool) {
	if len(q.requests) >= MaxWaiting {
		return false
	}
	q.requests = append(q.requests, request[T]{message, q.taken + uint64(min(len(q.broadcasts), MaxWaiting))})
	return true
}

// Take removes and returns the next message. ok is false if there is none.
func (q *Queue[T]) Take() (message T, ok bool) {
	switch {
	case len(q.requests) > 0 && q.requests[0].turn <= q.taken:
		return takeFirst(&q.requests).message, true
	case len(q.broadcasts) > 0:
		b := takeFirst(&q.broadcasts)
		q.taken, q.bytes, q.budget.used = q.taken+1, q.bytes-b.bytes, q.budget.used-b.bytes
		return b.message, true
	}
	return message, false
}

// Len returns how many messages are waiting.
func (q *Queue[T]) Len() int { return len(q.broadcasts) + len(q.requests) }

// takeFirst removes the first element of a list, and frees the memory of a list that becomes empty.
func takeFirst[E any](list *[]E) E {
	var zero E
	first := (*list)[0]
	(*list)[0], *list = zero, (*list)[1:]
	if len(*list) == 0 {
		*list = nil
	}
	return first
}
