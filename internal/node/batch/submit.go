package batch

import (
	"slices"
	"time"

	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/types"
)

// A submitter sends this node's changes to the collector. A change is confirmed when it comes back in a batch, since this node can then
// supply that batch to others. Each submission has all unconfirmed changes, so a lost one leaves no gap in the versions.
type submitter struct {
	isPossible bool         // there was a collector at the last Ready
	hasChanged bool         // since the last submission
	base       []byte       // the digest of what is confirmed, or left to gossip
	pending    []submission // from old to new
	sent       bucket       // each submission adds the gap between two batches
	retryAt    time.Duration

	backoff     time.Duration // it doubles with each timeout in a row
	gossipUntil time.Duration
}

type submission struct {
	version  uint64
	digest   []byte
	deadline time.Duration
}

// These are in gossip intervals.
const (
	submitTimeout = 2 // after which an unconfirmed change is gossiped
	minBackoff    = 5 // for which later changes are gossiped too
	maxBackoff    = 160
)

// Submit takes over the latest changes of this node's metadata, unless there is no collector.
func (b *Batcher) Submit() (ok bool) {
	b.submitter.hasChanged = b.submitter.isPossible
	return b.submitter.isPossible
}

// Withdraw leaves all changes so far to gossip.
func (b *Batcher) Withdraw() {
	u := &b.submitter
	u.base = b.cfg.Store.AppendDigest(u.base[:0], types.NodeId(b.self))
	u.pending = nil
	u.hasChanged = false
}

func (u *submitter) isIdle() bool { return !u.hasChanged && len(u.pending) == 0 }

// due returns when to submit. An interval's worth of submissions may run ahead, for an application that sets several keys in a row.
func (u *submitter) due(interval time.Duration) time.Duration {
	if u.hasChanged {
		return u.sent.emptyAt - interval
	}
	return u.retryAt
}

func (u *submitter) deadline() time.Duration {
	if len(u.pending) == 0 {
		return member.Never
	}
	return u.pending[0].deadline
}

// continueSubmitting submits or gives up what is due, and returns when to call it again.
func (b *Batcher) continueSubmitting(now time.Duration) (next time.Duration) {
	u := &b.submitter
	if now >= u.deadline() {
		u.backoff = min(max(2*u.backoff, minBackoff*b.interval), maxBackoff*b.interval)
		u.gossipUntil = now + u.backoff
	}
	to, found := b.findCollector(now)
	u.isPossible = found && now >= u.gossipUntil
	switch {
	case u.isIdle():
	case !u.isPossible:
		b.fallBack()
	case now >= u.due(b.interval):
		b.submit(now, to)
	}
	if u.isIdle() {
		return member.Never
	}
	return min(u.due(b.interval), u.deadline())
}

// findCollector returns a member whose batches arrive here often enough, and can reach all others.
func (b *Batcher) findCollector(now time.Duration) (m member.Member, found bool) {
	for _, s := range slices.Backward(b.series) {
		if s.isClosed || s.isSilent(now) || s.interval() > b.interval {
			continue
		}
		if m = b.collectorOf(s); m.State == member.Alive {
			return m, b.view.Self().State == member.Alive && b.cfg.AllSupport()
		}
	}
	return m, false
}

func (b *Batcher) fallBack() {
	b.Withdraw()
	b.out.Gossip = true
}

func (b *Batcher) submit(now time.Duration, to member.Member) {
	u := &b.submitter
	self := types.NodeId(b.self)
	delta := b.cfg.Store.AppendDelta(nil, self, u.base)
	if len(delta) == 0 { // the application has deleted a key that did not exist
		u.hasChanged = false
		u.pending = nil
		return
	}
	own, _, ok := parseDelta(delta)
	if !ok {
		b.fallBack()
		return
	}
	if u.hasChanged {
		u.pending = append(u.pending, submission{own.to, b.cfg.Store.AppendDigest(nil, self), now + submitTimeout*b.interval})
		u.hasChanged = false
	}
	u.sent.add(now, b.gap)
	u.retryAt = now + b.gap + b.slack(to.Name, b.interval)
	if to.Name == b.self {
		_ = b.collect(now, delta) // it is well formed
	} else {
		b.post(to, (&piece{kind: kindChange, body: delta}).encode())
	}
}

// confirm notes that a batch has this node's changes up to a version.
func (b *Batcher) confirm(version uint64) {
	u := &b.submitter
	for len(u.pending) > 0 && u.pending[0].version <= version {
		u.base = u.pending[0].digest
		u.pending = u.pending[1:]
		u.backoff = 0
		b.out.Confirmed = true
	}
}
