package lease

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/nekton-go/nekton/internal/spawn"
)

// A path that drops large packets, an MTU black hole, carries single renewals but no batch. An overdue batch alone does not show one, and
// single renewals would only slow the recovery from a partition or a pause. The evidence is a single renewal that overtakes the batch.
// The outbox then sends single renewals until a large batch gets through again.

// watchBatch looks for that evidence until stop is called, when the batch has ended.
func (o *outbox) watchBatch(ctx context.Context, requests *sync.WaitGroup, voters []string, holders []*holder) (stop func()) {
	pending, stop := context.WithCancel(ctx)
	spawn.Go(requests, func() {
		select {
		case <-time.After(o.overdueAfter(holders)):
		case <-pending.Done():
			return
		}
		if o.dropsBatches.Load() || o.couldRenewSingly() && o.answersSingly(pending, voters, holders) {
			o.dropsBatches.Store(true)
			o.add(voters, holders)
			o.flush(ctx, requests)
		}
	})
	return stop
}

// overdueAfter allows a batch the time for a new connection, and leaves most of the shortest TTL for the single renewals.
func (o *outbox) overdueAfter(holders []*holder) time.Duration {
	ttl := MaxTerm
	for _, h := range holders {
		ttl = min(ttl, h.ttl)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	return min(2*o.latency, ttl/10) + ttl/50
}

// couldRenewSingly reports whether single renewals would meet at least half of the demand. Otherwise they keep no lease, whereas a batch
// that is merely slow still may.
func (o *outbox) couldRenewSingly() bool {
	batches, _ := o.load(o.totalDemand.Load() / 2)
	return batches*float64(o.batchSize()) <= maxInFlight
}

// answersSingly reports whether the voter answers the renewal of one of the holders before ctx ends.
func (o *outbox) answersSingly(ctx context.Context, voters []string, holders []*holder) bool {
	i := slices.IndexFunc(holders, func(h *holder) bool { return h.held.Err() == nil })
	if i < 0 {
		return false
	}
	v := holders[i].renewAlone(ctx, o.voter, voters)
	return (v.err == nil || isHeld(v.err)) && ctx.Err() == nil
}

// testPath sends the largest batch, with copies of one renewal, so that no lease depends on it. Any end but a timeout resumes batches.
func (o *outbox) testPath(ctx context.Context, voters []string, h *holder) {
	defer o.isTesting.Store(false)
	ctx, cancel := context.WithTimeout(ctx, h.usable())
	defer cancel()
	votes := o.askBatch(ctx, o.voter, voters, slices.Repeat([]*holder{h}, maxBatch))
	if !errors.Is(votes[0].err, context.DeadlineExceeded) {
		o.dropsBatches.Store(false)
	}
}
