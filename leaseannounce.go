package nekton

import (
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/nekton-go/nekton/internal/codec"
	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/store"
)

// AnnounceLease is for package lease; applications do not call it. It logs and counts that this node has acquired a lease, and publishes
// a [LeaseHint]. It acquires nothing. The caller calls end exactly once, with nil after a release or with the reason for a loss.
func (n *Node) AnnounceLease(name string, token int64) (end func(lost error)) {
	began := time.Now()
	n.leases.begin(name, token)
	n.changes.Info("nekton: lease acquired", name, "lease", name, "token", token)
	n.publishLeases(name)
	return func(lost error) {
		n.leases.end(name, token, lost != nil)
		if held := time.Since(began).Round(time.Millisecond); lost == nil {
			n.changes.Info("nekton: lease released", name, "lease", name, "token", token, "held", held)
		} else {
			n.changes.Info("nekton: lease lost", name, "lease", name, "token", token, "held", held, "reason", lost)
		}
		n.publishLeases(name)
	}
}

// featureCheckInterval is how often a holder checks that every live member hides announcements from its application. Older releases would
// show them as metadata, so a node announces nothing while it lists one.
const featureCheckInterval = time.Second

// maintainAnnouncements withdraws this node's announcements when an older member has joined, and restores them when the last one is
// gone. It sleeps while the node holds no lease.
func (n *Node) maintainAnnouncements() {
	for {
		var check <-chan time.Time
		if held, _, _ := n.leases.counts(); held > 0 {
			check = time.After(featureCheckInterval)
		}
		select {
		case <-check:
			n.publishLeases()
		case <-n.leases.first:
		case <-n.ctx.Done():
			return
		}
	}
}

// publishLeases brings the announcements of the named leases up to date, and those of all others if an older member has come or gone.
func (n *Node) publishLeases(names ...string) {
	n.leases.publishing.Lock()
	defer n.leases.publishing.Unlock()
	lacking, isMixed := n.memberWithout(node.HidesLeaseHints)
	if n.CloseCause() != nil { // a closed node knows no member's features
		return
	}
	if isMixed != n.leases.isMixed {
		n.leases.isMixed = isMixed
		names = append(names, n.leases.names()...)
		if isMixed && n.pace.Due("withholding hints") {
			n.log(slog.LevelInfo, "withholding lease hints until a member confirms support", "member", lacking)
		}
	}
	for _, name := range names {
		token, held := n.leases.token(name)
		n.publishLease(announcement{name, token}, held && !isMixed)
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

// publishLease adds an announcement to this node's metadata, or deletes it.
func (n *Node) publishLease(a announcement, isAnnounced bool) {
	key := hintKey(a.Lease)
	b, _ := codec.Encode(a) // it can always be encoded
	err := n.change("announce", a.Lease, func(values *store.Store) error {
		if !isAnnounced {
			values.Delete(time.Now(), key)
			return nil
		}
		return values.Set(time.Now(), key, b)
	})
	if message := "cannot announce a lease, so no node shows its holder"; err != nil && n.CloseCause() == nil && n.pace.Due(message) {
		n.log(slog.LevelWarn, message, "lease", a.Lease, "error", err)
	}
}

// ownLeases has the leases that this node holds. After a pause, the end of a lease can be reported later than its next acquisition, so
// the higher token decides.
type ownLeases struct {
	first chan struct{} // signaled when the node acquires a lease and held none; capacity 1

	publishing sync.Mutex // guards isMixed, and orders changes of the metadata; taken before the engine's lock and mu
	isMixed    bool       // a member lacked the feature HidesLeaseHints at the latest check

	mu             sync.Mutex       // guards what follows
	tokens         map[string]int64 // by lease
	acquired, lost uint64
}

func newOwnLeases() *ownLeases {
	return &ownLeases{first: make(chan struct{}, 1), tokens: map[string]int64{}}
}

func (o *ownLeases) begin(name string, token int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.tokens) == 0 {
		select {
		case o.first <- struct{}{}:
		default:
		}
	}
	o.tokens[name] = max(o.tokens[name], token)
	o.acquired++
}

func (o *ownLeases) end(name string, token int64, isLost bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.tokens[name] == token {
		delete(o.tokens, name)
	}
	if isLost {
		o.lost++
	}
}

func (o *ownLeases) token(name string) (token int64, held bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	token, held = o.tokens[name]
	return token, held
}

func (o *ownLeases) names() []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Collect(maps.Keys(o.tokens))
}

func (o *ownLeases) counts() (held int, acquired, lost uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.tokens), o.acquired, o.lost
}
