package broadcast

import (
	"bytes"
	"encoding/binary"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/node/entries"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/gossip"
	"github.com/nekton-go/nekton/swim/member"
)

// Rumors exist only for clusters with members of release 0.1 or 0.2, so a reader can skip this file and rumor_order.go.

// A rumor is a message that every member repeats a fixed number of times, as a piece of gossip packets:
//
//	1 │ number 8 │ sender │ text
type rumor struct {
	number uint64
	piece  []byte
	sentAt time.Duration // when this node first sent it; member.Never until then
}

const (
	rumorKind = entries.ItemRumor
	rumorHead = 1 + 8 + 1 // bytes before the sender's name

	// maxRumors limits this node's own rumors in flight, and separately the rumors of other members that it forwards.
	maxRumors = 1 << 12

	// maxSeen limits the rumors accepted within seenTTL. That allows some thousands a second, which is more than gossip can carry.
	maxSeen = 1 << 18

	rumorTTL = 10 * time.Second // how long after its first copy a rumor is still repeated, at least
	seenTTL  = time.Minute      // how long a rumor's number is remembered

	// minAudience is the least cluster size for which copies are counted. With the eight copies of smaller clusters, one rumor in
	// some thousands would miss a member by chance.
	minAudience = 10
)

var errFlood = errors.New("too many recent broadcasts")

// MaxSilence is how long a node may be stalled or partitioned before the rumors that it holds or reads are stale. Other members
// may have forgotten them by then, and would deliver them again.
const MaxSilence = seenTTL / 2

// rumors is the state of the gossip mechanism.
type rumors struct {
	queue *gossip.Queue[*rumor]
	own   []*rumor // this node's own rumors in the queue, oldest first
	seen  map[uint64]time.Duration

	// hasFresh says that a rumor has been queued since the last call of TakeFreshRumor.
	hasFresh bool
}

func newRumors(cfg swim.Config) rumors {
	queue := gossip.NewQueue[*rumor](2*cfg.RetransmitMult, cfg.GossipNodes) // nothing repairs a rumor whose copies are all lost
	queue.Together = cfg.GossipNodes > 0
	return rumors{queue: queue, seen: map[uint64]time.Duration{}}
}

// IsRumor reports whether a piece of a packet is a rumor.
func IsRumor(piece []byte) bool { return len(piece) > 0 && piece[0] == rumorKind }

func parseRumor(piece []byte) (m Message, number uint64, ok bool) {
	if len(piece) < rumorHead || len(piece) < rumorHead+int(piece[rumorHead-1]) {
		return m, 0, false
	}
	end := rumorHead + int(piece[rumorHead-1])
	return Message{From: string(piece[rumorHead:end]), Text: piece[end:]}, binary.BigEndian.Uint64(piece[1:]), true
}

// add queues a message of this node.
func (g *rumors) add(self string, number uint64, text []byte) {
	r := &rumor{number: number, sentAt: member.Never}
	r.piece = binary.BigEndian.AppendUint64([]byte{rumorKind}, number)
	r.piece = append(append(r.piece, byte(len(self))), self...)
	r.piece = append(r.piece, text...)
	g.queue.Add(r, false)
	g.own = append(g.own, r)
	g.hasFresh = true
}

func (g *rumors) hasSeen(number uint64) bool {
	_, seen := g.seen[number]
	return seen
}

// receiveRumor handles a rumor, and forwards it if it is new.
func (b *Broadcaster) receiveRumor(now time.Duration, view member.View, piece []byte) {
	g := &b.rumors
	m, number, ok := parseRumor(piece)
	if !ok || g.hasSeen(number) {
		return
	}
	if len(g.seen) >= maxSeen {
		b.due = append(b.due, Message{From: m.From, Err: errFlood})
		return
	}
	g.seen[number] = now
	if len(piece) <= b.cfg.MaxPiece && g.queue.Len()-len(g.own) < maxRumors { // otherwise other members forward it
		g.queue.Add(&rumor{number, bytes.Clone(piece), member.Never}, false)
		g.hasFresh = true
	}
	if s := b.sequenceOfRumor(now, view, m.From, number); s != nil {
		b.mergeRumor(now, view, s, number, m.Text)
		return
	}
	m.Text = bytes.Clone(m.Text)
	held := b.order.hold(now, view, m, number)
	if !held {
		b.due = append(b.due, m)
	}
}

