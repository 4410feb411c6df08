package lease

import (
	"cmp"
	"context"
	"errors"
	"slices"
)

// fallBack makes the outbox send single renewals until the largest pending batch, or one like it, is answered. It queues the renewals of
// all pending batches again. Those may just be late, so the oldest go on. It cancels the others, whose slots single renewals need.
func (o *outbox) fallBack() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.batches) == 0 {
		return
	}
	o.dropped.Store(slices.MaxFunc(o.batches, func(a, b *flight) int { return cmp.Compare(a.nameBytes(), b.nameBytes()) }))
	for i, f := range o.batches {
		f.endInquiry()
		if i >= maxInFlight/4 {
			f.end()
		}
		for _, h := range f.holders {
			if _, isQueued := o.isOverdue[h]; !isQueued {
				o.insertLocked(h)
			}
		}
	}
	o.batches = nil
}

// testPath finds out whether the path still drops batches, by sending a copy of the dropped batch, on which no lease depends. A larger test
// would crowd the single renewals off a slow link. Copies of the renewal of h stand in for leases that have ended. Any result other than a
// timeout resumes batches.
func (o *outbox) testPath(ctx context.Context, voters []string, dropped *flight, h *holder) {
	defer o.isTesting.Store(false)
	ctx, cancel := context.WithTimeout(ctx, h.usable())
	defer cancel()
	holders := slices.Clone(dropped.holders)
	for i := range holders {
		if holders[i].held.Err() != nil {
			holders[i] = h
		}
	}
	votes := o.askBatch(ctx, o.voter, voters, holders)
	if !errors.Is(votes[0].err, context.DeadlineExceeded) {
		o.dropped.Store(nil)
	}
}
