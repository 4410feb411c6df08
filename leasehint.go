package nekton

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/store"
	"github.com/nekton-go/nekton/types"
)

// A LeaseHint names the member that probably holds a lease of package lease. Use it for routing and monitoring, never as permission to
// act: only the function that runs inside lease.Leases.Hold is the leader.
//
// A holder gossips that it has acquired a lease, and that the lease has ended. The hint is the announcement with the highest fencing
// token among the members that are [Alive]. So it lags behind a change by the gossip delay, and behind a crash, pause or partition until
// the holder is [Suspect] or has a successor. There are no hints while any member runs 0.1 or 0.2.
// Announcements of members whose voter list loses a conflict are ignored: see [VoterList.Conflict].
type LeaseHint struct {
	Lease  string // the lease's name
	Holder string // the member's name; empty if no holder is known
	Token  int64  // the holder's fencing token
}

// LeaseHint returns the probable holder of the named lease, and whether one is known. It works on any node, also without lease.New, and
// sends nothing. A closed node knows no holder.
func (n *Node) LeaseHint(name string) (hint LeaseHint, ok bool) {
	hint, _ = n.hints.lookUp(name)
	return hint, hint.Holder != ""
}

// LeaseHints returns the probable holders of all leases that have one, sorted by lease name.
func (n *Node) LeaseHints() []LeaseHint {
	best := map[string]LeaseHint{}
	holders, _ := n.hints.read()
	for _, m := range holders {
		for key := range hintKeys(m.values) {
			if hint, ok := decodeHint(m, key); ok && hint.supersedes(best[hint.Lease]) {
				best[hint.Lease] = hint
			}
		}
	}
	return slices.SortedFunc(maps.Values(best), func(a, b LeaseHint) int { return cmp.Compare(a.Lease, b.Lease) })
}

// WatchLease yields the current hint for the named lease, and then each change. Holder is empty while none is known. If the hint changes
// several times while the loop body is running, only the latest is delivered. The loop ends when ctx ends or the node is closed.
func (n *Node) WatchLease(ctx context.Context, name string) iter.Seq[LeaseHint] {
	return func(yield func(LeaseHint) bool) {
		var last *LeaseHint
		for {
			hint, changed := n.hints.lookUp(name)
			if ctx.Err() != nil || n.CloseCause() != nil {
				return
			}
			if (last == nil || hint != *last) && !yield(hint) {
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

// supersedes reports whether h is a later hint than other, which may have no holder. Conflicting voter lists can issue one token twice,
// so the holder's name breaks a tie.
func (h LeaseHint) supersedes(other LeaseHint) bool {
	return other.Holder == "" || cmp.Or(cmp.Compare(h.Token, other.Token), cmp.Compare(h.Holder, other.Holder)) > 0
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

// A hintIndex has the Alive members that announce a lease, so that a lookup does not visit the others. The zero value is empty.
type hintIndex struct {
	mu      sync.Mutex    // guards what follows; taken after the engine's lock
	holders []Member      // immutable
	changed chan struct{} // closed at the next change of an announcement; nil until it is read
}

// read returns the members, and a channel that is closed when their announcements have changed.
func (x *hintIndex) read() (holders []Member, changed <-chan struct{}) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.changed == nil {
		x.changed = make(chan struct{})
	}
	return x.holders, x.changed
}

func (x *hintIndex) lookUp(name string) (best LeaseHint, changed <-chan struct{}) {
	best.Lease = name
	key := hintKey(name)
	holders, changed := x.read()
	for _, m := range holders {
		if hint, ok := decodeHint(m, key); ok && hint.supersedes(best) {
			best = hint
		}
	}
	return best, changed
}

// update records a member's current state and metadata. isOutranked says that its voter list has lost a conflict with this node's.
func (x *hintIndex) update(m Member, isOutranked bool) {
	isHolder := m.State == Alive && hasHints(m.values) && !isOutranked
	x.mu.Lock()
	defer x.mu.Unlock()
	i, wasHolder := slices.BinarySearchFunc(x.holders, m.Name, func(h Member, name string) int { return cmp.Compare(h.Name, name) })
	switch {
	case isHolder && !wasHolder:
		x.holders = slices.Concat(x.holders[:i], []Member{m}, x.holders[i:])
	case !isHolder && wasHolder:
		x.holders = slices.Concat(x.holders[:i], x.holders[i+1:])
	case isHolder && hintsDiffer(m.values, x.holders[i].values):
		x.holders = slices.Concat(x.holders[:i], []Member{m}, x.holders[i+1:])
	default:
		return
	}
	if x.changed != nil {
		close(x.changed)
		x.changed = nil
	}
}

// clear forgets all announcements. A closed node would not learn that they have ended.
func (x *hintIndex) clear() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.holders = nil
}

// An announcement is the metadata value by which a member says that it holds a lease. Other releases rely on the field names.
type announcement struct {
	Lease string
	Token int64
}

const (
	// hintPrefix begins the reserved metadata keys of announcements.
	hintPrefix = "\x00lease "
	// maxAnnouncement is the longest encoded announcement that is decoded. A lease name has at most 255 bytes. Bytes.
	maxAnnouncement = 512
)

// hintKey returns the metadata key for a lease. It has a hash of the name, because a name can be almost as long as a key.
func hintKey(lease string) types.StoreKey {
	sum := sha256.Sum256([]byte(lease))
	return types.StoreKey(fmt.Sprintf("%s%x", hintPrefix, sum[:12]))
}

func isHintKey(key types.StoreKey) bool { return strings.HasPrefix(string(key), hintPrefix) }

// isReservedKey reports whether a metadata key belongs to nekton, and is hidden from the application.
func isReservedKey(key types.StoreKey) bool { return key == checkKey || isHintKey(key) }

// decodeHint decodes a member's announcement under a key, if it has a valid one.
func decodeHint(m Member, key types.StoreKey) (hint LeaseHint, ok bool) {
	if b, ok := m.values.Get(key); !ok || len(b) > maxAnnouncement {
		return LeaseHint{}, false
	}
	a, err := Get[announcement](m, string(key))
	return LeaseHint{Lease: a.Lease, Holder: m.Name, Token: a.Token}, err == nil && hintKey(a.Lease) == key
}

// hintKeys yields the keys of announcements. They sort before all printable keys, which it therefore does not visit.
func hintKeys(values store.Map) iter.Seq[types.StoreKey] {
	return func(yield func(types.StoreKey) bool) {
		for key := range values.All() {
			if key >= hintPrefix && (!isHintKey(key) || !yield(key)) {
				return
			}
		}
	}
}

func hasHints(values store.Map) bool {
	for range hintKeys(values) {
		return true
	}
	return false
}

func hintsDiffer(a, b store.Map) bool {
	for key := range a.Changed(b) {
		if isHintKey(key) {
			return true
		}
	}
	return false
}
