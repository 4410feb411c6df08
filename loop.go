package nekton

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"
	"time"
)

// A loop is one iteration over Node.Events or Watch. The cluster's lock guards its backlog.
type loop struct {
	subject
	backlog
	began time.Time
	wake  chan struct{} // capacity 1
}

// A subject is what a loop follows.
type subject struct {
	// classify returns Joined, Updated or Gone for a change of a member, or zero if that does not concern the loop.
	classify func(was, is *Member) EventKind

	isPrompt bool // see attach.PromptEvents
}

// classifyMember is the classify of Node.Events.
func classifyMember(was, is *Member) EventKind { return kindOf(isLive(*was), isLive(*is)) }

// kindOf returns the kind of a change, given whether a loop lists the member before and after it.
func kindOf(wasListed, isListed bool) EventKind {
	switch {
	case wasListed && isListed:
		return Updated
	case wasListed:
		return Gone
	case isListed:
		return Joined
	}
	return 0
}

// A loop follows quorum as a member with the name quorumEntry, which is live while the node has quorum. No member has the empty name.
const quorumEntry = ""

func quorumMember(has bool) *Member {
	if has {
		return &Member{Name: quorumEntry, State: Alive}
	}
	return &Member{Name: quorumEntry}
}

// notify notes in all loops that a member has changed. It is called with the lock held.
func (c *cluster) notify(was, is *Member) {
	now := time.Now()
	for l := range c.loops {
		c.notifyLoop(l, was, is, now)
	}
}

// notifyOfLeaving is notify for a member that has left, and whose final metadata is awaited. Only prompt loops get Gone now. The others
// get Updated, because Node.Members has changed. Usually no wait is needed, and Gone replaces that event before its turn.
func (c *cluster) notifyOfLeaving(was, left *Member) {
	now := time.Now()
	for l := range c.loops {
		if l.isPrompt {
			c.notifyLoop(l, was, left, now)
		} else if l.classify(was, left) == Gone {
			c.enqueue(l, change{kind: Updated, was: was, is: was, at: now})
		}
	}
}

// notifyOfLeft is notify for the end of that wait.
func (c *cluster) notifyOfLeft(was, left *Member) {
	now := time.Now()
	for l := range c.loops {
		if !l.isPrompt {
			c.notifyLoop(l, was, left, now)
		}
	}
}

// notifyLoop is notify for one loop.
func (c *cluster) notifyLoop(l *loop, was, is *Member, now time.Time) {
	if kind := l.classify(was, is); kind != 0 {
		c.enqueue(l, change{kind: kind, was: was, is: is, at: now})
	}
}

// enqueue adds a change to the backlog of a loop, and wakes it.
func (c *cluster) enqueue(l *loop, next change) {
	l.prune(c.snapshot().count, l.began)
	l.add(next)
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// events yields the events of a new loop.
func (c *cluster) events(ctx context.Context, self string, s subject) iter.Seq[Event] {
	return func(yield func(Event) bool) {
		l := c.addLoop(s)
		defer c.removeLoop(l)
		var events []Event
		for isOpen := true; isOpen; {
			select {
			case _, isOpen = <-l.wake:
			case <-ctx.Done():
				return
			}
			for events = c.takeEvents(l, self, events); len(events) > 0; events = c.takeEvents(l, self, events) {
				for _, e := range events {
					if ctx.Err() != nil || !yield(e) {
						return
					}
				}
			}
		}
	}
}

// addLoop registers a loop. Its first events are Joined for the current members, and MajorityGained if the node has quorum.
func (c *cluster) addLoop(s subject) *loop {
	c.mu.Lock()
	defer c.mu.Unlock()
	l := &loop{subject: s, began: time.Now(), wake: make(chan struct{}, 1)}
	if c.ended {
		close(l.wake)
		return l
	}

	none := new(Member)
	for m := range c.list().All() {
		c.notifyLoop(l, none, m, l.began)
	}
	if !l.isPrompt { // the Gone events of these members are still to come
		for _, name := range slices.Sorted(maps.Keys(c.leaving)) {
			c.notifyLoop(l, none, c.leaving[name].live, l.began)
		}
	}
	c.notifyLoop(l, none, quorumMember(c.majority.Load()), l.began)

	c.loops[l] = struct{}{}
	return l
}

func (c *cluster) removeLoop(l *loop) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.loops, l)
}

// end ends all loops, after their pending events.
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

// takeEvents returns a loop's next events, which are about one member or about quorum. It overwrites the previous ones.
func (c *cluster) takeEvents(l *loop, self string, previous []Event) []Event {
	c.applying.Lock()
	defer c.applying.Unlock()
	c.mu.Lock()
	defer c.mu.Unlock()

	clear(previous) // an idle loop must not keep old metadata in memory
	events := previous[:0]
	pending := l.takeFirst()
	for i, p := range pending {
		if i == len(pending)-1 && p.kind != Gone {
			p.is = cmp.Or(c.list().Get(p.is.Name), c.leaving[p.is.Name].live, p.is) // the latest state; quorumEntry has none
		}
		events = append(events, c.eventOf(p, self))
	}
	return events
}

// eventOf is called with the lock held.
func (c *cluster) eventOf(p change, self string) Event {
	e := Event{Kind: p.kind, Member: *p.is, Time: p.at}
	switch {
	case p.is.Name == quorumEntry:
		return c.quorumEvent(p.kind == Joined, self, p.at)
	case p.kind == Updated:
		e.Was = *p.was
	case p.kind == Gone:
		e.Time = p.is.Since
	}
	return e
}

// quorumEvent returns a MajorityGained or MajorityLost event. It is called with the lock held.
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
