package requests

import (
	"context"
	"slices"
	"sync"
	"time"
)

// Limits on requests in flight. Each occupies a TCP connection. For peers that keep none open, those come from the transport's 1,024
// outbound slots, of which the protocol needs some.
const (
	// The first limit of each pair is for one member and topic, and the second for all together.
	applicationLane, applicationLimit = 128, 640
	internalLane, internalLimit       = 32, 224

	// A lane that is alone gets a third of the shared slots: see Limiter.
	applicationShared = 3 * applicationLane
	internalShared    = 3 * internalLane
)

// NewLimiters returns the limiters for the requests that one node sends.
func NewLimiters() Split[*Limiter] {
	return Split[*Limiter]{newLimiter(applicationShared, applicationLimit), newLimiter(internalShared, internalLimit)}
}

// A Limiter hands out one slot for each outstanding request, so that a dead or slow member cannot take the capacity of the others. With a
// fixed number for each member, a handful of dead members would exhaust the total.
//
// Requests for one topic at one member form a lane, and start in the order of triage. A lane may grow while it holds less than
// half of the shared slots that are still free, which gives a single lane a third of them. The first request of a lane is not bound by
// the shared slots, so a healthy member is served even when stalled lanes hold all of them.
type Limiter struct {
	shared, limit int

	mu      sync.Mutex // guards what follows
	total   int
	held    map[Lane]usage
	waiting map[Lane][]waiter
}

// A usage describes a lane that holds slots.
type usage struct {
	slots   int
	margins margins
}

type waiter struct {
	granted chan struct{} // closed when the request has its slot
	request timing
}

// A Lane is the destination of a request.
type Lane struct{ Member, Topic string }

// newLimiter returns a Limiter with limit slots, of which shared are available to requests that are not the first of their lane.
func newLimiter(shared, limit int) *Limiter {
	return &Limiter{shared: shared, limit: limit, held: map[Lane]usage{}, waiting: map[Lane][]waiter{}}
}

// A Slot is held by one request.
type Slot struct {
	lane     Lane
	request  timing
	acquired time.Time
}

// Waited returns how long the request has waited for the slot.
func (s Slot) Waited() time.Duration { return s.acquired.Sub(s.request.arrived) }

// Acquire waits for a slot, and reports false if ctx ends first.
func (f *Limiter) Acquire(ctx context.Context, l Lane) (Slot, bool) {
	deadline, _ := ctx.Deadline()
	request := timing{arrived: time.Now(), due: deadline}
	ok := f.await(ctx, l, request)
	return Slot{l, request, time.Now()}, ok
}

func (f *Limiter) await(ctx context.Context, l Lane, request timing) bool {
	granted := make(chan struct{})
	f.mu.Lock()
	f.waiting[l] = append(f.waiting[l], waiter{granted, request})
	f.grantLocked(l)
	f.mu.Unlock()
	select {
	case <-granted:
		return true
	case <-ctx.Done():
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	i := slices.IndexFunc(f.waiting[l], func(w waiter) bool { return w.granted == granted })
	if i < 0 {
		return true // it was granted meanwhile
	}
	f.waiting[l] = removeAt(f.waiting[l], i)
	f.grantLocked(l)
	return false
}

// Release frees a slot.
func (f *Limiter) Release(s Slot) {
	l := s.lane
	f.mu.Lock()
	defer f.mu.Unlock()
	f.total--
	u := f.held[l]
	u.margins.observe(s.request, s.acquired, time.Now(), u.slots)
	u.slots--
	f.held[l] = u
	for other := range f.waiting {
		f.grantLocked(other)
	}
	if f.held[l].slots == 0 {
		delete(f.held, l)
	}
}

// grantLocked starts the waiting requests of a lane that have room.
func (f *Limiter) grantLocked(l Lane) {
	queue := f.waiting[l]
	for len(queue) > 0 && f.hasRoomLocked(l) {
		u := f.held[l]
		next := triage(&u.margins, time.Now(), queue, func(w waiter) timing { return w.request })
		close(queue[next].granted)
		queue = removeAt(queue, next)
		f.total++
		u.slots++
		f.held[l] = u
	}
	if len(queue) == 0 {
		delete(f.waiting, l)
	} else {
		f.waiting[l] = queue
	}
}

func (f *Limiter) hasRoomLocked(l Lane) bool {
	if f.held[l].slots == 0 {
		return f.total < f.limit
	}
	return 2*f.held[l].slots < f.shared-f.total
}
