package broadcast

import (
	"bytes"
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/node/entries"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/gossip"
	"github.com/nekton-go/nekton/swim/member"
)

// A rumor is a message that every member repeats a fixed number of times, as a piece of gossip packets:
//
//	1 │ number 8 │ sender │ text
type rumor struct {
	number uint64
	piece  []byte
	sentAt time.Duration // when this node first sent it; member.Never until then
}

const (
	rumorKind = 1         // no delta of the store begins with this byte
	rumorHead = 1 + 8 + 1 // bytes before the sender's name

	maxRumors = 1 << 12 // of this node under way at a time, and of others that it forwards
	maxSeen   = 1 << 18 // rumors accepted within seenTTL: some thousands a second, more than gossip can carry

	rumorTTL = 10 * time.Second // how long after its first copy a rumor is still repeated, at least
	seenTTL  = time.Minute      // how long its number is remembered

	// minAudience is the least cluster size for which copies are counted. With the eight copies of smaller clusters, one rumor in
	// some thousands would miss a member by chance.
	minAudience = 10
)

// rumors is the state of the gossip mechanism.
type rumors struct {
	queue *gossip.Queue[*rumor]
	own   []*rumor // ours in the queue, from the oldest on
	seen  map[uint64]time.Duration
	last  uint64 // the number of our latest rumor
}

func newRumors(cfg swim.Config) rumors {
	queue := gossip.NewQueue[*rumor](2*cfg.RetransmitMult, cfg.GossipNodes) // nothing repairs a rumor whose copies are all lost
	queue.Together = cfg.GossipNodes > 0
	return rumors{queue: queue, seen: map[uint64]time.Duration{}}
}

func parseRumor(piece []byte) (m Message, number uint64, ok bool) {
	if len(piece) < rumorHead || len(piece) < rumorHead+int(piece[rumorHead-1]) {
		return m, 0, false
	}
	end := rumorHead + int(piece[rumorHead-1])
	return Message{From: string(piece[rumorHead:end]), Text: piece[end:]}, binary.BigEndian.Uint64(piece[1:]), true
}

// add queues a message of this node.
func (g *rumors) add(self member.Member, text []byte) {
	if first := firstNumber(self); g.last&^countMask != first {
		g.last = first
	}
	g.last = nextNumber(g.last)
	r := &rumor{number: g.last, sentAt: member.Never}
	r.piece = binary.BigEndian.AppendUint64([]byte{rumorKind}, r.number)
	r.piece = append(append(r.piece, byte(len(self.Name))), self.Name...)
	r.piece = append(r.piece, text...)
	g.queue.Add(r, false)
	g.own = append(g.own, r)
}

// receiveRumor handles a rumor, and forwards it if it is new.
func (b *Broadcaster) receiveRumor(now time.Duration, view member.View, piece []byte) {
	g := &b.rumors
	m, number, ok := parseRumor(piece)
	if _, again := g.seen[number]; again || !ok {
		return
	}
	if len(g.seen) >= maxSeen {
		b.out.Messages = append(b.out.Messages, Message{From: m.From, Err: errFlood})
		return
	}
	g.seen[number] = now
	if len(piece) <= b.maxPiece && g.queue.Len()-len(g.own) < maxRumors { // otherwise other members forward it
		g.queue.Add(&rumor{number, bytes.Clone(piece), member.Never}, false)
		b.out.Gossip = true
	}
	m.Text = bytes.Clone(m.Text)
	if held := b.order.hold(now, view, m, number); !held {
		b.out.Messages = append(b.out.Messages, m)
	}
}

// Piggyback adds rumors to a packet, as far as there is room. leftOver reports that one that was never sent did not fit, and hurry
// that the next round of gossip should come early.
func (b *Broadcaster) Piggyback(now time.Duration, view member.View, p *swim.Packet) (leftOver, hurry bool) {
	g, audience, before := &b.rumors, view.Live(), len(p.Pieces)
	if audience-1 > b.fanOut { // a round leaves some members out
		audience = max(audience, minAudience)
	}
	g.queue.Take(audience, func(r *rumor) bool {
		if p.Room < len(r.piece)+entries.PieceOverhead {
			leftOver, hurry = leftOver || r.sentAt == member.Never, true
			return false
		}
		if r.sentAt == member.Never {
			r.sentAt, g.seen[r.number] = now, now
		}
		entries.AddPiece(p, r.piece)
		return true
	})
	slices.Reverse(p.Pieces[before:]) // receivers expect the newest first
	for len(g.own) > 0 && !g.queue.Has(g.own[0]) {
		g.own[0], g.own = nil, g.own[1:]
	}
	return leftOver, hurry || len(g.own) > 0 && view.Self().State == member.Left // the leave waits for them
}

// expire stops repeating old rumors, and forgets much older ones. While new rumors fill all packets, the copies of old ones wait. If
// those were sent after members have forgotten the number, the message would be delivered again.
func (g *rumors) expire(now time.Duration) {
	g.queue.DropFunc(func(r *rumor) bool { return now-r.sentAt >= rumorTTL })
	maps.DeleteFunc(g.seen, func(_ uint64, at time.Duration) bool { return now-at >= seenTTL })
}
