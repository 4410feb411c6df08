package requests

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

const (
	// maxWaiting is how many requests may wait for a topic, and how many broadcasts may do so whatever other topics hold.
	maxWaiting = 1000
	// maxBacklog is how many bytes of broadcasts may wait for a topic.
	maxBacklog = 32 << 20
	// maxBacklogs is the same for all topics together.
	maxBacklogs = 4 * maxBacklog

	overhead = 100 // bytes that a broadcast counts besides its size
)

// The reasons why a message is not queued.
var (
	errNoReader = errors.New("the topic has no reader")
	errFull     = errors.New("the queue is full")
	errClosing  = errors.New("the inbox takes no more requests")
)

// An inbox has a queue of messages for each topic that has a reader. It is safe for concurrent use.
//
// Broadcasts come in lumps: after a partition, repair brings all that the members retain at once. So their queue is limited by bytes,
// and holds twice as much as that. Handlers cannot pull from the retained log instead: it is ordered by sender, so each topic would need
// a cursor in every sequence. Requests are limited by number, and none waits behind more than maxWaiting broadcasts.
type inbox[T comparable] struct {
	mu          sync.Mutex // guards what follows, and the queues
	queues      map[string]*queue[T]
	backlogs    int // bytes of broadcasts
	requestRoom int // bytes that further requests may take
	isClosing   bool
}

type queue[T any] struct {
	broadcasts, requests []entry[T]
	backlog              int           // bytes of broadcasts
	taken                uint64        // broadcasts so far
	wake                 chan struct{} // of the current reader; capacity 1, closed when there is another, or none
	margins              margins
}

type entry[T any] struct {
	message T
	bytes   int
	turn    uint64 // a request is next when so many broadcasts have been taken
	request timing
}

// newInbox returns an inbox whose waiting requests may take maxRequestBytes together.
func newInbox[T comparable](maxRequestBytes int) *inbox[T] {
	return &inbox[T]{queues: map[string]*queue[T]{}, requestRoom: maxRequestBytes}
}

// hasReaders reports whether any topic has a reader.
func (in *inbox[T]) hasReaders() bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	return len(in.queues) > 0
}

// addBroadcast queues a broadcast of size bytes. A queue grows only while it is smaller than what is left of maxBacklogs, so stalled
// topics always leave some to the others. The error is errNoReader or errFull.
func (in *inbox[T]) addBroadcast(topic string, message T, size int) error {
	in.mu.Lock()
	defer in.mu.Unlock()
	q, size := in.queues[topic], size+overhead
	if q == nil {
		return errNoReader
	}
	if len(q.broadcasts) >= maxWaiting && q.backlog+size > min(maxBacklog, maxBacklogs-in.backlogs) {
		return errFull
	}
	q.broadcasts = append(q.broadcasts, entry[T]{message: message, bytes: size})
	q.backlog, in.backlogs = q.backlog+size, in.backlogs+size
	q.wakeLocked()
	return nil
}

// addRequest queues a request of size bytes. The error is errNoReader, errClosing or errFull.
func (in *inbox[T]) addRequest(topic string, message T, size int, r timing) error {
	in.mu.Lock()
	defer in.mu.Unlock()
	q := in.queues[topic]
	if q == nil {
		return errNoReader
	}
	if in.isClosing {
		return errClosing
	}
	if len(q.requests) >= maxWaiting || size > in.requestRoom {
		return errFull
	}
	q.requests = append(q.requests, entry[T]{message, size, q.taken + uint64(min(len(q.broadcasts), maxWaiting)), r})
	in.requestRoom -= size
	q.wakeLocked()
	return nil
}

// withdraw removes a request, and reports whether it was still waiting.
func (in *inbox[T]) withdraw(topic string, message T) bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	q := in.queues[topic]
	if q == nil {
		return false
	}
	i := slices.IndexFunc(q.requests, func(e entry[T]) bool { return e.message == message })
	if i < 0 {
		return false
	}
	in.takeRequestLocked(q, i)
	return true
}

