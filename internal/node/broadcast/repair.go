package broadcast

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"github.com/nekton-go/nekton/internal/node/entries"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
)

// A receiver learns that it lacks a message from a later one, or from a head: the number up to which another member has the stream.
// Heads are gossiped in rounds for a second after a stream has changed, and then piggybacked on probes for retentionTime. After that,
// broadcasts cause no traffic, unless the sender still has no sign that any member knows of its last message.
type repair struct {
	active     []*stream // whose heads are sent
	turn       int       // the index in active of the next head to send
	freshUntil time.Duration
	lacking    []*stream // with a gap
	newcomers  map[string]newcomer
}

// A gap is the state of a stream in which messages up to its head are missing.
type gap struct {
	isOpen    bool
	since     time.Duration
	source    string // the member that has last shown a message that this node lacks
	overdue   uint64 // messages up to this one have had their time to arrive by the tree
	requestAt time.Duration
	requests  int
	batchEnd  uint64 // the last number of a request that had no room for all; the next request follows its arrival
}

// A returnedMember was declared failed, possibly for longer than messages are retained. The sender polls it, so that it can count
// what it has missed.
type returnedMember struct {
	name  string
	polls int
}

const (
	freshRounds  = 5  // gossip intervals for which the head of a changed stream is sent in rounds
	maxHeads     = 32 // in one packet
	maxRequested = 64 // messages at a time, so that the responses fit the default buffer of a socket
	maxPolls     = 20 // of a returned member
)

// repairDelay is how long a missing message may still arrive by the tree, and how long a response may take.
func (b *Broadcaster) repairDelay() time.Duration {
	return max(b.cfg.Protocol.ProbeTimeout/5, 10*time.Millisecond)
}

func (b *Broadcaster) freshTime() time.Duration { return freshRounds * b.cfg.Protocol.GossipInterval }

func (s *stream) headPiece(kind byte) []byte {
	return (&piece{kind: kind, stream: s.id, seq: s.done}).encode()
}

// announce begins to gossip the head of a stream that has changed.
func (b *Broadcaster) announce(now time.Duration, s *stream) {
	b.repair.freshUntil = now + b.freshTime()
	if !s.isActive {
		s.isActive, b.repair.active = true, append(b.repair.active, s)
	}
}

// addHeads adds the heads of active streams to a packet, in turn.
func (b *Broadcaster) addHeads(now time.Duration, p *swim.Packet) {
	r := &b.repair
	r.active = slices.DeleteFunc(r.active, func(s *stream) bool {
		s.isActive = now-s.changedAt < retentionTime || s == b.sender.stream && b.sender.acked < s.done
		return !s.isActive
	})
	if len(r.active) == 0 || !b.cfg.HasStreams(p.To.Name) {
		return
	}
	for seen, added := 0, 0; seen < len(r.active) && added < maxHeads; seen++ {
		if s := r.active[r.turn%len(r.active)]; p.Probe.Kind != 0 || now-s.changedAt < b.freshTime() {
			head := s.headPiece(kindHead)
			if now-s.changedAt >= retentionTime { // this node's own stream, after an outage
				head = s.headPiece(kindPoll)
			}
			if p.Room < len(head)+entries.PieceOverhead {
				return
			}
			entries.AddPiece(p, head)
			added++
		}
		r.turn = (r.turn + 1) % len(r.active)
	}
}

// noteHead notes that the member from has message seq.
func (b *Broadcaster) noteHead(now time.Duration, s *stream, from string, seq uint64) {
	if seq <= s.done {
		return
	}
	if !s.gap.isOpen {
		s.gap = gap{isOpen: true, since: now, overdue: seq, requestAt: now + b.repairDelay()}
		b.repair.lacking = append(b.repair.lacking, s)
	}
	s.head, s.gap.source = max(s.head, seq), from
}

// requestMissing requests overdue messages, and gives up on those that no member has supplied for retentionTime. It returns when to
// call it again.
func (b *Broadcaster) requestMissing(now time.Duration, view member.View) (next time.Duration) {
	next = member.Never
	r := &b.repair
	batch := max(2, maxRequested/max(1, len(r.lacking)))
	r.lacking = slices.DeleteFunc(r.lacking, func(s *stream) bool {
		if now >= s.gap.requestAt && now-max(s.gap.since, s.changedAt) >= retentionTime {
			b.skip(now, view, s, s.gap.overdue)
		}
		if s.done >= s.head {
			s.gap = gap{}
			return true
		}
		if now >= s.gap.requestAt {
			b.request(now, view, s, batch)
		}
		next = min(next, s.gap.requestAt)
		return false
	})
	return next
}

