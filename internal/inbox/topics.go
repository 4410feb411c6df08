package inbox

import (
	"context"
	"errors"
	"sync"
)

// The reasons why a message is not queued.
var (
	ErrNoReader = errors.New("the topic has no reader")
	ErrFull     = errors.New("the queue is full")
)

// Topics has a queue for each topic that has a reader. It is safe for concurrent use.
type Topics[T any] struct {
	maxRequestBytes int

	mu           sync.Mutex // guards what follows, and the queues
	readers      map[string]*Reader[T]
	requestBytes int
	budget       Budget
}

// A Reader takes the messages of one topic. Any number of goroutines may share it.
type Reader[T any] struct {
	topics *Topics[T]
	queue  *Queue[counted[T]] // nil once the topic has another reader
	wake   chan struct{}      // capacity 1; closed when queue becomes nil
}

type counted[T any] struct {
	message      T
	requestBytes int
}

// NewTopics returns Topics whose waiting requests may take maxRequestBytes together.
func NewTopics[T any](maxRequestBytes int) *Topics[T] {
	return &Topics[T]{maxRequestBytes: maxRequestBytes, readers: map[string]*Reader[T]{}}
}

// Read returns a new reader for a topic. It ends the previous one, and takes over its queued messages.
func (t *Topics[T]) Read(topic string) *Reader[T] {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := &Reader[T]{t, New[counted[T]](&t.budget), make(chan struct{}, 1)}
	if old := t.readers[topic]; old != nil {
		r.queue, old.queue = old.queue, nil
		close(old.wake)
	}
	t.readers[topic] = r
	return r
}

// AddBroadcast queues a broadcast of size bytes. The error is ErrNoReader or ErrFull.
func (t *Topics[T]) AddBroadcast(topic string, message T, size int) error {
	return t.add(topic, 0, func(q *Queue[counted[T]]) bool { return q.AddBroadcast(counted[T]{message, 0}, size) })
}

// AddRequest queues a request of size bytes. The error is ErrNoReader or ErrFull.
func (t *Topics[T]) AddRequest(topic string, message T, size int) error {
	return t.add(topic, size, func(q *Queue[counted[T]]) bool { return q.AddRequest(counted[T]{message, size}) })
}

func (t *Topics[T]) add(topic string, requestBytes int, addTo func(*Queue[counted[T]]) bool) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.readers[topic]
	if r == nil {
		return ErrNoReader
	}
	if t.requestBytes+requestBytes > t.maxRequestBytes || !addTo(r.queue) {
		return ErrFull
	}
	t.requestBytes += requestBytes
	r.wakeLocked()
	return nil
}

// Next waits for the next message. ok is false if ctx has ended, or the topic has another reader.
func (r *Reader[T]) Next(ctx context.Context) (message T, ok bool) {
	for isCurrent := true; isCurrent && ctx.Err() == nil; {
		if message, ok = r.take(); ok {
			break
		}
		select {
		case _, isCurrent = <-r.wake:
		case <-ctx.Done():
		}
	}
	return message, ok
}

func (r *Reader[T]) take() (message T, ok bool) {
	r.topics.mu.Lock()
	defer r.topics.mu.Unlock()
	if r.queue == nil {
		return message, false
	}
	c, ok := r.queue.Take()
	r.topics.requestBytes -= c.requestBytes
	r.wakeLocked()
	return c.message, ok
}

// wakeLocked wakes one goroutine in Next if a message is waiting. That one wakes the next.
func (r *Reader[T]) wakeLocked() {
	if r.queue.Len() > 0 && len(r.wake) == 0 {
		r.wake <- struct{}{}
	}
}
