package node

import (
	"bytes"
	"maps"
	"slices"
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

// The broadcasts of one process are delivered in FIFO order. Gossip reorders them, so a message is held until its predecessors have
// arrived or are overdue. The upper bits of a message's number are a hash of the sender's life, and the lower bits count from 1.
// Ordering needs nothing else, so it also applies to a sender that is not listed yet, or has just restarted.
const (
	countBits = 20
	countMask = 1<<countBits - 1

	longestGap = time.Second            // how long a message waits for its predecessors
	firstGap   = 250 * time.Millisecond // the same for the first message from a process, after backlogTime: there may be none to come
	maxHeld    = 1 << 12                // how many messages are held at a time

	// backlogTime is how long after joining a node may still receive messages that were sent before: see forgetMessages.
	backlogTime = 2 * sweepInterval
)

// An order holds back the messages that have arrived too early.
type order struct {
	sequences map[uint64]*sequence // by sequenceKey
	held      []heldMessage        // in order of arrival
	joined    time.Duration        // when this node first listed another member; member.Never until then
}

// A sequence is the progress in the messages of one process.
type sequence struct {
	started bool          // a message has been delivered
	last    uint64        // the highest number delivered
	heard   time.Duration // when a message last arrived, or the sender was last seen listed
}

type heldMessage struct {
	sender   string
	sequence *sequence
	number   uint64
	piece    []byte
	until    time.Duration
}

// noneYet is the number before that of the first message that a member sends in a life.
func noneYet(m member.Member) uint64 {
	return member.Hash(m.Name, m.Stamp.Generation, m.Stamp.Boot, countBits) &^ countMask
}

// next is the number after another one.
func next(number uint64) uint64 { return number&^countMask | (number+1)&countMask }

// steps is how far a number is after another one of the same sequence. It is negative if it is before that.
func steps(from, to uint64) int {
	n := int((to - from) & countMask)
	if n > countMask/2 {
		n -= countMask + 1
	}
	return n
}

func sequenceKey(sender string, number uint64) uint64 { return member.Hash(sender, number&^countMask) }

// isDue reports whether no predecessor of a message is missing.
func (s *sequence) isDue(number uint64) bool {
	if !s.started {
		return number&countMask == 1
	}
	return steps(s.last, number) <= 1
}

// expectsBacklog reports whether this node has joined so recently that messages from before may still arrive.
func (o *order) expectsBacklog(now time.Duration) bool { return now-o.joined < backlogTime }

// predatesUs reports whether a member may have sent messages before this node started. One that is not listed may have.
func (n *Node) predatesUs(name string) bool {
	view := n.core.View()
	return startedBefore(view.Get(name).Stamp.Boot, view.Self().Stamp.Boot)
}

// startedBefore reports whether one process started more than a second before another, by their boots.
func startedBefore(a, b uint64) bool {
	const second = 1000 << 8 // see member.NewLife
	return a < b && b-a > second
}

// holdMessage queues a message for delivery in order.
func (n *Node) holdMessage(now time.Duration, sender string, number uint64, piece []byte) {
	key, wait := sequenceKey(sender, number), longestGap
	s := n.order.sequences[key]
	if s == nil {
		m := n.core.View().Get(sender)
		// The first release uses random numbers. They match neither the listed life nor, as a rule, the count of a new process.
		if m.State.Live() && number&^countMask != noneYet(m) && number&countMask > maxMessages {
			n.deliverMessage(now, piece)
			return
		}
		s = &sequence{}
		n.order.sequences[key] = s
		if !n.order.expectsBacklog(now) {
			wait = firstGap
		}
	}
	s.heard = now
	n.order.held = append(n.order.held, heldMessage{sender, s, number, bytes.Clone(piece), now + wait})
}

// handleMessages delivers all messages that are due or overdue. It returns when to call it again.
//
// A message that arrives after a successor was delivered is delivered late, with one exception. A node that has just joined still
// receives stray copies of what older members sent before. It is not owed those, and skips them to keep the order.
func (n *Node) handleMessages(now time.Duration) (again time.Duration) {
	o := &n.order
	for {
		i := slices.IndexFunc(o.held, func(h heldMessage) bool { return h.sequence.isDue(h.number) })
		if i < 0 {
			if i, again = o.overdue(now); i < 0 {
				return again
			}
		}
		h, s := o.held[i], o.held[i].sequence
		o.held = slices.Delete(o.held, i, i+1)
		switch {
		case !s.started || steps(s.last, h.number) > 0:
			s.started, s.last = true, h.number
		case o.expectsBacklog(now) && n.predatesUs(h.sender):
			continue
		}
		n.deliverMessage(now, h.piece)
	}
}

// overdue finds the message to continue with when one has waited too long: the earliest of the same sequence. It returns -1 if all
// can wait until again.
func (o *order) overdue(now time.Duration) (first int, again time.Duration) {
	first, again = -1, member.Never
	for _, h := range o.held {
		again = min(again, h.until)
	}
	if again > now && len(o.held) <= maxHeld {
		return first, again
	}
	late := slices.IndexFunc(o.held, func(h heldMessage) bool { return h.until == again })
	for i, h := range o.held {
		if h.sequence == o.held[late].sequence && (first < 0 || steps(o.held[first].number, h.number) < 0) {
			first = i
		}
	}
	return first, again
}

// forgetSequences drops the sequences of processes that are not listed and have been silent for seenTTL.
func (n *Node) forgetSequences(now time.Duration) {
	if len(n.order.sequences) == 0 {
		return
	}
	for m := range n.core.View().All() {
		if s := n.order.sequences[sequenceKey(m.Name, noneYet(m))]; s != nil && m.State.Live() {
			s.heard = now
		}
	}
	maps.DeleteFunc(n.order.sequences, func(_ uint64, s *sequence) bool { return now-s.heard >= seenTTL })
}
