package nekton

import (
	"cmp"
	"log/slog"
	"maps"
	"slices"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nekton-go/nekton/internal/attach"
	"github.com/nekton-go/nekton/internal/attach/hints"
	"github.com/nekton-go/nekton/internal/inspect"
	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/internal/tree"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/types"
)

// A cluster is a copy of the protocol's membership list, for the methods of [Node]. It is written under the engine's lock, and read
// without it.
type cluster struct {
	living   atomic.Pointer[snapshot]
	majority atomic.Bool

	// applying is held while the changes that one input has caused are written, and keeps the event loops from seeing a part of them.
	// It is taken after the engine's lock, and before mu.
	applying sync.Mutex

	mu         sync.Mutex                 // guards what follows
	leaving    map[string]leaver          // the members that have left, and whose final metadata is awaited
	departed   []*Member                  // the members that failed or left, by Since
	goneByName map[string]*Member         // the same members
	excerpts   map[string]inspect.Excerpt // of those that have failed, once their metadata is dropped
	maxGone    int                        // the limit of departed; the protocol remembers as many
	loops      map[*loop]struct{}
	ended      bool
}

// A snapshot is an immutable list of the live members.
type snapshot struct {
	members tree.Map[*Member] // by name
	count   int
	hashed  *hashedNames // shared with later snapshots until a member joins or goes
}

// A leaver is no longer a live member, but its Gone event and its entry among the departed have to wait.
type leaver struct {
	live *Member // as it was last listed
	left *Member // the same, from the time of its leave
}

func newCluster(maxGone int) *cluster {
	return &cluster{
		leaving: map[string]leaver{}, goneByName: map[string]*Member{}, excerpts: map[string]inspect.Excerpt{},
		loops: map[*loop]struct{}{}, maxGone: maxGone,
	}
}

func (s *snapshot) with(m *Member) *snapshot {
	next := &snapshot{members: s.members.With(m.Name, m), count: s.count, hashed: s.hashed}
	if s.members.Get(m.Name) == nil {
		next.count++
		next.hashed = new(hashedNames)
	}
	return next
}

func (s *snapshot) without(name string) *snapshot {
	if s.members.Get(name) == nil {
		return s
	}
	return &snapshot{members: s.members.Without(name), count: s.count - 1, hashed: new(hashedNames)}
}

// find returns a live or departed member, which is immutable. Its state is zero if there is none. It is called with the lock held.
func (c *cluster) find(name string) *Member {
	if m := cmp.Or(c.list().Get(name), c.goneByName[name]); m != nil {
		return m
	}
	return &Member{}
}

// set records a member's current state, and notifies the event loops if it has changed.
func (c *cluster) set(m Member) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.endLeave(&m)
	was := c.find(m.Name)
	if m.State == was.State {
		m.Since = was.Since
		if was.Why != nil && len(was.Why.Accusers) >= len(m.Why.Accusers) {
			m.Why = was.Why // keeps this node's health score from the time of the failed probe
		}
	}
	if isSame(&m, was) {
		if m.Why != was.Why || m.Instance != was.Instance || m.failures != was.failures || hints.Differ(m.values, was.values) {
			c.replace(was, &m) // these changes cause no event
		}
		return
	}
	c.replace(was, &m)
	c.tell(was, &m)
}

// beginLeave takes a member that has left off the list, and returns it. It returns nil if the member was not listed.
func (c *cluster) beginLeave(name string) *Member {
	c.mu.Lock()
	defer c.mu.Unlock()
	was := c.list().Get(name)
	if was == nil {
		return nil
	}
	left := *was
	left.State = Left
	left.Since = time.Now()
	left.Why = nil
	c.leaving[name] = leaver{live: was, left: &left}
	c.living.Store(c.snapshot().without(name))
	for l := range c.loops {
		if l.isPrompt {
			c.tellLoop(l, was, &left, left.Since)
		}
	}
	return &left
}

// endLeave reports the leave of a member, if that was waiting for its next state. It is called with the lock held.
func (c *cluster) endLeave(next *Member) {
	l, isLeaving := c.leaving[next.Name]
	if !isLeaving {
		return
	}
	delete(c.leaving, next.Name)
	last := *l.left
	if next.State == Left { // otherwise a new process has overtaken the final metadata
		last = *next
	}
	c.addDeparted(&last)
	c.tell(l.live, &last)
}

