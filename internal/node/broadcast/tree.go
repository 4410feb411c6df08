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
		b.originate(view, e.piece(now))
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
		b.forward(view, *p)
		b.sender.charge(now, len(p.text)+entryOverhead)
	}
	b.accept(now, s, p.seq, sent, p.text)
	b.noteHead(now, s, from, p.seq)
	if end := s.gap.batchEnd; end != 0 && (p.seq == end || s.done >= end) {
		s.gap.requestAt = now
	}
}

// forwardToMembers passes a message to the members after the position self on a ring, up to but excluding its limit. It splits them
// into fanOut arcs, and sends it to the first member of each, with the start of the next arc as its limit (El-Ansary et al. 2003).
//
//	self │ a b c │ d e f │ g h i │ j k l │ limit      a gets the limit d, and j gets limit
//
// Arcs never overlap, so no member gets a message twice, even if the relays' member lists differ.
func (b *Broadcaster) forwardToMembers(ring member.Ring, self uint64, p piece) {
	first := ring.Search(self + 1)
	for _, a := range split(self, p.limit, ring.Len(), func(i int) uint64 { return ring.At(first + i).Place }) {
		p.limit = a.limit
		b.postToFirstRelay(ring, first+a.start, a.end-a.start, &p)
	}
}

// An arc is the part of a ring for which one child is responsible. It may be empty.
type arc struct {
	start, end int // indexes
	limit      uint64
}

// split divides the places after self and before limit. placeAt returns the n places of the ring, beginning with the first after self.
func split(self, limit uint64, n int, placeAt func(int) uint64) (arcs [fanOut]arc) {
	count := sort.Search(n, func(i int) bool { return placeAt(i)-self-1 >= limit-self-1 })
	for child := range arcs {
		a := arc{start: child * count / fanOut, end: (child + 1) * count / fanOut, limit: limit}
		if a.end < count {
			a.limit = placeAt(a.end)
		}
		arcs[child] = a
	}
	return arcs
}

// postToFirstRelay sends a message to the first of count members from an index on. It passes over suspects and members without sequences.
func (b *Broadcaster) postToFirstRelay(ring member.Ring, start, count int, p *piece) (sent bool) {
	for i := range count {
		if m := ring.At(start + i); b.canRelay(m) {
			b.post(m, p.encode())
			return true
		}
	}
	return false
}

func (b *Broadcaster) canRelay(m member.Member) bool {
	return m.State == member.Alive && b.cfg.HasSequences(m.Name)
}
