package broadcast

import (
	"errors"
	"maps"
	"math/rand/v2"
	"time"

	"github.com/nekton-go/nekton/internal/node/entries"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
)

// A Broadcaster is the state of one run of a node. It is not safe for concurrent use.
type Broadcaster struct {
	cfg        Config
	self       string
	rng        *rand.Rand
	contacted  time.Duration // see Contacted; member.Never until then
	clock      hybridClock
	streams    map[uint64]*stream
	serial     uint64 // of the latest entry
	sender     sender
	retention  retention
	repair     repair
	rumors     rumors
	order      order
	packets    []swim.Packet // for the next Ready
	due        []Message
	dueAt      time.Duration // when Ready may return more of them
	freshRumor bool
}

// Config has the settings of a Broadcaster.
type Config struct {
	Protocol   swim.Config            // of the node, with Self and Rand
	MaxPiece   int                    // bytes of the largest piece that fits into a packet of the core
	HasStreams func(name string) bool // reports whether a member has announced that it supports streams
}

// A Message is a broadcast to deliver, or the report of some that are not delivered.
type Message struct {
	From    string // may be empty if Skipped is set
	Text    []byte
	Skipped uint64 // how many messages no member could supply any more
	Err     error  // why a message was rejected
}

// An Outcome is what the caller has to do.
type Outcome struct {
	Packets  []swim.Packet
	Messages []Message
	Next     time.Duration // when to call Ready again
}

var errFlood = errors.New("too many recent broadcasts")

// MaxSilence is how long a node may be stalled or partitioned before the rumors that it holds or reads are stale. Other members
// may have forgotten them by then, and would deliver them again.
const MaxSilence = seenTTL / 2

// A repair can release thousands of messages at once, more than a handler's queue holds. They are delivered in batches, a little
// faster than senders can send.
const (
	deliveryBatch = 256
	deliveryPause = 10 * time.Millisecond
	maxDue        = 1 << 14 // messages that wait for their batch; more are delivered at once
)

// New returns a Broadcaster without messages.
func New(now time.Duration, cfg Config) *Broadcaster {
	return &Broadcaster{
		cfg: cfg, self: cfg.Protocol.Self.Name, rng: cfg.Protocol.Rand, contacted: member.Never, streams: map[uint64]*stream{},
		clock:  hybridClock{start: startMillis(cfg.Protocol.Self.Stamp.Life), startedAt: now},
		repair: repair{newcomers: map[string]newcomer{}},
		rumors: newRumors(cfg.Protocol), order: order{sequences: map[uint64]*sequence{}, joined: member.Never},
	}
}

// IsRumor reports whether a piece of a packet is a rumor.
func IsRumor(piece []byte) bool { return len(piece) > 0 && piece[0] == rumorKind }

// IsStream reports whether a piece of a packet is about a stream.
func IsStream(piece []byte) bool { return len(piece) > 0 && piece[0] == streamKind }

// MaxText returns the size of the largest text: a message has to fit into a packet.
func (b *Broadcaster) MaxText() int { return b.cfg.MaxPiece - rumorHead - len(b.self) }

// Send queues a message for all other members, also as a rumor if mixed is set. It keeps text. It returns false if too many messages
// are queued.
func (b *Broadcaster) Send(now time.Duration, view member.View, text []byte, mixed bool) (ok bool) {
	if len(b.sender.queue) >= maxQueued || mixed && len(b.rumors.own) >= maxRumors {
		return false
	}
	self := view.Self()
	seq := b.enqueue(now, &self, text)
	if mixed {
		b.rumors.add(self.Name, firstNumber(self)|seq&countMask, text)
		b.freshRumor = true
	}
	return true
}

// Receive handles a rumor, or a piece about a stream, in a packet of the member from.
func (b *Broadcaster) Receive(now time.Duration, view member.View, from string, raw []byte) {
	if IsRumor(raw) {
		b.receiveRumor(now, view, raw)
		return
	}
	p, ok := parsePiece(raw)
	if !ok || len(p.sender)+len(p.text) > b.cfg.MaxPiece+len(b.self)-rumorHead { // no member can send more
		return
	}
	if p.kind == kindRequest {
		b.serve(now, view, from, &p)
		return
	}
	if p.kind != kindData && view.Get(from).State == member.Unknown {
		return
	}
	if p.kind == kindPoll {
		p.sender = from
	}
	s := b.stream(now, p.stream, p.sender)
	switch {
	case s == nil:
	case s.isOwn:
		b.noteAck(s, from, &p)
	case p.kind == kindData:
		b.receiveData(now, view, s, from, &p)
	case p.kind == kindFloor:
		b.receiveFloor(now, view, s, &p)
	case p.kind == kindPoll:
		b.post(view.Get(from), s.headPiece(kindHead))
		fallthrough
	default:
		b.noteHead(now, s, from, p.seq)
	}
}