// setMissed records a departure that this node did not see itself. It causes no event and is not counted.
func (c *cluster) setMissed(m Member) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.endLeave(&Member{Name: m.Name})
	if was := c.find(m.Name); !living(*was) {
		c.replace(was, &m)
	}
}

// isSame reports whether a and b are equal in all that causes an event.
func isSame(a, b *Member) bool {
	for key := range a.values.Changed(b.values) {
		if !hints.IsKey(key) {
			return false
		}
	}
	return a.Addr == b.Addr && a.State == b.State && a.Release == b.Release && a.Zone == b.Zone
}

// replace lists m instead of was. It is called with the lock held.
func (c *cluster) replace(was, m *Member) {
	c.keepExcerpt(was, m)
	c.removeDeparted(was)
	if living(*m) {
		c.living.Store(c.snapshot().with(m))
	} else {
		c.living.Store(c.snapshot().without(m.Name))
		c.addDeparted(m)
	}
}

// keepExcerpt saves what queries need of a failed member whose metadata is being dropped. It is called with the lock held.
func (c *cluster) keepExcerpt(was, m *Member) {
	switch {
	case was.State != Failed || m.State != Failed:
		delete(c.excerpts, m.Name)
	case was.hasValues() && !m.hasValues():
		c.excerpts[m.Name] = inspect.NewExcerpt(shownValues(was))
	}
}

func (c *cluster) excerpt(name string) inspect.Excerpt {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.excerpts[name]
}

// restarted records that a new process has replaced a live member. The old process counts as left or failed.
func (c *cluster) restarted(name string, left bool, failures *inspect.Failures) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if was := c.list().Get(name); was != nil {
		last, now := *was, *was
		now.Since = time.Now()
		last.State, last.Since, last.failures = Failed, now.Since, failures
		if left {
			last.State = Left
		}
		c.replace(was, &now)
		c.tell(was, &last)
		c.tell(&last, &now)
	}
}

// setMajority records whether the node has quorum.
func (c *cluster) setMajority(is bool) {
	if c.majority.Swap(is) != is {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.tell(&Member{}, &Member{})
	}
}

// failed returns a member that has failed. Its state is zero if there is none.
func (c *cluster) failed(name string) Member {
	c.mu.Lock()
	defer c.mu.Unlock()
	if m := c.goneByName[name]; m != nil && m.State == Failed {
		return *m
	}
	return Member{}
}

// failedLately reports whether a member failed so recently that it may be restarting.
func (c *cluster) failedLately(name string) bool {
	m := c.failed(name)
	return m.State == Failed && time.Since(m.Since) < restartTime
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
	for _, m := range slices.Backward(c.departed) {
		gone = append(gone, *m)
	}
	return gone
}

// forget applies the limits on members that failed or left, and returns how many remain. Each departure applies them too, so a
// periodic call is needed only to free memory in a quiet cluster.
func (c *cluster) forget() (remaining int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.forgetLocked()
	maps.DeleteFunc(c.excerpts, func(name string, _ inspect.Excerpt) bool {
		return time.Since(c.find(name).Since) > inspect.ExcerptLifetime
	})
	return len(c.departed)
}

// forgetLocked drops the oldest departures beyond maxGone and rememberGone.
func (c *cluster) forgetLocked() {
	for len(c.departed) > c.maxGone || len(c.departed) > 0 && time.Since(c.departed[0].Since) > rememberGone {
		delete(c.goneByName, c.departed[0].Name)
		c.departed[0], c.departed = nil, c.departed[1:]
	}
}

// addDeparted lists a member that has failed or left. It is called with the lock held.
func (c *cluster) addDeparted(m *Member) {
	c.departed, c.goneByName[m.Name] = slices.Insert(c.departed, c.departedBy(m.Since), m), m
	c.forgetLocked()
}