// observe notes that the reader of a topic, which runs up to concurrency requests at a time, has finished one.
func (in *inbox[T]) observe(topic string, r timing, began time.Time, concurrency int) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if q := in.queues[topic]; q != nil {
		q.margins.observe(r, began, time.Now(), concurrency)
	}
}

// stopRequests removes and returns the waiting requests of all topics. Later ones get errClosing.
func (in *inbox[T]) stopRequests() (requests []T) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.isClosing = true
	for _, q := range in.queues {
		requests = append(requests, in.takeRequestsLocked(q)...)
	}
	return requests
}

// read returns the reader of a topic: a function that waits for the next message, and that any number of goroutines may share. Its ok is
// false once ctx has ended, or a later call of read has taken over the topic with its queued messages.
//
// Calling remove also ends the reader. It leaves the topic without one, and returns the requests that were waiting; broadcasts are dropped.
// It does nothing if the reader has already been removed or replaced.
func (in *inbox[T]) read(ctx context.Context, topic string) (next func() (message T, ok bool), remove func() (requests []T)) {
	in.mu.Lock()
	defer in.mu.Unlock()
	q, wake := in.queues[topic], make(chan struct{}, 1)
	if q == nil {
		q = new(queue[T])
	} else {
		close(q.wake)
	}
	in.queues[topic], q.wake = q, wake
	next = func() (message T, ok bool) {
		for isCurrent := true; isCurrent && ctx.Err() == nil; {
			if message, ok = in.take(q, wake); ok {
				break
			}
			select {
			case _, isCurrent = <-wake:
			case <-ctx.Done():
			}
		}
		return message, ok
	}
	return next, func() []T { return in.remove(topic, q, wake) }
}

// remove deletes a queue and returns its requests, if wake belongs to its current reader.
func (in *inbox[T]) remove(topic string, q *queue[T], wake chan struct{}) (requests []T) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if q.wake != wake {
		return nil
	}
	requests = in.takeRequestsLocked(q)
	in.backlogs -= q.backlog
	delete(in.queues, topic)
	close(wake)
	*q = queue[T]{}
	return requests
}

// take removes the next message of a queue, if there is one and wake belongs to its current reader.
func (in *inbox[T]) take(q *queue[T], wake chan struct{}) (message T, ok bool) {
	in.mu.Lock()
	defer in.mu.Unlock()
	switch {
	case q.wake != wake || len(q.requests)+len(q.broadcasts) == 0:
		return message, false
	case len(q.requests) > 0 && q.requests[0].turn <= q.taken:
		next := triage(&q.margins, time.Now(), q.requests, func(e entry[T]) timing { return e.request })
		message = in.takeRequestLocked(q, next)
	default:
		message = in.takeBroadcastLocked(q)
	}
	q.wakeLocked()
	return message, true
}

func (in *inbox[T]) takeBroadcastLocked(q *queue[T]) T {
	e := q.broadcasts[0]
	q.broadcasts = removeAt(q.broadcasts, 0)
	q.taken++
	q.backlog -= e.bytes
	in.backlogs -= e.bytes
	return e.message
}

func (in *inbox[T]) takeRequestLocked(q *queue[T], i int) T {
	e := q.requests[i]
	q.requests = removeAt(q.requests, i)
	in.requestRoom += e.bytes
	return e.message
}

func (in *inbox[T]) takeRequestsLocked(q *queue[T]) (requests []T) {
	for len(q.requests) > 0 {
		requests = append(requests, in.takeRequestLocked(q, 0))
	}
	return requests
}

// wakeLocked wakes one goroutine of the reader if a message is waiting. That one wakes the next.
func (q *queue[T]) wakeLocked() {
	if len(q.requests)+len(q.broadcasts) > 0 && len(q.wake) == 0 {
		q.wake <- struct{}{}
	}
}
