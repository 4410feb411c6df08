package nekton

import (
	"context"
	"iter"
	"slices"
	"sync"
	"sync/atomic"
	"time"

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
		if hintsDiffer(m.values, r.values) {
			c.replace(r, m) // so that the next comparison does not visit these changes again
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
func (c *cluster) restarted(name string, left bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if r := c.members[name]; r != nil && living(*r.Member) {
		last, now := *r.Member, *r.Member
		r.last, now.Since = &last, time.Now()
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

// A loop is one iteration over Node.Events. It keeps the state that it has delivered, and the names of the members that have
// changed since. So at most two events are pending per member: Gone, and then Joined.
type loop struct {
	waiting []string // "" stands for a change of quorum
	waits   map[string]bool
	told    map[string]delivered
	inMajor bool
	wake    chan struct{} // capacity 1
}

// delivered is the state of a live member that a loop has last reported.
type delivered struct {
	row
	current *row // outlives the row's entry in cluster.members, so that the loop can still report Gone
}

// tell marks a member as changed in all loops, and wakes them. It is called with the lock held.
func (c *cluster) tell(name string) {
	for l := range c.loops {
		l.add(name)
		c.prune(l)
		select {
		case l.wake <- struct{}{}:
		default:
		}
	}
}

// prune bounds the backlog of a stalled loop. It drops the members that joined, went and were forgotten without an event.
func (c *cluster) prune(l *loop) {
	if len(l.waiting) <= 2*(len(c.members)+len(l.told)) {
		return
	}
	l.waiting = slices.DeleteFunc(l.waiting, func(name string) bool {
		if _, known := l.told[name]; known || name == "" || c.members[name] != nil {
			return false
		}
		delete(l.waits, name)
		return true
	})
}

func (l *loop) add(name string) {
	if !l.waits[name] {
		l.waits[name] = true
		l.waiting = append(l.waiting, name)
	}
}

// done takes the first name off the list.
func (l *loop) done() {
	delete(l.waits, l.waiting[0])
	l.waiting = l.waiting[1:]
}

// events implements Node.Events.
func (c *cluster) events(ctx context.Context, self string) iter.Seq[Event] {
	return func(yield func(Event) bool) {
		l := c.enter()
		defer c.exit(l)
		for {
			for e, ok := c.next(l, self); ok; e, ok = c.next(l, self) {
				if ctx.Err() != nil || !yield(e) {
					return
				}
			}
			select {
			case _, open := <-l.wake:
				if !open {
					return
				}
			case <-ctx.Done():
				return
			}
		}
	}
}

// enter registers a loop. Its first events are Joined for the current members.
func (c *cluster) enter() *loop {
	c.mu.Lock()
	defer c.mu.Unlock()
	l := &loop{waits: map[string]bool{}, told: map[string]delivered{}, wake: make(chan struct{}, 1)}
	if c.ended {
		close(l.wake)
		return l
	}
	for m := range c.list().All() {
		l.add(m.Name)
	}
	l.add("")
	c.loops[l] = struct{}{}
	return l
}

func (c *cluster) exit(l *loop) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.loops, l)
}

// end ends all loops.
func (c *cluster) end() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ended = true
	c.majority.Store(false) // a closed node has no quorum
	for l := range c.loops {
		close(l.wake)
		delete(c.loops, l)
	}
}

// next returns a loop's next event: the difference between the state that it has delivered and the current one.
func (c *cluster) next(l *loop, self string) (e Event, ok bool) {
	c.applying.Lock()
	defer c.applying.Unlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(l.waiting) > 0 {
		name := l.waiting[0]
		if name == "" {
			l.done()
			if now := c.majority.Load(); now != l.inMajor {
				l.inMajor = now
				kind := MajorityLost
				if now {
					kind = MajorityGained
				}
				e = Event{Kind: kind, Member: Member{Name: self, State: Left}, Time: time.Now()}
				if r := c.members[self]; r != nil { // a closed node is forgotten like any other
					e.Member = *r.Member
				}
				return e, true
			}
			continue
		}
		told, known := l.told[name] // has only live members
		r := c.members[name]
		switch {
		case known && (told.joined != told.current.joined || !living(*told.current.Member)): // it failed or left, and may have rejoined
			delete(l.told, name)
			return Event{Kind: Gone, Member: *told.current.last, Time: told.current.last.Since}, true
		case r == nil || told.updated == r.updated:
			l.done()
		case living(*r.Member):
			l.told[name] = delivered{*r, r}
			if !known {
				return Event{Kind: Joined, Member: *r.Member, Time: time.Now()}, true
			}
			if isSame(told.Member, r.Member) { // for example, it was Suspect in between
				continue
			}
			return Event{Kind: Updated, Member: *r.Member, Time: time.Now(), Was: *told.Member}, true
		default:
			l.done() // it joined and went between two events, or Gone was delivered already
		}
	}
	return Event{}, false
}

// stateOf converts a state of the protocol core.
func stateOf(s member.State) State {
	return map[member.State]State{member.Alive: Alive, member.Suspect: Suspect, member.Dead: Failed, member.Left: Left}[s]
}
