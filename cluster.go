package nekton

import (
	"slices"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nekton-go/nekton/internal/inspect"
	"github.com/nekton-go/nekton/internal/tree"
	"github.com/nekton-go/nekton/swim/member"
)

// A cluster is a copy of the protocol's membership list, for the methods of [Node]. It is written under the engine's lock, and read
// without it.
type cluster struct {
	living   atomic.Pointer[snapshot]
	majority atomic.Bool

	// applying is held while the changes that one input has caused are written, and keeps the event loops from seeing a part of them.
	// It is taken after the engine's lock, and before mu.
	applying sync.Mutex

	mu       sync.Mutex // guards what follows
	members  map[string]*row
	departed []*row // the rows of members that failed or left, by Since
	maxGone  int    // the limit of departed; the protocol remembers as many
	loops    map[*loop]struct{}
	ended    bool
	stats    Stats // only Joined, Failed and Left
}

// A snapshot is an immutable list of the live members.
type snapshot struct {
	members tree.Map[*Member] // by name
	count   int
	hashed  *hashedNames // shared with later snapshots until a member joins or goes
}

// A row is a member, with counts of its joins and updates.
type row struct {
	*Member         // immutable
	joined, updated int
	last            *Member // as it was when it last failed or left
}

// set records a member's current state, and notifies the event loops if it has changed.
func (c *cluster) set(m Member) {
	c.mu.Lock()
	defer c.mu.Unlock()
	r := c.members[m.Name]
	if r == nil {
		r = &row{Member: &Member{}}
		c.members[m.Name] = r
	}
	same := isSame(&m, r.Member)
	if m.State == r.State {
		m.Since = r.Since
		if r.Why != nil && len(r.Why.Accusers) >= len(m.Why.Accusers) {
			m.Why = r.Why // keeps this node's health score from the time of the failed probe
		} else if same && m.Why != nil {
			c.replace(r, m) // another confirmation causes no event
		}
	}
	if same {
		if m.Instance != r.Instance || m.failures != r.failures || hintsDiffer(m.values, r.values) {
			c.replace(r, m) // these changes cause no event
		}
		return
	}
	switch was := living(*r.Member); {
	case !was && living(m):
		r.joined++
		c.stats.Joined++
	case was && m.State == Failed:
		c.stats.Failed++
	case was && m.State == Left:
		c.stats.Left++
	}
	r.updated++
	if c.replace(r, m); !living(m) {
		r.last = r.Member
	}
	c.tell(m.Name)
}

// setMissed records a departure that this node did not see itself. It causes no event and is not counted.
func (c *cluster) setMissed(m Member) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch r := c.members[m.Name]; {
	case r == nil:
		c.members[m.Name] = &row{Member: &Member{}}
		c.replace(c.members[m.Name], m)
	case !living(*r.Member):
		c.replace(r, m)
	}
}

// isSame reports whether a and b are equal in all that causes an event.
func isSame(a, b *Member) bool {
	for key := range a.values.Changed(b.values) {
		if !isHintKey(key) {
			return false
		}
	}
	return a.Addr == b.Addr && a.State == b.State && a.Release == b.Release
}

// replace changes the member of a row. It is called with the lock held.
func (c *cluster) replace(r *row, m Member) {
	live := *c.snapshot()
	if was := living(*r.Member); was && !living(m) {
		live.members, live.count, live.hashed = live.members.Without(m.Name), live.count-1, new(hashedNames)
	} else if !was && living(m) {
		live.count, live.hashed = live.count+1, new(hashedNames)
	}
	c.removeDeparted(r)
	if r.Member = &m; living(m) {
		live.members = live.members.With(m.Name, &m)
	} else {
		c.addDeparted(r)
	}
	c.living.Store(&live)
}

// restarted records that a new process has replaced a live member. The old process counts as left or failed.
func (c *cluster) restarted(name string, left bool, failures *inspect.Failures) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if r := c.members[name]; r != nil && living(*r.Member) {
		last, now := *r.Member, *r.Member
		r.last, last.failures, now.Since = &last, failures, time.Now()
		if last.State, last.Since = Failed, now.Since; left {
			last.State = Left
			c.stats.Left++
		} else {
			c.stats.Failed++
		}
		c.stats.Joined++
		r.joined++
		r.updated++
		c.replace(r, now)
		c.tell(name)
	}
}

// setMajority records whether the node has quorum.
func (c *cluster) setMajority(is bool) {
	if c.majority.Swap(is) != is {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.tell("")
	}
}

// failedLately reports whether a member failed so recently that it may be restarting.
func (c *cluster) failedLately(name string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	r := c.members[name]
	return r != nil && r.State == Failed && time.Since(r.Since) < restartTime
}

func living(m Member) bool { return m.State == Alive || m.State == Suspect }

// list returns the live members, sorted by name.
func (c *cluster) list() tree.Map[*Member] { return c.snapshot().members }

func (c *cluster) snapshot() *snapshot {
	if live := c.living.Load(); live != nil {
		return live
	}
	return &snapshot{hashed: new(hashedNames)}
}

// stateOf converts a state of the protocol core.
func stateOf(s member.State) State {
	return map[member.State]State{member.Alive: Alive, member.Suspect: Suspect, member.Dead: Failed, member.Left: Left}[s]
}

// rememberGone is how long members that failed or left are listed.
const rememberGone = 24 * time.Hour

// gone returns the members that failed or left, most recent first.
func (c *cluster) gone() []Member {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.forgetLocked()
	gone := make([]Member, 0, len(c.departed)) // in JSON, nil would be null
	for _, r := range slices.Backward(c.departed) {
		gone = append(gone, *r.Member)
	}
	return gone
}

// forget applies the limits on members that failed or left, and returns how many remain. Each departure applies them too, so a
// periodic call is needed only to free memory in a quiet cluster.
func (c *cluster) forget() (remaining int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.forgetLocked()
	return len(c.departed)
}

// forgetLocked drops the oldest departures beyond maxGone and rememberGone.
func (c *cluster) forgetLocked() {
	for len(c.departed) > c.maxGone || len(c.departed) > 0 && time.Since(c.departed[0].Since) > rememberGone {
		delete(c.members, c.departed[0].Name)
		c.departed[0], c.departed = nil, c.departed[1:]
	}
}

// addDeparted lists the row of a member that has failed or left. It is called with the lock held.
func (c *cluster) addDeparted(r *row) {
	c.departed = slices.Insert(c.departed, c.departedBy(r.Since), r)
	c.forgetLocked()
}

// removeDeparted takes a row off that list, if it is on it. It is called with the lock held.
func (c *cluster) removeDeparted(r *row) {
	if r.State != Failed && r.State != Left {
		return
	}
	for i := c.departedBy(r.Since) - 1; i >= 0; i-- {
		if c.departed[i] == r {
			c.departed = slices.Delete(c.departed, i, i+1)
			return
		}
	}
}

// departedBy returns the number of listed departures up to and including time t.
func (c *cluster) departedBy(t time.Time) int {
	return sort.Search(len(c.departed), func(i int) bool { return c.departed[i].Since.After(t) })
}
