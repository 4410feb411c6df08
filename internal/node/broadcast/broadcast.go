// Package broadcast delivers the application's messages to all members, in the order of each sender. It performs no I/O: inputs take
// the time and a view of the members, and return an [Outcome].
package broadcast

import (
	"errors"
	"time"

	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
)

// A Broadcaster is the state of one run of a node. It is not safe for concurrent use.
type Broadcaster struct {
	self     string
	fanOut   int // members that a round of gossip goes to
	maxPiece int // bytes that fit into a packet
	rumors   rumors
	order    order
	out      Outcome // of the current input
}

// A Message is a broadcast to deliver, or the report of one that was rejected.
type Message struct {
	From string
	Text []byte
	Err  error
}

// An Outcome is what the caller has to do after an input. It is valid until the next input.
type Outcome struct {
	Messages []Message
	Gossip   bool // there is a rumor that no packet has carried yet
}

var errFlood = errors.New("too many recent broadcasts")

// MaxSilence is how long a node may be stalled or partitioned before the rumors that it holds or reads are stale. Other members
// may have forgotten them by then, and would deliver them again.
const MaxSilence = seenTTL / 2

// New returns a Broadcaster for the node cfg.Self. maxPiece is the size of the largest piece that fits into its packets.
func New(cfg swim.Config, maxPiece int) *Broadcaster {
	return &Broadcaster{self: cfg.Self.Name, fanOut: cfg.GossipNodes, maxPiece: maxPiece, rumors: newRumors(cfg),
		order: order{sequences: map[uint64]*sequence{}, joined: member.Never}}
}

// flush returns the outcome of the current input.
func (b *Broadcaster) flush() Outcome {
	out := b.out
	b.out = Outcome{Messages: swim.Reuse(out.Messages)}
	return out
}

// Owns reports whether a piece of a packet is for this package.
func Owns(piece []byte) bool { return len(piece) > 0 && piece[0] == rumorKind }

// MaxText returns the size of the largest text: a message has to fit into a packet.
func (b *Broadcaster) MaxText() int { return b.maxPiece - rumorHead - len(b.self) }

// Send queues a message for all other members. It returns false if too many are under way.
func (b *Broadcaster) Send(view member.View, text []byte) (ok bool) {
	if len(b.rumors.own) >= maxRumors {
		return false
	}
	b.rumors.add(view.Self(), text)
	return true
}

// Receive handles a piece that this package owns.
func (b *Broadcaster) Receive(now time.Duration, view member.View, piece []byte) Outcome {
	b.receiveRumor(now, view, piece)
	return b.flush()
}

// Deliver returns the messages that are due, and when to call it again.
func (b *Broadcaster) Deliver(now time.Duration, view member.View) (out Outcome, next time.Duration) {
	b.out.Messages, next = b.order.appendDue(b.out.Messages, now, view)
	return b.flush(), next
}

// Joined notes that another member has been listed.
func (b *Broadcaster) Joined(now time.Duration) { b.order.joined = min(b.order.joined, now) }

// WantsRounds reports whether rounds of gossip are needed.
func (b *Broadcaster) WantsRounds() bool { return b.rumors.queue.Len() > 0 }

// DropRumors stops repeating all rumors.
func (b *Broadcaster) DropRumors() {
	b.rumors.queue.Clear()
	b.rumors.own = nil
}

// IsFlushed reports whether this node's own messages no longer depend on it.
func (b *Broadcaster) IsFlushed() bool { return len(b.rumors.own) == 0 }

// Unsent returns how many of this node's messages no packet has carried.
func (b *Broadcaster) Unsent() (count int) {
	for _, r := range b.rumors.own {
		if r.sentAt == member.Never {
			count++
		}
	}
	return count
}

// Forget drops expired state. It looks at all members, so call it only every few seconds.
func (b *Broadcaster) Forget(now time.Duration, view member.View) {
	b.rumors.expire(now)
	b.order.expire(now, view)
}
