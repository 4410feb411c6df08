package hints

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/nekton-go/nekton/internal/attach"
	"github.com/nekton-go/nekton/internal/logs"
)

// An Announcer logs, counts and publishes the leases that its node holds. It is safe for concurrent use.
type Announcer struct {
	node Node
	pace logs.Pace

	publishing sync.Mutex // orders changes of the metadata; taken before the engine's lock and mu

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
}

// NewAnnouncer returns the Announcer of a node that holds no lease.
func NewAnnouncer(node Node) *Announcer {
	return &Announcer{node: node, tokens: map[string]int64{}}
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

// publish brings the announcement of a lease up to date.
func (a *Announcer) publish(lease string) {
	a.publishing.Lock()
	defer a.publishing.Unlock()
	err := a.publishLocked(lease)
	hasFailed := err != nil && a.node.Context.Err() == nil
	if hasFailed && a.pace.Due("failed") {
		a.node.Log.Warn("nekton: cannot announce a lease, so no node shows its holder", "lease", lease, "error", err)
	}
}

// publishLocked adds the announcement of a lease to the node's metadata, or deletes it.
func (a *Announcer) publishLocked(lease string) error {
	a.mu.Lock()
	token, isHeld := a.tokens[lease]
	a.mu.Unlock()
	key := string(keyOf(lease))
	if !isHeld {
		return attach.Delete(a.node.Point, key)
	}
	return attach.Set(a.node.Point, key, announcement{lease, token})
}

func (a *Announcer) begin(lease string, token int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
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

// Counts returns how many leases the node holds, and how many it has acquired and lost since its start.
func (a *Announcer) Counts() (held int, acquired, lost uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.tokens), a.acquired, a.lost
}
