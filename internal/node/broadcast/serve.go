package broadcast

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

// A response collects the pieces that answer a member's requests and polls.
type response struct {
	to      member.Member
	overTCP bool
	room    int // bytes of messages, by entry.size, that may still be added
	pieces  [][]byte
}

// maxBackfills limits the backfills of one sequence. Each member that lacks even earlier messages adds one.
const maxBackfills = 4

// serve answers a request from a sequence, and from its backfills.
func (b *Broadcaster) serve(now time.Duration, s *sequence, request *piece, r *response) {
	age := func(e *entry) time.Duration {
		if e.serial <= b.heads.recent[r.to.Name].serial {
			return now - e.sent.at + joinMargin
		}
		return now - e.sent.at
	}
	send := func(e *entry) {
		p := e.piece(now)
		p.age, p.route.Limit = age(e), r.to.Place+1 // the arc is empty, so the requester does not forward the message
		r.pieces, r.room = append(r.pieces, p.encode()), r.room-e.size()
	}
	first := request.seq
	if request.age > 0 { // the latest message from before the requester's start lets the requester pass over all earlier ones
		i := sort.Search(len(s.log), func(i int) bool { return age(s.log[i]) <= request.age })
		if i > 0 && s.log[i-1].seq >= first {
			send(s.log[i-1])
			first = s.log[i-1].seq + 1
		}
	}
	if f := s.floor; first <= f.seq {
		p := piece{kind: kindFloor, sequence: s.id, seq: f.seq, age: now - f.sent.at, clock: f.sent.clock, expired: f.expired, sender: s.sender}
		r.pieces = append(r.pieces, p.encode())
		if !f.expired && p.age < request.age && s.depth < maxBackfills {
			b.serve(now, b.backfill(now, s, request), request, r)
		}
	}
	for _, seq := range append([]uint64{request.seq}, request.more...) {
		if e := s.find(seq); e != nil && seq >= first && r.room > 0 {
			send(e)
		}
	}
}

// find returns a message that is retained or held, or nil.
func (s *sequence) find(seq uint64) *entry {
	i, logged := slices.BinarySearchFunc(s.log, seq, func(e *entry, seq uint64) int { return cmp.Compare(e.seq, seq) })
	if logged {
		return s.log[i]
	}
	return s.held[seq]
}

// backfill fetches the messages from before this process's start that an older member requests, since that member may have no other
// link to the sender. The backfill is a sequence of its own, which is repaired like any other, and delivers nothing. The requester finds
// the messages there when it asks again.
//
//	backfill   floor │ request.seq ……… head
//	s                           ……… floor │ log ……… done
//
// Fetching only on demand spares each new process all that the members retain. Forwarding the request instead, like a ping-req, could not
// use TCP for a large gap.
func (b *Broadcaster) backfill(now time.Duration, s *sequence, request *piece) *sequence {
	if s.backfill == nil {
		before := max(request.seq, 1) - 1
		s.backfill = &sequence{id: s.id, sender: s.sender, depth: s.depth + 1, since: now - request.age,
			floor: floor{seq: before, sent: s.floor.sent}, done: before, changedAt: now}
		b.extendBackfill(now, s)
	}
	return s.backfill
}

// extendBackfill makes a backfill reach up to the floor, which rises until this node has found its place in the sequence.
func (b *Broadcaster) extendBackfill(now time.Duration, s *sequence) {
	if fill := s.backfill; fill != nil && fill.head < s.floor.seq && !s.floor.expired {
		b.noteHead(now, fill, s.sender, s.floor.seq)
		fill.gap.overdue = fill.head
		if fill.gap.first == 0 {
			fill.gap.requestAt = now
		}
	}
}

func (s *sequence) isBackfill() bool { return s.depth > 0 }

// partFor returns the backfill that a message belongs to, or else s.
func (s *sequence) partFor(seq uint64) *sequence {
	for s.backfill != nil && seq <= s.backfill.head && seq <= s.floor.seq {
		s = s.backfill
	}
	return s
}
