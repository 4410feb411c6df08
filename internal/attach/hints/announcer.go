package hints

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/nekton-go/nekton/internal/attach"
	"github.com/nekton-go/nekton/internal/logs"
)

// An Announcer logs, counts and publishes the leases that its node holds. It is safe for concurrent use.
type Announcer struct {
	node  Node
	pace  logs.Pace
	first chan struct{} // signaled when the node acquires a lease and held none; capacity 1

	publishing sync.Mutex // guards isMixed, and orders changes of the metadata; taken before the engine's lock and mu
	isMixed    bool       // there was an older member at the latest check

	mu             sync.Mutex       // guards what follows
	tokens         map[string]int64 // by lease
	acquired, lost uint64
}

// A Node is what an Announcer needs of its node.
type Node struct {
	Point   attach.Point
	Context context.Context // ends when the node is closed
	Log     *slog.Logger
	Changes *logs.Summarizer

	// OlderMember returns a live member that may show announcements to its application. Nothing is announced while there is one.
	OlderMember func() (name string, found bool)
}

// NewAnnouncer returns the Announcer of a node that holds no lease.
func NewAnnouncer(node Node) *Announcer {
	return &Announcer{node: node, first: make(chan struct{}, 1), tokens: map[string]int64{}}
}

// Announce notes that the node has acquired a lease. The caller calls end exactly once, with nil after a release or with the reason for
// a loss.
func (a *Announcer) Announce(lease string, token int64) (end func(lost error)) {
	began := time.Now()
	a.begin(lease, token)
	a.node.Changes.Info("nekton: lease acquired", lease, "lease", lease, "token", token)
	a.publish(lease)
	return func(lost error) {
		a.end(lease, token, lost != nil)
		held := time.Since(began).Round(time.Millisecond)
		if lost == nil {
			a.node.Changes.Info("nekton: lease released", lease, "lease", lease, "token", token, "held", held)
		} else {
			a.node.Changes.Info("nekton: lease lost", lease, "lease", lease, "token", token, "held", held, "reason", lost)
		}
		a.publish(lease)
	}
}

// checkInterval is how often a holder looks for an older member.
const checkInterval = time.Second

// Maintain withdraws the announcements when an older member has joined, and restores them when the last one is gone. It sleeps while the
// node holds no lease, and returns when the node is closed.
func (a *Announcer) Maintain() {
	for {
		var check <-chan time.Time
		if held, _, _ := a.Counts(); held > 0 {
			check = time.After(checkInterval)
		}
		select {
		case <-check:
			a.publish()
		case <-a.first:
		case <-a.node.Context.Done():
			return
		}
	}
}

// publish brings the announcements of some leases up to date, and those of all others if an older member has come or gone.
func (a *Announcer) publish(leases ...string) {
	a.publishing.Lock()
	defer a.publishing.Unlock()
	older, isMixed := a.node.OlderMember()
	if a.node.Context.Err() != nil { // a closed node knows no member's features
		return
	}
	if isMixed != a.isMixed {
		a.isMixed = isMixed
		leases = append(leases, a.heldLeases()...)
		if isMixed && a.pace.Due("withholding") {
			a.node.Log.Info("nekton: withholding lease hints until a member confirms support", "member", older)
		}
	}
	for _, lease := range leases {
		err := a.publishLocked(lease)
		hasFailed := err != nil && a.node.Context.Err() == nil
		if hasFailed && a.pace.Due("failed") {
			a.node.Log.Warn("nekton: cannot announce a lease, so no node shows its holder", "lease", lease, "error", err)
		}
	}
}

// publishLocked adds the announcement of a lease to the node's metadata, or deletes it.
func (a *Announcer) publishLocked(lease string) error {
	a.mu.Lock()
	token, isHeld := a.tokens[lease]
	a.mu.Unlock()
	key := string(keyOf(lease))
	if !isHeld || a.isMixed {
		return attach.Delete(a.node.Point, key)
	}
	return attach.Set(a.node.Point, key, announcement{lease, token})
}

func (a *Announcer) begin(lease string, token int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.tokens) == 0 {
		select {
		case a.first <- struct{}{}:
		default:
		}
	}
	a.tokens[lease] = max(a.tokens[lease], token)
	a.acquired++
}

func (a *Announcer) end(lease string, token int64, isLost bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.tokens[lease] == token { // after a pause, an end can be reported later than the next acquisition
		delete(a.tokens, lease)
	}
	if isLost {
		a.lost++
	}
}

func (a *Announcer) heldLeases() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Collect(maps.Keys(a.tokens))
}

// Counts returns how many leases the node holds, and how many it has acquired and lost since its start.
func (a *Announcer) Counts() (held int, acquired, lost uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.tokens), a.acquired, a.lost
}