// removeDeparted takes a member off that list, if it is on it. It is called with the lock held.
func (c *cluster) removeDeparted(m *Member) {
	if c.goneByName[m.Name] != m {
		return
	}
	delete(c.goneByName, m.Name)
	for i := c.departedBy(m.Since) - 1; i >= 0; i-- {
		if c.departed[i] == m {
			c.departed = slices.Delete(c.departed, i, i+1)
			return
		}
	}
}

// departedBy returns the number of listed departures up to and including time t.
func (c *cluster) departedBy(t time.Time) int {
	return sort.Search(len(c.departed), func(i int) bool { return c.departed[i].Since.After(t) })
}

// follow handles events of the engine, which calls it with its lock held.
func (n *Node) follow(now time.Duration, us *node.Node, events []node.Event) {
	n.cluster.applying.Lock()
	defer n.cluster.applying.Unlock()
	for _, e := range events {
		switch e.Kind {
		case node.Changed:
			m := e.Change.Member
			if e.Change.Replaced {
				n.log(slog.LevelError, "duplicate node name: replaced by a newer process, shutting down; Config.Name must be unique",
					"name", n.name, "addr", m.Addr, "other", e.Change.Heir.Addr)
				go n.stop(false, ErrReplaced) // in another goroutine, because stop waits for this one
			}
			if _, listed := n.Member(m.Name); listed && e.Change.Restarted && e.Change.Was.Live() && m.Name != n.name {
				n.cluster.restarted(m.Name, e.Left, n.inspector.Failures(m.Name))
				n.membership.NoteRestart(m.Claim, e.Left)
			}
			n.show(us, m.Name)
		case node.Leaving:
			if m := n.cluster.beginLeave(e.Name); m != nil {
				n.hints.Update(e.Name, m.values, false)
				n.membership.NoteState(true, member.Claim{Name: m.Name, Addr: m.Addr, State: member.Left}, nil)
			}
		case node.Published:
			n.show(us, e.Name)
		case node.Missed:
			if d, ok := us.Missed(e.Name); ok {
				n.cluster.setMissed(missedMember(now, d))
			}
		case node.Status:
			n.logQuorum(us)
			n.cluster.setMajority(us.Quorum.InQuorum())
		case node.NewVoters:
			attach.NoteNewVoters(n.attached)
		case node.Message:
			n.server.EnqueueBroadcast(e.Name, e.Text)
		case node.Skipped:
			n.server.NoteLostBroadcasts(e.Name, e.Count)
		case node.Conflict:
			const message = "duplicate node name: this node replaces an older process; Config.Name must be unique"
			if n.pace.Due(message) {
				self, _ := n.Member(n.name)
				n.log(slog.LevelWarn, message, "name", n.name, "addr", self.Addr, "other", e.Rival.Addr)
			}
		case node.Rejected:
			if message := "dropped metadata or a broadcast from a member"; n.pace.Due(message) {
				n.log(slog.LevelWarn, message, "member", e.Name, "error", e.Err)
			}
		}
	}
}

// show copies a member's current state to n.cluster.
func (n *Node) show(us *node.Node, name string) {
	m := us.Core().View().Get(name)
	if m.State == member.Unknown {
		return
	}
	_, listed := n.Member(name)
	if _, missed := us.Missed(name); missed && !listed {
		return // the row is about an earlier process
	}
	if name == n.name && m.Addr.Addr().IsUnspecified() {
		m.Addr = n.likely
	}
	shown := Member{
		Name: name, Addr: m.Addr, State: stateOf(m.State), Since: time.Now(), Instance: m.Stamp.Boot, Release: us.Release(name),
		Zone: us.Zone(name), Why: inspect.Why(us, &m), values: us.Values.Map(types.NodeId(name)), failures: n.inspector.Failures(name),
	}
	n.hints.Update(name, shown.values, shown.State == Alive && !us.Voting.IsOutranked(name))
	n.cluster.set(shown)
	n.membership.NoteState(listed, m.Claim, shown.Why)
}

// missedMember describes a member whose departure this node has learned from a peer.
func missedMember(now time.Duration, d node.Departure) Member {
	m := Member{Name: d.Name, Addr: d.Addr, State: stateOf(d.State), Since: time.Now().Add(d.Since - now), Instance: d.Life.Boot}
	if m.State == Failed {
		m.Why = &report.Why{Told: true}
	}
	return m
}