// request asks for up to batch missing messages. It asks the source and a random member by turns, since the source may have failed,
// lack them too, or be unreachable.
func (b *Broadcaster) request(now time.Duration, view member.View, s *stream, batch int) {
	g := &s.gap
	var missing []uint64
	for seq := s.done + 1; seq <= g.overdue && len(missing) < batch; seq++ {
		if !s.has(seq) {
			missing = append(missing, seq)
		}
	}
	g.overdue, g.requestAt, g.batchEnd = s.head, now+b.repairDelay(), 0
	if len(missing) == 0 {
		return
	}
	if len(missing) == batch {
		g.batchEnd = missing[batch-1]
	}
	p, to := piece{kind: kindRequest, stream: s.id, seq: missing[0], more: missing[1:]}, view.Get(g.source)
	if g.requests%2 == 1 || !to.State.Live() && to.State != member.Left { // a leaving sender still answers
		for _, m := range view.Pick(b.rng, 1, b.canRelay) {
			to = m
		}
	}
	if g.requests%3 != 2 && now > b.contacted { // not always: by its transit times, the peer may misjudge what this node is owed
		p.age = now - b.contacted
	}
	g.requests++
	b.post(to, p.encode())
}

// serve answers the request of a live member.
func (b *Broadcaster) serve(now time.Duration, view member.View, from string, request *piece) {
	s, to := b.streams[request.stream], view.Get(from)
	if s == nil || !to.State.Live() {
		return
	}
	age := func(e *entry) time.Duration {
		if e.serial <= b.repair.newcomers[from].serial {
			return now - e.sent.at + joinMargin
		}
		return now - e.sent.at
	}
	send := func(e *entry) {
		p := e.piece(now)
		p.age, p.limit = age(e), to.Place+1 // an empty range
		b.post(to, p.encode())
	}
	first := request.seq
	if request.age > 0 { // the latest message from before the requester's time lets it pass over all of them
		i := sort.Search(len(s.log), func(i int) bool { return age(s.log[i]) <= request.age })
		if i > 0 && s.log[i-1].seq >= first {
			send(s.log[i-1])
			first = s.log[i-1].seq + 1
		}
	}
	if f := s.floor; first <= f.seq {
		p := piece{kind: kindFloor, stream: s.id, seq: f.seq, age: now - f.sent.at, clock: f.sent.clock, expired: f.expired, sender: s.sender}
		b.post(to, p.encode())
	}
	for _, seq := range append([]uint64{request.seq}, request.more...) {
		i, logged := slices.BinarySearchFunc(s.log, seq, func(e *entry, seq uint64) int { return cmp.Compare(e.seq, seq) })
		if seq >= first && logged {
			send(s.log[i])
		} else if e := s.held[seq]; seq >= first && e != nil {
			send(e)
		}
	}
}

// receiveFloor stops waiting for messages that predate this process, or that have expired everywhere.
func (b *Broadcaster) receiveFloor(now time.Duration, view member.View, s *stream, p *piece) {
	f := floor{p.seq, p.sendTime(now), p.expired}
	switch {
	case f.seq <= s.done:
		return
	case b.predatesStart(f.sent):
		b.advance(now, s, f.seq, false)
	case f.expired:
		b.skip(now, view, s, f.seq)
	default:
		return // the peer has started later than this node, so another may have them
	}
	s.floor, s.gap.requestAt = f, now
}

// skip gives up on the missing messages up to seq, and reports them. If this node has nothing yet of an older process, it cannot
// tell from which message on it was a member, and reports only the last.
func (b *Broadcaster) skip(now time.Duration, view member.View, s *stream, seq uint64) {
	if s.done == 0 && seq > 0 && predates(view, s.sender) {
		for s.has(seq) && seq > 1 {
			seq--
		}
		b.advance(now, s, seq-1, false)
	}
	b.advance(now, s, seq, true)
	b.announce(now, s) // other members may have missed them, too
}

// poll asks for heads of this node's stream: returned members, and while this node leaves, any members until one has all messages. It
// returns when to call it again.
func (b *Broadcaster) poll(now time.Duration, view member.View) (next time.Duration) {
	o := &b.sender
	flushing := o.acked < o.last && len(o.queue) == 0 && view.Self().State == member.Left
	if !flushing && len(o.returned) == 0 {
		return member.Never
	}
	if now < o.pollAt {
		return o.pollAt
	}
	for i := range o.returned {
		b.post(view.Get(o.returned[i].name), o.stream.headPiece(kindPoll))
		o.returned[i].polls++
	}
	o.returned = slices.DeleteFunc(o.returned, func(m returnedMember) bool { return m.polls == maxPolls })
	if flushing {
		peers := view.Pick(b.rng, fanOut, b.canRelay)
		for _, m := range peers {
			b.post(m, o.stream.headPiece(kindPoll))
		}
		if len(peers) == 0 {
			o.acked = o.last
		}
	}
	o.pollAt = now + b.repairDelay()/2
	return o.pollAt
}

// noteAck handles a piece about one of this node's own streams.
func (b *Broadcaster) noteAck(s *stream, from string, p *piece) {
	if o := &b.sender; s == o.stream && p.kind == kindHead {
		o.acked = max(o.acked, min(p.seq, s.done))
		o.returned = slices.DeleteFunc(o.returned, func(m returnedMember) bool { return m.name == from })
	}
}
