package lease

import "time"

// roundTripWindow is the length of a measuring window. It outlasts the queue that a brief fault leaves behind.
const roundTripWindow = 10 * time.Second

// A windowedMin is the shortest time in the latest window that has a sample and the window just before it, so it follows a change of route.
type windowedMin struct {
	previous, current time.Duration
	began             time.Time // the start of the current window
}

func (m *windowedMin) get() time.Duration { return min(m.previous, m.current) }

func (m *windowedMin) isOver(window time.Duration) bool { return time.Since(m.began) >= window }

func (m *windowedMin) note(took, window time.Duration) {
	switch {
	case time.Since(m.began) >= 2*window:
		*m = windowedMin{previous: took, current: took, began: time.Now()}
	case m.isOver(window):
		*m = windowedMin{previous: m.current, current: took, began: time.Now()}
	default:
		m.current = min(m.current, took)
	}
}

// noteRoundTrip records how long the voter took to answer a request for a single lease.
func (o *outbox) noteRoundTrip(took time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.roundTrip.note(took, roundTripWindow)
}

// maybeMeasure follows an answered batch with a single renewal, once per window, if the batch took much longer than a round trip. Only a
// small request shows whether the link is slow or the voter has become more distant. maybeMeasure blocks until just before the next
// renewals, when the link's queue is shortest, and sends the renewal then.
func (o *outbox) maybeMeasure(f *flight) {
	ttl := f.shortestTTL()
	took := time.Since(f.began)
	o.mu.Lock()
	roundTrip := o.roundTrip.get()
	isDue := !o.isFailing && o.roundTrip.isOver(roundTripWindow) && took > roundTrip+ttl/50
	o.mu.Unlock()
	if !isDue || o.isMeasuring.Swap(true) {
		return
	}
	defer o.isMeasuring.Store(false)
	lead := max(roundTrip, min(took, ttl/10)) // On a longer route too, the connection should be free for the next batch.
	sleep(f.ctx, ttl/4-renewalStep-lead-took)
	if live := f.liveHolders(); len(live) > 0 {
		live[0].renewAlone(f.ctx, o.voter, f.voters)
	}
}
