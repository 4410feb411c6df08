package nekton

import (
	"context"
	"slices"
	"strings"
	"sync"
)

// internalPrefix begins the topics of nekton's own packages, such as lease. They have capacity of their own at the sender and at the
// receiver, so application traffic cannot starve them.
const internalPrefix = "nekton/"

// A trafficClass indexes the limits that application topics and internal topics have separately.
type trafficClass int

const (
	applicationTraffic trafficClass = iota
	internalTraffic
	trafficClasses
)

func classOf(topic string) trafficClass {
	if strings.HasPrefix(topic, internalPrefix) {
		return internalTraffic
	}
	return applicationTraffic
}

// Limits on requests in flight. Each occupies a TCP connection. For released peers, those come from the transport's 1,024 outbound slots,
// of which the protocol needs some.
const (
	applicationShared, applicationLimit = 384, 640
	internalShared, internalLimit       = 96, 224
)

// An inflight limits the requests that a node has outstanding, so that a dead or slow member cannot take the capacity of the others.
//
// Requests for one topic at one member form a lane, and start in order. A lane may grow while it holds less than half of the shared
// slots that are still free, which gives a single lane a third of them. The first request of a lane is not bound by the shared slots,
// so a healthy member is served even when stalled lanes hold all of them.
type inflight struct {
	shared, limit int

	mu      sync.Mutex // guards what follows
	total   int
	held    map[lane]int
	waiting map[lane][]chan struct{} // closed when the request has its slot
}

type lane struct{ member, topic string }

func newInflight(shared, limit int) *inflight {
	return &inflight{shared: shared, limit: limit, held: map[lane]int{}, waiting: map[lane][]chan struct{}{}}
}

// acquire waits for a slot, and reports false if ctx ends first.
func (f *inflight) acquire(ctx context.Context, l lane) bool {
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

// release frees a slot.
func (f *inflight) release(l lane) {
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
func (f *inflight) grantLocked(l lane) {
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

func (f *inflight) hasRoomLocked(l lane) bool {
	if f.held[l] == 0 {
		return f.total < f.limit
	}
	return 2*f.held[l] < f.shared-f.total
}
