package broadcast

import (
	"sort"
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

const (
	fanOut = 4 // children of a relay: 1,000 members are five hops deep

	maxRate   = 2 << 20               // bytes per second, by entry.size, that all senders share
	maxBurst  = 20 * time.Millisecond // at that rate, which fits the default buffer of a socket
	maxDebt   = time.Second           // for which the messages of others count against the rate
	maxQueued = 1 << 12               // messages that wait for their turn
)

// sender is the state of this node's own sequence.
type sender struct {
	sequence *sequence
	last     uint64        // the number of the latest message
	queue    []*entry      // not sent yet
	freeAt   time.Duration // when the messages of all senders so far have used up their time at maxRate
	shareAt  time.Duration // when this node may send regardless, by its equal share of the rate
}

// enqueue adds a message to this node's sequence, and returns its number.
func (b *Broadcaster) enqueue(now time.Duration, self *member.Member, text []byte) (seq uint64) {
	o := &b.sender
	if id := sequenceID(self); o.sequence == nil || o.sequence.id != id { // the node has begun another life
		o.sequence, o.last = &sequence{id: id, sender: self.Name, isOwn: true}, 0
		b.sequences[id] = o.sequence
	}
	o.last++
	o.queue = append(o.queue, b.newEntry(o.sequence, o.last, text, sendTime{now, b.clock.read(now)}))
	return o.last
}

// charge counts a message of any sender against the rate. Every member receives every message, so all agree on the load.
func (o *sender) charge(now time.Duration, size int) (cost time.Duration) {
	cost = time.Duration(size) * time.Second / maxRate
	o.freeAt = min(max(o.freeAt, now-maxBurst)+cost, now+maxDebt)
	return cost
}

// transmit sends the queued messages whose turn has come. It returns when the next one's does.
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
		b.forward(view, e.piece(now), view.Self().Place)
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
		b.forward(view, *p, p.limit)
		b.sender.charge(now, len(p.text)+entryOverhead)
	}
	b.accept(now, s, p.seq, sent, p.text)
	b.noteHead(now, s, from, p.seq)
	if end := s.gap.batchEnd; end != 0 && (p.seq == end || s.done >= end) {
		s.gap.requestAt = now
	}
}

// forward passes a message to the members after this node on the ring, up to but excluding the position limit. It splits them into
// fanOut ranges, and sends it to the first member of each, with the start of the next range as its limit (El-Ansary et al. 2003).
//
//	self │ a b c │ d e f │ g h i │ j k l │ limit      a gets the limit d, and j gets limit
//
// Ranges never overlap, so no member gets a message twice, even if the relays' member lists differ. Suspects and members without
// sequences are passed over.
func (b *Broadcaster) forward(view member.View, p piece, limit uint64) {
	self, first := view.Self().Place, view.Live()-view.Others() // a node that has left is not on the ring
	count := sort.Search(view.Others(), func(i int) bool { return view.At(first+i).Place-self-1 >= limit-self-1 })
	for child := range fanOut {
		start, end := child*count/fanOut, (child+1)*count/fanOut
		for i := start; i < end; i++ {
			if m := view.At(first + i); b.canRelay(m) {
				p.limit = limit
				if end < count {
					p.limit = view.At(first + end).Place
				}
				b.post(m, p.encode())
				break
			}
		}
	}
}

func (b *Broadcaster) canRelay(m member.Member) bool {
	return m.State == member.Alive && b.cfg.HasSequences(m.Name)
}
