package broadcast

import (
	"time"

	"github.com/nekton-go/nekton/internal/node/multicast"
	"github.com/nekton-go/nekton/swim/member"
)

const (
	// maxRate is the rate that all senders share, in bytes per second, counted by entry.size.
	maxRate = 2 << 20

	// maxBurst limits a burst to this much time at maxRate, which fits a socket's default buffer.
	maxBurst = 20 * time.Millisecond

	// maxDebt is the longest time for which the messages of other senders count against the rate.
	maxDebt = time.Second

	// maxQueued limits this node's messages that wait to be sent.
	maxQueued = 1 << 12
)

// sender is the state of this node's own sequence.
type sender struct {
	sequence *sequence
	last     uint64   // the number of the latest message
	queue    []*entry // not sent yet

	// freeAt is when the messages of all senders so far will have used up their time at maxRate.
	freeAt time.Duration

	// shareAt is when this node may send regardless of freeAt, because each sender is entitled to an equal share of the rate.
	shareAt time.Duration
}

// enqueue adds a message to this node's sequence.
func (b *Broadcaster) enqueue(now time.Duration, self *member.Member, text []byte) {
	o := &b.sender
	if id := sequenceID(self); o.sequence == nil || o.sequence.id != id { // this node has a new instance ID
		o.sequence = &sequence{id: id, sender: self.Name, isOwn: true}
		o.last = 0
		b.sequences[id] = o.sequence
	}
	o.last++
	o.queue = append(o.queue, b.newEntry(o.sequence, o.last, text, sendTime{now, b.clock.read(now)}))
}

// charge counts a message of any sender against the rate. Every member receives every message, so all agree on the load.
func (o *sender) charge(now time.Duration, size int) (cost time.Duration) {
	cost = time.Duration(size) * time.Second / maxRate
	o.freeAt = min(max(o.freeAt, now-maxBurst)+cost, now+maxDebt)
	return cost
}

// transmit sends the queued messages whose turn has come. It returns when the next message is due.
func (b *Broadcaster) transmit(now time.Duration, view member.View) (next time.Duration) {
	o := &b.sender
	for len(o.queue) > 0 {
		if turn := min(o.freeAt, o.shareAt); now < turn && view.Others() > 0 {
			return turn
		}
		e := o.queue[0]
		o.queue = dropFirst(o.queue)
		b.deliver(now, e)
		o.shareAt = now + o.charge(now, e.size())*time.Duration(len(b.heads.active))
		b.relay(view, e.piece(now)).Originate()
	}
	return member.Never
}

func (e *entry) piece(now time.Duration) piece {
	return piece{kind: kindData, sequence: e.sequence.id, seq: e.seq, age: now - e.sent.at, clock: e.sent.clock,
		sender: e.sequence.sender, text: e.text}
}

// receiveData handles a message from the tree, or one that was requested.
func (b *Broadcaster) receiveData(now time.Duration, view member.View, s *sequence, from string, p *piece) {
	sent := p.sendTime(now)
	if !b.predatesStart(s, sent) {
		s.undoFalseSkip(p.seq, sent.at)
	}
	s = s.partFor(p.seq)
	if s.has(p.seq) {
		return
	}
	if !s.isBackfill() {
		b.relay(view, *p).Forward(p.route)
		b.sender.charge(now, len(p.text)+entryOverhead)
	}
	b.accept(now, s, p.seq, sent, p.text)
	b.noteHead(now, s, from, p.seq)
	if end := s.gap.batchEnd; end != 0 && (p.seq == end || s.done >= end) {
		s.gap.requestAt = now
	}
}

// relay returns this node's position in the tree of a message. Repair ignores zones: if the root of a zone fails, its members request the
// messages from any member whose head they see.
func (b *Broadcaster) relay(view member.View, p piece) multicast.Relay {
	send := func(to member.Member, route multicast.Route) {
		p.route = route
		b.post(to, p.encode())
	}
	isSlow := func(m member.Member) bool { return b.cfg.RoundTrip(m.Name) > b.cfg.Protocol.ProbeTimeout }
	return multicast.Relay{View: view, Place: view.Self().Place, FanOut: multicast.FanOut, CanRelay: isAlive, IsSlow: isSlow, Send: send}
}

func isAlive(m member.Member) bool { return m.State == member.Alive }
