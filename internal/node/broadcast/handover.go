package broadcast

import (
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/node/multicast"
	"github.com/nekton-go/nekton/swim/member"
)

// A handover lets a node leave without taking messages with it. It polls members until one that has not left has all of its own
// messages, and all that it has recently received, since their senders may have relied on it in the same way. Only heads that arrive after
// the leave count, so responsibility always passes to a member that leaves later, and ends with one that stays.
type handover struct {
	hasBegun bool

	// received holds the sequences of other processes that no remaining member has confirmed yet.
	received []*sequence

	rounds int
	pollAt time.Duration
}

const (
	// maxPolled limits the members that are polled in one round. Their number starts at multicast.FanOut and doubles each round, because most
	// of them may have left too.
	maxPolled = 64

	// After udpRounds rounds, one member in each round is also polled over TCP.
	udpRounds = 4
)

// IsFlushed reports whether no message depends on this node any more.
func (b *Broadcaster) IsFlushed() bool {
	return b.sender.isAcked() && len(b.handover.received) == 0
}

// Unconfirmed returns how many of this node's messages no live member is known to have.
func (b *Broadcaster) Unconfirmed() int {
	if b.sender.isAcked() {
		return 0
	}
	return int(b.sender.last - b.sender.sequence.acked)
}

func (o *sender) isAcked() bool { return o.sequence == nil || o.sequence.acked >= o.last }

// handOver polls members if this node has left. It returns when to call it again.
func (b *Broadcaster) handOver(now time.Duration, view member.View) (next time.Duration) {
	h, o := &b.handover, &b.sender
	if view.Self().State != member.Left {
		return member.Never
	}
	if !h.hasBegun {
		h.hasBegun = true
		for _, s := range b.heads.active {
			s.acked = 0
			s.doneAtLeave = s.done
			if !s.isOwn {
				h.received = append(h.received, s)
			}
		}
	}
	h.received = slices.DeleteFunc(h.received, func(s *sequence) bool { return s.acked >= s.doneAtLeave })
	pollsOwn := !o.isAcked() && len(o.queue) == 0
	if !pollsOwn && len(h.received) == 0 {
		return member.Never
	}
	if now < h.pollAt {
		return h.pollAt
	}
	if pollsOwn {
		polled := b.poll(now, view, [][]byte{o.sequence.headPiece(kindPoll)})
		if !polled {
			o.sequence.acked = o.last
		}
	}
	var polls [][]byte
	for _, s := range h.received {
		polls = append(polls, (&piece{kind: kindPoll, sequence: s.id, seq: s.doneAtLeave}).encode())
	}
	if len(polls) > 0 {
		polled := b.poll(now, view, polls)
		if !polled {
			h.received = nil
		}
	}
	h.rounds, h.pollAt = h.rounds+1, now+b.repairDelay()/2
	return h.pollAt
}

// poll sends polls to the random members of one round. It returns false if no other member is live.
func (b *Broadcaster) poll(now time.Duration, view member.View, polls [][]byte) (polled bool) {
	rounds := b.handover.rounds
	count := min(multicast.FanOut<<min(rounds, udpRounds), maxPolled)
	peers := view.Pick(b.rng, count, isAlive)
	if len(peers) == 0 { // a suspect may stay too
		peers = view.Pick(b.rng, count, func(m member.Member) bool { return m.State.Live() })
	}
	for i, m := range peers {
		for _, p := range polls {
			b.post(m, p)
			if i == 0 && rounds >= udpRounds && b.mayCall(now, m) {
				b.postTCP(now, m, p)
			}
		}
	}
	return len(peers) > 0
}
