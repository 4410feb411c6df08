package lease

import (
	"context"
	"errors"
	"sync"

	"github.com/nekton-go/nekton"
)

// queues has a queue for each lease that calls on this node are waiting for. It is safe for concurrent use.
type queues struct {
	mu      sync.Mutex // guards byLease, and calls and wake in each queue
	byLease map[string]*queue
}

// A queue lets one call at a time compete for a lease, so that a node's calls do not collide with each other, and cost the voters no more
// than one does.
type queue struct {
	calls int
	turn  semaphore          // capacity 1; held by the call whose turn it is
	wake  context.CancelFunc // wakes the call that has made the latest attempt
}

// A waiter is one call in a queue.
type waiter struct {
	queue   *queue
	hasTurn bool
}

// join adds a call to the queue of a lease.
func (qs *queues) join(lease string) (w *waiter, leave func()) {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	q := qs.byLease[lease]
	if q == nil {
		q = &queue{turn: make(semaphore, 1), wake: func() {}}
		qs.byLease[lease] = q
	}
	q.calls++
	w = &waiter{queue: q}
	return w, func() {
		w.passTurn()
		qs.mu.Lock()
		defer qs.mu.Unlock()
		q.calls--
		if q.calls == 0 {
			delete(qs.byLease, lease)
		}
	}
}

// handleWake answers a wake-up: see release.go.
func (qs *queues) handleWake(m nekton.Message) ([]byte, error) {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	q := qs.byLease[string(m.Body)]
	if q == nil || len(q.turn) == 0 {
		return nil, errors.New("no candidate is waiting for the lease")
	}
	q.wake()
	return nil, nil
}

// awaitTurn returns errQueued if ctx ends before it is the waiter's turn.
func (w *waiter) awaitTurn(ctx context.Context) error {
	if w.hasTurn {
		return nil
	}
	err := w.queue.turn.acquire(ctx)
	w.hasTurn = err == nil
	return err
}

func (w *waiter) passTurn() {
	if w.hasTurn {
		w.hasTurn = false
		w.queue.turn.release()
	}
}

// expectWake returns a context that the next wake-up ends. A waiter calls it in its turn, before each attempt.
func (qs *queues) expectWake(w *waiter) context.Context {
	woken, wake := context.WithCancel(context.Background())
	qs.mu.Lock()
	defer qs.mu.Unlock()
	w.queue.wake = wake
	return woken
}
