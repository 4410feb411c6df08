package lease

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// waitlists is a voter's record of the nodes that wait for each lease, so that a holder can wake one: see release.go. It decides no
// grant. Like the lender, it does no I/O and reads no clock.
type waitlists struct {
	byLease map[leaseKey]*waitlist
	sweepAt time.Duration // when to delete unused lists
}

// A waitlist has the nodes that were refused one lease. A waiting node goes on polling only one voter, so the others cannot tell whether
// it still waits. They list it until it has missed a release.
type waitlist struct {
	refusedAt map[string]time.Duration // by node
	usedAt    time.Duration            // the time of the latest request for the lease
	pruneAt   time.Duration            // when all waiters must have asked again after a release; zero if none is pending
}

const (
	// maxWaiters limits the nodes that are listed for one lease. Beyond that, the node that was refused longest ago is dropped.
	maxWaiters = 64

	// askAgainWithin is how soon a waiting candidate with the longest TTL notices a new holder, and polls all voters.
	askAgainWithin = MaxTerm / 5
)

// note records a node's request, and whether it was refused because the lease is held. If a holder releases the lease, note returns the
// nodes that wait for it.
func (w *waitlists) note(now time.Duration, node string, r request, isHeld bool) (waiting []string) {
	if now >= w.sweepAt {
		w.sweepAt = now + sweepInterval
		maps.DeleteFunc(w.byLease, func(_ leaseKey, list *waitlist) bool { return now-list.usedAt > MaxTerm })
	}
	list := w.byLease[r.key()]
	if list == nil {
		if !isHeld || len(w.byLease) >= grantLimit(r.Lease) {
			return nil
		}
		list = &waitlist{refusedAt: map[string]time.Duration{}}
		w.byLease[r.key()] = list
	}
	list.usedAt = now
	list.prune(now)
	switch {
	case r.Renewal:
	case isHeld:
		list.add(now, node)
	case r.Number == 0: // the candidate has not won round 1
	case r.isRelease():
		list.pruneAt = cmp.Or(list.pruneAt, now+askAgainWithin)
		return slices.Sorted(maps.Keys(list.refusedAt))
	default: // round 2
		delete(list.refusedAt, node)
	}
	return nil
}

func (list *waitlist) add(now time.Duration, node string) {
	list.refusedAt[node] = now
	if len(list.refusedAt) > maxWaiters {
		byRefusal := func(a, b string) int { return cmp.Compare(list.refusedAt[a], list.refusedAt[b]) }
		delete(list.refusedAt, slices.MinFunc(slices.Collect(maps.Keys(list.refusedAt)), byRefusal))
	}
}

// prune drops the nodes that have not asked again after a release.
func (list *waitlist) prune(now time.Duration) {
	if list.pruneAt == 0 || now < list.pruneAt {
		return
	}
	releasedAt := list.pruneAt - askAgainWithin
	maps.DeleteFunc(list.refusedAt, func(_ string, at time.Duration) bool { return at < releasedAt })
	list.pruneAt = 0
}