// sequenceOfRumor returns the sequence of a rumor's sender, or nil if that is not known to have one.
func (b *Broadcaster) sequenceOfRumor(now time.Duration, view member.View, sender string, number uint64) *sequence {
	id, m := sequenceKey(sender, number), view.Get(sender)
	if b.sequences[id] == nil && (!b.cfg.HasSequences(sender) || id != sequenceID(&m)) {
		return nil
	}
	return b.sequence(now, id, sender)
}

// mergeRumor adds a rumor to its sequence. A rumor has no age, and only the low bits of its number. So if it may predate this node, or
// the sequence has no position yet, it only shows that the message exists.
func (b *Broadcaster) mergeRumor(now time.Duration, view member.View, s *sequence, number uint64, text []byte) {
	ahead := steps(s.done, number)
	seq := s.done + uint64(ahead)
	if s.isOwn || ahead <= 0 || s.has(seq) {
		return
	}
	if !predates(view, s.sender) || s.done > 0 && !b.order.expectsBacklog(now) {
		b.accept(now, s, seq, sendTime{at: now}, text)
	}
	b.noteHead(now, s, s.sender, seq)
}

// addRumors is Piggyback for rumors.
func (b *Broadcaster) addRumors(now time.Duration, view member.View, p *swim.Packet) (leftOver, hurry bool) {
	g, audience, before := &b.rumors, view.Live(), len(p.Pieces)
	if audience-1 > b.cfg.Protocol.GossipNodes { // a round leaves some members out
		audience = max(audience, minAudience)
	}
	g.queue.Take(audience, func(r *rumor) bool {
		if p.Room < len(r.piece)+entries.PieceOverhead {
			leftOver = leftOver || r.sentAt == member.Never
			hurry = true
			return false
		}
		if r.sentAt == member.Never {
			r.sentAt = now
			g.seen[r.number] = now
		}
		entries.AddPiece(p, r.piece)
		return true
	})
	slices.Reverse(p.Pieces[before:]) // receivers expect the newest first
	for len(g.own) > 0 && !g.queue.Has(g.own[0]) {
		g.own[0], g.own = nil, g.own[1:]
	}
	return leftOver, hurry || len(g.own) > 0 && view.Self().State == member.Left // a leave waits for this node's own rumors
}

// TakeFreshRumor reports whether a rumor has been queued since the last call. Such a rumor needs a round of gossip at once.
func (b *Broadcaster) TakeFreshRumor() (fresh bool) {
	fresh = b.rumors.hasFresh
	b.rumors.hasFresh = false
	return fresh
}

// DropRumors stops repeating all rumors.
func (b *Broadcaster) DropRumors() {
	if b.rumors.queue.Len() > 0 {
		b.rumors.queue.Clear()
		b.rumors.own = nil
	}
}

// unsent returns how many of this node's rumors no packet has carried.
func (g *rumors) unsent() (count int) {
	for _, r := range g.own {
		if r.sentAt == member.Never {
			count++
		}
	}
	return count
}

// expire stops repeating old rumors, and forgets much older ones. While new rumors fill all packets, the copies of old ones wait. If
// those were sent after members have forgotten the number, the message would be delivered again.
func (g *rumors) expire(now time.Duration) {
	g.queue.DropFunc(func(r *rumor) bool { return now-r.sentAt >= rumorTTL })
	maps.DeleteFunc(g.seen, func(_ uint64, at time.Duration) bool { return now-at >= seenTTL })
}
