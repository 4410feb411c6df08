// Package slots limits the requests that a node has outstanding, so that a dead or slow member cannot take the capacity of the others.
package slots

import (
	"context"
	"slices"
	"sync"
)

// A Limiter hands out one slot for each outstanding request.
//
// Requests for one topic at one member form a lane, and start in order. A lane may grow while it holds less than half of the shared
// slots that are still free, which gives a single lane a third of them. The first request of a lane is not bound by the shared slots,
// so a healthy member is served even when stalled lanes hold all of them.
type Limiter struct {
	shared, limit int

	mu      sync.Mutex // guards what follows
	total   int
	held    map[Lane]int
	waiting map[Lane][]chan struct{} // closed when the request has its slot
}

// A Lane is the destination of a request.
type Lane struct{ Member, Topic string }

// New returns a Limiter with limit slots, of which shared are available to requests that are not the first of their lane.
func New(shared, limit int) *Limiter {
	return &Limiter{shared: shared, limit: limit, held: map[Lane]int{}, waiting: map[Lane][]chan struct{}{}}
}

// Acquire waits for a slot, and reports false if ctx ends first.
func (f *Limiter) Acquire(ctx context.Context, l Lane) bool {
	granted := make(chan struct{})
	f.mu.Lock()
	f.waiting[l] = append(f.waiting[l], granted)
	f.grantLocked(l)
	f.mu.Unlock()
	select {
	case <-granted:
		return true
	case <-ctx.Done():
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	i := slices.Index(f.waiting[l], granted)
	if i < 0 {
		return true // it was granted meanwhile
	}
	f.waiting[l] = slices.Delete(f.waiting[l], i, i+1)
	f.grantLocked(l)
	return false
}

// Release frees a slot.
func (f *Limiter) Release(l Lane) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.total--
	f.held[l]--
	if f.held[l] == 0 {
		delete(f.held, l)
	}
	for other := range f.waiting {
		f.grantLocked(other)
	}
}

// grantLocked starts the waiting requests of a lane that have room.
func (f *Limiter) grantLocked(l Lane) {
	queue := f.waiting[l]
	for len(queue) > 0 && f.hasRoomLocked(l) {
		close(queue[0])
		queue = queue[1:]
		f.total++
		f.held[l]++
	}
	if len(queue) == 0 {
		delete(f.waiting, l)
	} else {
		f.waiting[l] = queue
	}
}

func (f *Limiter) hasRoomLocked(l Lane) bool {
	if f.held[l] == 0 {
		return f.total < f.limit
	}
	return 2*f.held[l] < f.shared-f.total
}
