package lease

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/nekton-go/nekton/internal/spawn"
)

// This file detects an MTU black hole: a path that drops large packets, and so carries single renewals but no batch. A single renewal also
// overtakes a batch on a slow or lossy link, and after a brief outage. Renewing singly would fill such a link, because it takes more than
// twice the bytes. So an overdue batch only starts a test of the path, called an inquiry, and the outbox falls back to single renewals if
// both of these hold:
//
//   - A single renewal is answered, so there is no outage. This test is omitted if the leases would not outlast it.
//   - No batch as large is answered for as long as the leases can wait (timetable.go). Congestion and loss let some through.
//
// TestABadLinkCostsNoLease has the known cases of both kinds.

// inquire reports whether the evidence for a black hole is complete before the inquiry ends. Its single renewals belong to requests.
func (o *outbox) inquire(ctx context.Context, requests *sync.WaitGroup, f *flight) bool {
	t := f.timetable
	isOpenAt := func(age time.Duration) bool { return sleep(f.inquiry, age-time.Since(f.began)) }
	if t.isHopeless() || !isOpenAt(t.overdue) {
		return false
	}
	if !t.hasTimeForSingle() && isOpenAt(t.earliest) && !f.isRenewedElsewhere() {
		return true
	}
	// A renewal that was sent during an outage awaits its retransmission, so the next one does not wait for it. On a route that has become
	// longer, these renewals also open the connections for the fallback.
	for f.inquiry.Err() == nil {
		if h := o.maybeBeginSingle(f); h != nil {
			spawn.Go(requests, func() { o.sendSingle(ctx, f, h) })
		}
		select {
		case took := <-f.overtaken:
			return isOpenAt(t.verdict(took)) // The route may have changed, so the earlier round trip does not count.
		case <-time.After(t.pause):
		case <-f.inquiry.Done():
		}
	}
	return false
}

// maxSinglesInFlight limits the single renewals of inquiries that are in flight to a voter. Each of three voters gets about that many
// request slots. A further renewal would time out soon after it got a slot, and close a connection that the fallback needs.
const maxSinglesInFlight = 20

// maybeBeginSingle paces the single renewals, which concurrent inquiries share. They are rare while no lease depends on the voter.
// It returns the lease to renew now, or nil.
func (o *outbox) maybeBeginSingle(f *flight) *holder {
	pause := f.timetable.pause
	if f.isRenewedElsewhere() {
		pause = f.timetable.ttl
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if time.Since(o.singleAt) < pause || o.singles >= maxSinglesInFlight {
		return nil
	}
	h := o.nextSingleLocked()
	if h != nil {
		o.singleAt = time.Now()
		o.singles++
	}
	return h
}

// nextSingleLocked goes backward through the oldest round of pending renewals, which may span several batches. A fallback goes forward, so
// no lease is renewed twice while another waits. The result is nil if all leases have ended.
func (o *outbox) nextSingleLocked() *holder {
	batches := slices.DeleteFunc(slices.Clone(o.batches), (*flight).isObsolete)
	if len(batches) == 0 {
		return nil
	}
	oldest, next := batches[0], batches[0]
	passes := func(f *flight) int { return f.turn / len(f.holders) }
	for _, f := range batches {
		isSameRound := f.began.Sub(oldest.began) < oldest.timetable.ttl/4-renewalStep
		if isSameRound && passes(f) <= passes(next) {
			next = f
		}
	}
	for range next.holders {
		h := next.holders[len(next.holders)-1-next.turn%len(next.holders)]
		next.turn++
		if h.held.Err() == nil {
			return h
		}
	}
	return nil
}

// sendSingle renews one lease, and tells the inquiries of the batches that the renewal has overtaken. Its timeout allows for a new
// connection at a round trip of TTL/10, or at the known one if that is longer, and keeps an outage from taking all request slots.
func (o *outbox) sendSingle(ctx context.Context, f *flight, h *holder) {
	ctx, cancel := context.WithTimeout(ctx, 4*max(f.timetable.ttl/10, f.timetable.roundTrip))
	defer cancel()
	began := time.Now()
	v := h.renewAlone(ctx, o.voter, f.voters)
	h.note(f.voters, v)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.singles--
	if v.err != nil && !isHeld(v.err) {
		return
	}
	for _, pending := range o.batches {
		if pending.began.Before(began) && len(pending.overtaken) == 0 {
			pending.overtaken <- time.Since(began)
		}
	}
}

// isRenewedElsewhere reports whether a quorum of other voters has renewed the leases since their renewals in f became due.
func (f *flight) isRenewedElsewhere() bool {
	return !slices.ContainsFunc(f.holders, func(h *holder) bool {
		return h.held.Err() == nil && h.left(h.clock()) < h.usable()-time.Since(f.began)-renewalStep
	})
}

// notePassageLocked records that a request was answered, which shows that the path carries requests of its size. It ends the fallback, and
// the inquiries of overdue batches, if their batch is no larger.
func (o *outbox) notePassageLocked(answered *flight) {
	if len(answered.holders) > 1 {
		took := time.Since(answered.began)
		o.batchTime = max(took, (3*o.batchTime+took)/4)
		o.transfer.note(answered, took-o.roundTrip.get())
	}
	if dropped := o.dropped.Load(); dropped != nil && answered.isAsLargeAs(dropped) {
		o.dropped.Store(nil)
	}
	for _, f := range o.batches {
		isOverdue := time.Since(f.began) >= f.timetable.overdue
		if isOverdue && answered.isAsLargeAs(f) {
			f.endInquiry()
		}
	}
}
