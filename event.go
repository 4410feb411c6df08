package nekton

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/nekton-go/nekton/internal/attach/hints"
	"github.com/nekton-go/nekton/internal/logs"
	"github.com/nekton-go/nekton/types"
)

// An Event is a change of membership, metadata or quorum.
type Event struct {
	Kind   EventKind
	Member Member    // the member after the event; this node for MajorityGained and MajorityLost
	Time   time.Time // when this node learned of the change; for the first events of a loop, when the loop began
	Was    Member    `json:"-"` // for Updated, the member as this loop last saw it
}

// String returns a line such as "web-2 joined". If the member is not Alive, its state follows, as in "web-2 gone: failed". An
// update lists what changed (state, address, version, zone or metadata keys), as in "web-2 updated: alive". A name with spaces is quoted.
func (e Event) String() string {
	text := fmt.Sprintf("%s %v", logs.Word(e.Member.Name), e.Kind)
	if e.Member.State != Alive {
		return fmt.Sprintf("%s: %v", text, e.Member.State)
	}
	if news := e.news(); len(news) > 0 {
		return logs.Cut(fmt.Sprintf("%s: %s", text, strings.Join(news, ", ")), maxNews)
	}
	return text
}

// maxNews is the longest text of an event, in bytes.
const maxNews = 1 << 10

// news lists what an Updated event has changed.
func (e Event) news() (list []string) {
	if e.Kind != Updated || e.Was.Name == "" {
		return nil
	}
	if e.Was.State != e.Member.State {
		list = append(list, e.Member.State.String())
	}
	if e.Was.Addr != e.Member.Addr {
		list = append(list, fmt.Sprint("at ", e.Member.Addr))
	}
	if e.Was.Release != e.Member.Release {
		list = append(list, "runs "+e.Member.Release)
	}
	if e.Was.Zone != e.Member.Zone {
		list = append(list, "in zone "+logs.Word(e.Member.Zone))
	}
	var keys []string
	for key := range e.Member.values.Changed(e.Was.values) {
		if hints.IsKey(key) {
			continue
		}
		if key == checkKey {
			list = append(list, describeCheck(e.Was, e.Member))
			continue
		}
		word := logs.Word(string(key))
		if _, has := e.Member.values.Get(key); !has {
			word = "no " + word
		}
		keys = append(keys, word)
	}
	slices.Sort(keys)
	return append(list, keys...)
}

// An EventKind is the type of an [Event].
type EventKind int

const (
	Joined         EventKind = iota + 1 // a member joined; its metadata is present unless that takes several seconds to arrive
	Updated                             // its metadata, address, version or zone changed, or it became Suspect or Alive again
	Gone                                // it failed or left; Member.State says which
	MajorityGained                      // this node gained quorum
	MajorityLost                        // this node lost quorum
)

// String returns the name of the kind in lower case.
func (k EventKind) String() string {
	return name(int(k), "joined", "updated", "gone", "gained the majority", "lost the majority")
}

// describeCheck describes a change in the result of a member's Check.
func describeCheck(was, is Member) string {
	if text := is.Problem(); text != "" {
		return "not well: " + logs.Sentence(text)
	}
	if was.Problem() == notChecked {
		return "first check passed"
	}
	return "well again"
}

// A Value is one member's metadata value for the key passed to [Watch].
type Value[T any] struct {
	Member Member
	Value  T
	Err    error // as returned by [Get]; [ErrNoValue] if the member deleted the key or is gone
}

// Watch follows one metadata key across all members. It yields the current values, and then each change. If a value changes several
// times while the loop body is running, only the latest is delivered. The loop ends when ctx ends or the node is closed.
//
//	backends := map[string]string{}
//	for v := range nekton.Watch[string](ctx, node, "http") {
//		if backends[v.Member.Name] = v.Value; v.Err != nil {
//			delete(backends, v.Member.Name)
//		}
//	}
func Watch[T any](ctx context.Context, node *Node, key string) iter.Seq[Value[T]] {
	return func(yield func(Value[T]) bool) {
		told := map[string][]byte{} // encoded, by member
		for e := range node.Events(ctx) {
			name := e.Member.Name
			value, there := e.Member.values.Get(types.StoreKey(key))
			switch e.Kind {
			case Joined, Updated:
			case Gone:
				value, there = nil, false
			default:
				continue
			}
			before, known := told[name]
			if there == known && bytes.Equal(value, before) {
				continue
			}
			v := Value[T]{Member: e.Member, Err: ErrNoValue}
			if delete(told, name); there {
				told[name] = value
				v.Value, v.Err = Get[T](e.Member, key)
			}
			if !yield(v) {
				return
			}
		}
	}
}