// TakeFreshRumor reports whether a rumor has been queued since the last call. It needs a round of gossip at once.
func (b *Broadcaster) TakeFreshRumor() (fresh bool) {
	fresh, b.freshRumor = b.freshRumor, false
	return fresh
}

// Ready does what is due, and returns what the inputs since the last call have caused.
func (b *Broadcaster) Ready(now time.Duration, view member.View) (out Outcome) {
	b.retention.evict(now)
	out.Next = min(b.transmit(now, view), b.poll(now, view), b.requestMissing(now, view))
	var next time.Duration
	b.due, next = b.order.appendDue(b.due, now, view)
	out.Next = min(out.Next, next)
	count := max(0, len(b.due)-maxDue)
	if now >= b.dueAt && len(b.due) > deliveryBatch {
		count, b.dueAt = max(count, deliveryBatch), now+deliveryPause
	} else if now >= b.dueAt {
		count = len(b.due)
	}
	out.Messages, b.due = b.due[:count], b.due[count:]
	if len(b.due) > 0 {
		out.Next = min(out.Next, b.dueAt)
	} else {
		b.due = nil
	}
	out.Packets, b.packets = b.packets, nil
	return out
}

// Piggyback adds rumors and heads to a packet of the core, as far as there is room. leftOver reports that a rumor that was never sent
// did not fit, and hurry that the next round of gossip should come early.
func (b *Broadcaster) Piggyback(now time.Duration, view member.View, p *swim.Packet) (leftOver, hurry bool) {
	leftOver, hurry = b.addRumors(now, view, p)
	b.addHeads(now, p)
	return leftOver, hurry
}

// WantsRounds reports whether rounds of gossip are needed.
func (b *Broadcaster) WantsRounds(now time.Duration) bool {
	return b.rumors.queue.Len() > 0 || now < b.repair.freshUntil
}

// post queues a piece for a member, in the latest packet for it if that has room. It ignores a member that is not in the table.
func (b *Broadcaster) post(to member.Member, piece []byte) {
	if to.State == member.Unknown {
		return
	}
	const recent = 2 * fanOut // packets in which to look for room
	size := len(piece) + entries.PieceOverhead
	for i := len(b.packets) - 1; i >= max(0, len(b.packets)-recent); i-- {
		if p := &b.packets[i]; p.To.Name == to.Name && p.Room >= size {
			entries.AddPiece(p, piece)
			return
		} else if p.To.Name == to.Name {
			break // an earlier packet would reorder the pieces
		}
	}
	p := swim.Packet{To: probe.Peer{Name: to.Name, Addr: to.Addr}, From: b.self, For: swim.Mark(to.Name, to.Stamp.Life),
		Room: b.cfg.MaxPiece + entries.PieceOverhead + unusedHeader}
	if size > p.Room { // this node's name is longer than the sender's; the receiver can tell it by the address
		p.From = ""
	}
	entries.AddPiece(&p, piece)
	b.packets = append(b.packets, p)
}

// Joined notes that another member has been listed. returned says that the same process had been declared failed.
func (b *Broadcaster) Joined(now time.Duration, name string, life member.Life, returned bool) {
	b.clock.observe(life)
	b.order.joined = min(b.order.joined, now)
	switch {
	case returned && b.sender.stream != nil:
		b.sender.returned = append(b.sender.returned, returnedMember{name: name})
	case !returned && len(b.retention.logged) > 0:
		b.repair.newcomers[name] = newcomer{now, b.serial}
	}
}

// IsFlushed reports whether this node's own messages no longer depend on it.
func (b *Broadcaster) IsFlushed() bool {
	return len(b.rumors.own) == 0 && b.sender.acked == b.sender.last
}

// Unsent returns how many of this node's messages some members have had no chance to receive.
func (b *Broadcaster) Unsent() int { return max(len(b.sender.queue), b.rumors.unsent()) }

// Forget drops expired state. It looks at all members, so call it only every few seconds.
func (b *Broadcaster) Forget(now time.Duration, view member.View) {
	b.rumors.expire(now)
	b.order.expire(now, view)
	b.forgetStreams(now, view)
	maps.DeleteFunc(b.repair.newcomers, func(_ string, m newcomer) bool { return now-m.since >= retentionTime })
}
