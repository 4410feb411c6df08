package nekton

import (
	"context"
	"errors"
	"iter"
	"strings"
	"time"

	"github.com/nekton-go/nekton/internal/attach"
	"github.com/nekton-go/nekton/internal/attach/hints"
	"github.com/nekton-go/nekton/internal/engine"
	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/types"
)

// AttachPoint is for nekton's own packages, such as lease. An application can do nothing with the result.
func (n *Node) AttachPoint() attach.Point { return n.attached }

// initAttachments creates what packages lease and shard use of a new node.
func (n *Node) initAttachments() {
	n.attached = attach.New(attach.Node{
		Register:      n.register,
		Go:            n.spawnIfRunning,
		Set:           n.set,
		Delete:        n.delete,
		SingleProcess: n.config.SingleProcess,
		MayVoteFor:    n.mayVoteFor,
		IsUndelivered: isUndelivered,
		ChangedKeys:   changedKeys,
		PromptEvents:  func(ctx context.Context) iter.Seq[Event] { return n.cluster.events(ctx, n.name, true) },
	})
	n.leases = hints.NewAnnouncer(hints.Node{
		Point:       n.attached,
		Context:     n.ctx,
		Log:         n.config.Logger,
		Changes:     n.changes,
		OlderMember: func() (string, bool) { return n.memberWithout(node.HidesLeaseHints) },
	})
}

// spawnIfRunning implements attach.Go.
func (n *Node) spawnIfRunning(f func(context.Context)) (started bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.ctx.Err() != nil {
		return false
	}
	n.spawn(func() { f(n.ctx) })
	return true
}

// isUndelivered implements attach.IsUndelivered.
func isUndelivered(err error) bool {
	var unsent *engine.UnsentError
	if errors.Is(err, ErrMaybeHandled) {
		return false
	}
	return errors.Is(err, ErrNoMember) || errors.Is(err, ErrBusy) || errors.Is(err, engine.ErrAnother) || errors.As(err, &unsent)
}

// changedKeys implements attach.ChangedKeys.
func changedKeys(e Event) iter.Seq[string] {
	return func(yield func(string) bool) {
		for key := range e.Member.values.Changed(e.Was.values) {
			if !yield(string(key)) {
				return
			}
		}
	}
}

// memberWithout returns a live peer that has not announced a feature, if there is one.
func (n *Node) memberWithout(feature node.Part) (name string, found bool) {
	n.engine.Read(func(_ time.Duration, us *node.Node) {
		if us.AllKnow(feature) {
			return
		}
		for m := range n.cluster.list().All() {
			if m.Name != n.name && !us.Knows(m.Name, feature) {
				name, found = m.Name, true
				return
			}
		}
	})
	return name, found
}

// ErrReservedKey is returned for an attempt to set or delete a key that belongs to nekton: "\x00check", which holds the result of
// [Config.Check], and those that begin with "\x00lease " or "nekton/shard/", which hold a [LeaseHint] or the state of package shard.
// Ignore it when you delete all keys of [Member.Values].
var ErrReservedKey = errors.New("the key is reserved for nekton's own metadata")

// validateKey rejects a key that the application may not set or delete. It may read those of package shard.
func validateKey(key string) error {
	if isHiddenKey(types.StoreKey(key)) || strings.HasPrefix(key, "nekton/shard/") {
		return ErrReservedKey
	}
	return nil
}

// isHiddenKey reports whether a key is left out of the metadata that the application sees.
func isHiddenKey(key types.StoreKey) bool { return key == checkKey || hints.IsKey(key) }

// A LeaseHint names the member that probably holds a lease of package lease. Use it for routing and monitoring, never as permission to
// act: only the function that runs inside lease.Leases.Hold is the leader.
//
// A holder gossips that it has acquired a lease, and that the lease has ended. The hint is the announcement with the highest fencing
// token among the members that are [Alive]. So it lags behind a change by the gossip delay, and behind a crash, pause or partition until
// the holder is [Suspect] or has a successor. There are no hints until all members have confirmed that they support them.
// Announcements of members whose voter list loses a conflict are ignored: see [VoterList.Conflict].
type LeaseHint struct {
	Lease  string // the lease's name
	Holder string // the member's name; empty if no holder is known
	Token  int64  // the holder's fencing token
}

// LeaseHint returns the probable holder of the named lease, and whether one is known. It works on any node, also without lease.New, and
// sends nothing. A closed node knows no holder.
func (n *Node) LeaseHint(name string) (hint LeaseHint, ok bool) {
	found, _ := n.hints.LookUp(name)
	return LeaseHint(found), found.Holder != ""
}

// LeaseHints returns the probable holders of all leases that have one, sorted by lease name.
func (n *Node) LeaseHints() []LeaseHint {
	var all []LeaseHint
	for _, hint := range n.hints.All() {
		all = append(all, LeaseHint(hint))
	}
	return all
}

// WatchLease yields the current hint for the named lease, and then each change. Holder is empty while none is known. If the hint changes
// several times while the loop body is running, only the latest is delivered. The loop ends when ctx ends or the node is closed.
func (n *Node) WatchLease(ctx context.Context, name string) iter.Seq[LeaseHint] {
	return func(yield func(LeaseHint) bool) {
		var last *LeaseHint
		for {
			found, changed := n.hints.LookUp(name)
			hint := LeaseHint(found)
			if ctx.Err() != nil || n.CloseCause() != nil {
				return
			}
			isNews := last == nil || hint != *last
			if isNews && !yield(hint) {
				return
			}
			last = &hint
			select {
			case <-changed:
			case <-ctx.Done():
			case <-n.ctx.Done():
			}
		}
	}
}

// AnnounceLease is for package lease; applications do not call it. It logs and counts that this node has acquired a lease, and publishes
// a [LeaseHint]. It acquires nothing. The caller calls end exactly once, with nil after a release or with the reason for a loss.
func (n *Node) AnnounceLease(name string, token int64) (end func(lost error)) {
	return n.leases.Announce(name, token)
}

// maxReportedLeases is the number of leases in a report.
const maxReportedLeases = 1000

// addLeases adds the lease holders to a report. A summary has only this node's own leases.
func (n *Node) addLeases(a *report.Answer) {
	if a.Stranger {
		return
	}
	for _, hint := range n.LeaseHints() {
		if !a.Summary || hint.Holder == n.name {
			a.Leases = append(a.Leases, report.Lease{Name: hint.Lease, Holder: hint.Holder, Token: hint.Token})
		}
	}
	if len(a.Leases) > maxReportedLeases {
		a.Leases, a.Truncated = a.Leases[:maxReportedLeases], true
	}
}
