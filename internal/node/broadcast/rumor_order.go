package broadcast

import (
	"maps"
	"slices"
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

// The rumors of a process without sequences are delivered in FIFO order. Gossip reorders them, so a message is held until its predecessors
// have arrived or are overdue. The upper bits of its number are a hash of the sender's life, and the lower bits count from 1. Ordering
// needs nothing else, so it also applies to a sender that is not listed yet, or has just restarted.
const (
	gapTimeout = time.Second // how long a message waits for its predecessors

	// firstTimeout replaces gapTimeout for the first message from a process, once backlogTime has passed. It is shorter, because the
	// predecessors may have been sent before this node joined, and then never arrive.
	firstTimeout = 250 * time.Millisecond

	maxHeld = 1 << 12 // how many messages are held at a time

	// backlogTime is how long after joining a node may still receive messages that were sent before: see rumors.expire.
	backlogTime = 2 * rumorTTL
)

// An order holds back the messages that have arrived too early.
type order struct {
	senders map[uint64]*progress // by sequenceKey
	held    []heldMessage        // in order of arrival
	joined  time.Duration        // when this node first listed another member; member.Never until then
}

// A progress is how far the rumors of one process have been delivered.
type progress struct {
	started bool          // a message has been delivered
	last    uint64        // the highest number delivered
	heard   time.Duration // when a message last arrived, or the sender was last seen listed
}

type heldMessage struct {
	Message
	progress *progress
	number   uint64
	until    time.Duration
}

// steps returns the distance from one message number of a process to another. It is negative if to precedes from.
func steps(from, to uint64) int {
	n := int((to - from) & countMask)
	if n > countMask/2 {
		n -= countMask + 1
	}
	return n
}

// isDue reports whether no predecessor of a message is missing.
func (s *progress) isDue(number uint64) bool {
	if !s.started {
		return number&countMask == 1
	}
	return steps(s.last, number) <= 1
}

// expectsBacklog reports whether this node has joined so recently that messages from before may still arrive.
func (o *order) expectsBacklog(now time.Duration) bool { return now-o.joined < backlogTime }

// takeProgress hands the messages of a process over to its sequence, which fetches the held ones again. It returns nil unless messages of
// that process have been delivered.
func (o *order) takeProgress(key uint64) *progress {
	s := o.senders[key]
	if s == nil {
		return nil
	}
	delete(o.senders, key)
	o.held = slices.DeleteFunc(o.held, func(h heldMessage) bool { return h.progress == s })
	if !s.started {
		return nil
	}
	return s
}

// maybeOvertakeRumors lets a sequence deliver its messages itself, once it is past those that were delivered as rumors.
func (s *sequence) maybeOvertakeRumors(seq uint64) {
	if s.asRumors != nil && steps(s.asRumors.last, seq) > 0 {
		s.asRumors = nil
	}
}

// reportMissedRumor takes a message of a sequence that the rumors have passed. If it was not among them, it is too late to deliver it.
func (b *Broadcaster) reportMissedRumor(s *sequence, seq uint64) {
	number := s.asRumors.last&^countMask | seq&countMask
	if !b.rumors.hasSeen(number) {
		b.due = append(b.due, Message{From: s.sender, Skipped: 1})
	}
}

// hold queues a message for delivery in order. It returns false if the message has no place in an order.
func (o *order) hold(now time.Duration, view member.View, m Message, number uint64) (held bool) {
	key, wait := sequenceKey(m.From, number), gapTimeout
	s := o.senders[key]
	if s == nil {
		// Release 0.1 uses random numbers. They match neither the listed life nor, as a rule, the count of a new process.
		if from := view.Get(m.From); from.State.Live() && number&^countMask != firstNumber(from) && number&countMask > maxRumors {
			return false
		}
		s = &progress{}
		o.senders[key] = s
		if !o.expectsBacklog(now) {
			wait = firstTimeout
		}
	}
	s.heard = now
	o.held = append(o.held, heldMessage{m, s, number, now + wait})
	return true
}

// appendDue appends the messages that are due or overdue. It returns when to call it again.
//
// A message that arrives after a successor was delivered is delivered late, with one exception. A node that has just joined still
// receives stray copies of what older members sent before. It is not owed those, and skips them to keep the order.
func (o *order) appendDue(due []Message, now time.Duration, view member.View) (_ []Message, again time.Duration) {
	for {
		i := slices.IndexFunc(o.held, func(h heldMessage) bool { return h.progress.isDue(h.number) })
		if i < 0 {
			i, again = o.overdue(now)
		}
		if i < 0 {
			return due, again
		}
		h, s := o.held[i], o.held[i].progress
		o.held = slices.Delete(o.held, i, i+1)
		switch {
		case !s.started || steps(s.last, h.number) > 0:
			s.started = true
			s.last = h.number
		case o.expectsBacklog(now) && predates(view, h.From):
			continue
		}
		due = append(due, h.Message)
	}
}

// overdue returns the index of the message to continue with when one has waited too long: the earliest of the same process. It returns -1
// if all messages can wait until the time again.
func (o *order) overdue(now time.Duration) (first int, again time.Duration) {
	first = -1
	again = member.Never
	for _, h := range o.held {
		again = min(again, h.until)
	}
	if again > now && len(o.held) <= maxHeld {
		return first, again
	}
	late := slices.IndexFunc(o.held, func(h heldMessage) bool { return h.until == again })
	for i, h := range o.held {
		if h.progress == o.held[late].progress && (first < 0 || steps(o.held[first].number, h.number) < 0) {
			first = i
		}
	}
	return first, again
}

// expire drops the progress of processes that are not listed and have been silent for seenTTL.
func (o *order) expire(now time.Duration, view member.View) {
	if len(o.senders) == 0 {
		return
	}
	for m := range view.All() {
		if s := o.senders[sequenceKey(m.Name, firstNumber(m))]; s != nil && m.State.Live() {
			s.heard = now
		}
	}
	maps.DeleteFunc(o.senders, func(_ uint64, s *progress) bool { return now-s.heard >= seenTTL })
}
