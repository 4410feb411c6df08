package lease

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/spawn"
)

// maxInFlight is how many requests with renewals may be on their way to one voter. It equals the node's request slots for one peer, so a
// backlog stays in the outbox, where waiting does not yet count against a lease.
const maxInFlight = 32

// An outbox has the renewals that wait to be sent to one voter, so that a slow voter delays no other. It is safe for concurrent use.
//
// It has at most one renewal for each holder. A backlog therefore cannot grow without bound: it only stretches the time between renewals.
type outbox struct {
	*Leases
	voter     string
	batchesTo atomic.Uint64 // the Instance of the voter that has announced support for batches; zero if none has

	dropped     atomic.Pointer[flight] // a batch that the path to the voter drops, or nil: see fallback.go
	isTesting   atomic.Bool            // a copy of that batch is testing whether the path still drops it
	isMeasuring atomic.Bool            // see maybeMeasure
	transfer    transferMeter

	mu     sync.Mutex // guards what follows
	voters []string   // the list to send, which includes voter
	queue  []queued   // the most urgent first

	// isOverdue has an entry for each holder in queue. It is true if the holder's next renewal has become due too.
	isOverdue map[*holder]bool

	inFlight int

	// singleAt is when an inquiry last sent a single renewal, and singles counts such renewals in flight.
	singleAt time.Time
	singles  int

	// batches holds the requests in flight that have several renewals, oldest first. A fallback queues their renewals again, and empties it.
	batches []*flight

	// batchTime is how long the slowest of the recent batches took. It rises at once and falls gradually, because batches differ in size.
	batchTime time.Duration

	latency   time.Duration // the moving average of the time for a request
	roundTrip windowedMin   // the time for a small request without a queue
	isFailing bool          // the latest renewal got no answer, or was refused for a reason that affects all leases
}

type queued struct {
	*holder
	sendBy time.Time
}

// outboxOf returns the outbox of a voter. The empty outbox of a former voter is never removed, since voters change rarely.
func (l *Leases) outboxOf(voter string) *outbox {
	l.outboxMu.Lock()
	defer l.outboxMu.Unlock()
	if l.outboxes[voter] == nil {
		l.outboxes[voter] = &outbox{Leases: l, voter: voter, isOverdue: map[*holder]bool{}}
	}
	return l.outboxes[voter]
}

// add queues a renewal for each of the holders that has none waiting.
func (o *outbox) add(voters []string, holders []*holder) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.voters = voters
	for _, h := range holders {
		if _, isQueued := o.isOverdue[h]; isQueued {
			o.isOverdue[h] = true
		} else {
			o.insertLocked(h)
		}
	}
}

func (o *outbox) insertLocked(h *holder) {
	q := queued{h, time.Now().Add(h.ttl / 2)} // a short TTL cannot wait behind the backlog of long ones
	if isShardLease(h.name) {
		q.sendBy = time.Time{}
	}
	i := sort.Search(len(o.queue), func(i int) bool { return o.queue[i].sendBy.After(q.sendBy) })
	o.queue = slices.Insert(o.queue, i, q)
	o.isOverdue[h] = false
}

// flush starts requests until the queue is empty or maxInFlight is reached. The end of each request flushes again.
func (o *outbox) flush(ctx context.Context, requests *sync.WaitGroup) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for o.inFlight < maxInFlight && ctx.Err() == nil {
		size := o.batchSize()
		holders := o.takeLocked(size)
		if len(holders) == 0 {
			return
		}
		o.inFlight++
		f := o.newFlightLocked(ctx, holders)
		if len(holders) > 1 {
			o.batches = append(o.batches, f)
			spawn.Go(requests, func() {
				if o.inquire(ctx, requests, f) {
					o.fallBack()
					o.flush(ctx, requests)
				}
			})
		}
		spawn.Go(requests, func() {
			defer f.end()
			o.send(f, size > 1)
			o.flush(ctx, requests)
			o.maybeMeasure(f)
		})
		if dropped := o.dropped.Load(); dropped != nil && !o.isTesting.Load() {
			o.isTesting.Store(true)
			spawn.Go(requests, func() { o.testPath(ctx, f.voters, dropped, holders[0]) })
		}
	}
}

// batchSize returns how many renewals the voter takes in one request. Support for batches counts only for the instance that has announced
// it, since the voter may restart with an earlier release.
func (o *outbox) batchSize() int {
	m, isMember := o.node.Member(o.voter)
	if isMember && m.Instance == o.batchesTo.Load() && o.dropped.Load() == nil {
		return maxBatch
	}
	return 1
}

// takeLocked removes up to n renewals from the queue, and drops those of holders that have stopped. An overdue holder is queued again at
// once, so that a backlog delays all holders evenly, and none by a whole interval.
func (o *outbox) takeLocked(n int) (holders []*holder) {
	var overdue []*holder
	for len(o.queue) > 0 && len(holders) < n {
		h := o.queue[0].holder
		o.queue[0] = queued{}
		o.queue = o.queue[1:]
		if h.held.Err() == nil {
			holders = append(holders, h)
			if o.isOverdue[h] {
				overdue = append(overdue, h)
			}
		}
		delete(o.isOverdue, h)
	}
	for _, h := range overdue {
		o.insertLocked(h)
	}
	return holders
}

// send makes one request, and hands each holder its answer.
func (o *outbox) send(f *flight, isBatch bool) {
	voters, holders := f.voters, f.holders
	var votes []vote
	if isBatch {
		votes = o.askBatch(f.ctx, o.voter, voters, holders)
	} else {
		votes = []vote{holders[0].renewAlone(f.ctx, o.voter, voters)}
	}
	o.endRequest(f, votes[0].err)
	if isBatch && errors.Is(votes[0].err, nekton.ErrNoHandler) { // the voter was rolled back while the request was on its way
		o.batchesTo.Store(0)
		o.add(voters, holders)
		return
	}
	for i, h := range holders {
		h.note(voters, votes[i])
	}
}

func (h *holder) renewAlone(ctx context.Context, voter string, voters []string) vote {
	r := h.request(voters, h.ttl)
	r.Renewal = true
	return h.askVoter(ctx, r, voter)
}

func (o *outbox) endRequest(f *flight, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.inFlight--
	o.isFailing = err != nil && !isHeld(err)
	f.endInquiry()
	o.batches = slices.DeleteFunc(o.batches, func(other *flight) bool { return other == f })
	if !o.isFailing {
		o.notePassageLocked(f)
	}
}

// noteLatency records how long the voter took to answer a request of any kind.
func (o *outbox) noteLatency(took time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.latency = cmp.Or(o.latency, took)
	o.latency += (took - o.latency) / 8
	o.isFailing = false
}