// A loop is one iteration over Node.Events. It keeps only the members that have changed since it last reported them, and it has
// reported all others as they are. So at most two events are pending per member: Gone, and then Joined.
type loop struct {
	backlog
	isPrompt bool // see attach.PromptEvents
	inMajor  bool
	wake     chan struct{} // capacity 1
}

// A backlog is what a loop has yet to report. The zero value is empty.
type backlog struct {
	waiting []string // the names in order; "" stands for a change of quorum
	changes map[string]change
	pruned  int // the length of waiting after the last call of prune
}

// A change is what a loop needs besides the current state of a member.
type change struct {
	told *Member   // as it was last reported; nil unless it was live
	gone *Member   // if it has failed or left since then, as it was at that time
	at   time.Time // of the join that is still to be reported, or else of the latest change
}

// tell notes in all loops that a member has changed from was to m, and wakes them. It is called with the lock held.
func (c *cluster) tell(was, m *Member) {
	now := time.Now()
	for l := range c.loops {
		c.tellLoop(l, was, m, now)
	}
}

func (c *cluster) tellLoop(l *loop, was, m *Member, now time.Time) {
	l.add(was, m, now)
	c.prune(l)
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// liveFor returns a member unless it is gone for a loop. It is called with the lock held.
func (c *cluster) liveFor(l *loop, name string) *Member {
	if m := c.list().Get(name); m != nil || l.isPrompt {
		return m
	}
	return c.leaving[name].live
}

// prune bounds the backlog of a stalled loop. It drops the members that joined and went without an event.
func (c *cluster) prune(l *loop) {
	if len(l.waiting) <= 2*max(l.pruned, c.snapshot().count) {
		return
	}
	l.waiting = slices.DeleteFunc(l.waiting, func(name string) bool {
		if name == "" || l.changes[name].told != nil || c.liveFor(l, name) != nil {
			return false
		}
		delete(l.changes, name)
		return true
	})
	l.pruned = len(l.waiting)
}

func (b *backlog) add(was, m *Member, now time.Time) {
	if b.changes == nil {
		b.changes = map[string]change{}
	}
	pending, waits := b.changes[m.Name]
	if !waits {
		b.waiting = append(b.waiting, m.Name)
	}
	followsJoin := waits && living(*was) && (pending.told == nil || pending.gone != nil)
	if !followsJoin {
		pending.at = now
	}
	if !waits && living(*was) {
		pending.told = was
	}
	if pending.told != nil && !living(*m) {
		pending.gone = m
	}
	b.changes[m.Name] = pending
}

// done takes the first name off the list.
func (b *backlog) done() {
	delete(b.changes, b.waiting[0])
	b.waiting = b.waiting[1:]
	if len(b.waiting) == 0 {
		*b = backlog{} // a map never shrinks, and this one starts with all members
	}
}

// events implements Node.Events.
func (c *cluster) events(ctx context.Context, self string, isPrompt bool) iter.Seq[Event] {
	return func(yield func(Event) bool) {
		l := c.enter(isPrompt)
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
func (c *cluster) enter(isPrompt bool) *loop {
	c.mu.Lock()
	defer c.mu.Unlock()
	l := &loop{isPrompt: isPrompt, wake: make(chan struct{}, 1)}
	if c.ended {
		close(l.wake)
		return l
	}
	var none Member
	now := time.Now()
	for m := range c.list().All() {
		l.add(&none, m, now)
	}
	for _, name := range slices.Sorted(maps.Keys(c.leaving)) { // their Gone is still to come
		l.add(&none, c.leaving[name].live, now)
	}
	l.add(&none, &none, now)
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
		pending := l.changes[name]
		if pending.gone != nil {
			l.changes[name] = change{at: pending.at} // it may have rejoined
			return Event{Kind: Gone, Member: *pending.gone, Time: pending.gone.Since}, true
		}
		l.done()
		switch m := c.liveFor(l, name); {
		case name == "" && l.inMajor != c.majority.Load():
			l.inMajor = !l.inMajor
			return c.quorumEvent(l.inMajor, self, pending.at), true
		case m == nil: // it joined and went between two events, or Gone was delivered already
		case pending.told == nil:
			return Event{Kind: Joined, Member: *m, Time: pending.at}, true
		case !isSame(pending.told, m): // not if it was only Suspect in between, for example
			return Event{Kind: Updated, Member: *m, Time: pending.at, Was: *pending.told}, true
		}
	}
	return Event{}, false
}

// quorumEvent is called with the lock held.
func (c *cluster) quorumEvent(gained bool, self string, at time.Time) Event {
	e := Event{Kind: MajorityLost, Member: *c.find(self), Time: at}
	if gained {
		e.Kind = MajorityGained
	}
	if e.Member.State == 0 { // a closed node is forgotten like any other
		e.Member = Member{Name: self, State: Left}
	}
	return e
}
