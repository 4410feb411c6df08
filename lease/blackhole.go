package lease

import (
	"slices"
	"time"
)

// This file detects an MTU black hole: a path that drops large packets, and so carries single renewals but no batch. A single renewal also
// overtakes a batch on a slow or lossy link, and after a brief outage. Renewing singly would fill such a link, because it takes more than
// twice the bytes. So an overdue batch only starts a test of the path, called an inquiry, and the outbox falls back to single renewals if
// all of this holds:
//
//   - No batch as large is answered meanwhile. Congestion and loss let some through.
//   - A single renewal is answered promptly, so the link has no long queue.
//   - So is a second one, sent as late as the leases allow, so the batch was not just awaiting retransmission after an outage.

// A timetable has the times of an inquiry, counted from when the batch was sent.
type timetable struct {
	// overdue is the time from which the answer to another batch ends the inquiry.
	overdue time.Duration
	// first and second are the times of the single renewals. If second is not after first, there is time for only one.
	first, second time.Duration
	// verdict is the earliest time to fall back.
	verdict time.Duration
	// prompt is how long a single renewal may take.
	prompt time.Duration
}

// timetableLocked plans the inquiry for a batch in which the shortest TTL is ttl.
//
// Ideally the verdict waits for the next batch, TTL/4 later. But the leases end 0.65 TTL after this batch was sent. Before that, they need
// new connections and a round of single renewals, whose duration depends on the round trip or the bandwidth.
func (o *outbox) timetableLocked(ttl time.Duration) timetable {
	const slots = maxInFlight * 3 / 4 // the request slots for each of three voters
	roundTrip := o.roundTrip.get()
	transfer := o.transferTimeLocked()
	connection := 3*roundTrip + transfer // the handshake, the hello and the request
	leases := float64(o.totalDemand.Load()) * (ttl / 3).Hours()
	round := time.Duration((1 + leases/slots) * float64(roundTrip))
	latest := min(ttl*6/10-connection-round, ttl*3/10-2*transfer)
	earliest := min(2*o.latency+ttl/50, ttl/2) // a batch may take twice as long as usual

	t := timetable{overdue: min(2*roundTrip, ttl/10) + ttl/50, verdict: max(earliest, latest), prompt: connection + ttl/10}
	t.first = max(t.overdue, t.verdict/2)
	t.second = t.verdict - connection
	return t
}

// transferTimeLocked returns how much longer than a round trip the requests take, because of their size or a queue.
func (o *outbox) transferTimeLocked() time.Duration { return max(o.latency-o.roundTrip.get(), 0) }

// inquire reports whether the evidence for a black hole is complete before the inquiry ends.
func (o *outbox) inquire(f *flight) bool {
	t := f.timetable
	isOpenAt := func(age time.Duration) bool { return sleep(f.inquiry, age-time.Since(f.began)) }
	if !isOpenAt(t.first) {
		return false
	}
	if f.isRenewedElsewhere() && !isOpenAt(f.shortestTTL()/2) { // no lease is at risk, so the batch gets more time
		return false
	}
	if !o.awaitPromptSingle(f) {
		return false
	}
	if pause := t.second - t.first; pause > 0 {
		second := max(t.second, time.Since(f.began)+pause/2) // the first renewal may have waited for the end of an outage
		if !isOpenAt(second) || !o.awaitPromptSingle(f) {
			return false
		}
	}
	return isOpenAt(t.verdict)
}

// isRenewedElsewhere reports whether a quorum of other voters has renewed the leases since their renewals in f became due.
func (f *flight) isRenewedElsewhere() bool {
	return !slices.ContainsFunc(f.holders, func(h *holder) bool {
		return h.held.Err() == nil && h.left(h.clock()) < h.usable()-time.Since(f.began)-renewalStep
	})
}

// awaitPromptSingle sends single renewals until the voter answers one promptly, and reports false if the inquiry ends first. Concurrent
// inquiries share each renewal, so that they add little to a queue.
func (o *outbox) awaitPromptSingle(f *flight) bool {
	for f.inquiry.Err() == nil && o.couldRenewSingly(f.shortestTTL()) {
		isPrompt, _, _ := o.singles.Do("", func() (any, error) { return o.answersPromptly(f), nil })
		if isPrompt.(bool) {
			return true
		}
	}
	return false
}

// answersPromptly renews one of the leases singly, and reports whether the voter answered promptly. A late answer suggests an outage, so it
// then pauses to give the batches time for their retransmission.
func (o *outbox) answersPromptly(f *flight) bool {
	h := f.liveHolder()
	if h == nil {
		f.endInquiry()
		return false
	}
	began := time.Now()
	v := h.renewAlone(f.ctx, o.voter, f.voters)
	if time.Since(began) <= f.timetable.prompt && (v.err == nil || isHeld(v.err)) {
		return true
	}
	sleep(f.ctx, f.shortestTTL()/5)
	return false
}

// couldRenewSingly reports whether the link has room for single renewals, and the request slots would carry at least half of them.
// Otherwise single renewals would keep no lease, whereas a batch that is merely slow still may.
func (o *outbox) couldRenewSingly(ttl time.Duration) bool {
	batches, _ := o.load(o.totalDemand.Load() / 2)
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.transferTimeLocked() <= ttl/8 && batches*float64(o.batchSize()) <= maxInFlight
}

// notePassageLocked records that a request was answered, which shows that the path carries requests of its size. It ends the fallback, and
// the inquiries of overdue batches, if their batch is no larger.
func (o *outbox) notePassageLocked(answered *flight) {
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
