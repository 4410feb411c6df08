package node

import (
	"bytes"
	"encoding/binary"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/node/entries"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
)

// A message of the program to all members travels as a piece of a packet:
//
//	1 │ number 8 │ sender │ text
type message struct {
	number uint64
	piece  []byte
	since  time.Duration // when we have sent it first; member.Never until then
}

const messageKind = 1 // deltas of the store begin with other bytes

// maxMessages is how many of our messages are under way at a time, and how many of others we pass on.
const maxMessages = 1 << 12

// seenTTL is how long the number of a message is remembered.
const seenTTL = time.Minute

// maxSeen is how many messages we take within seenTTL: some thousands a second, more than gossip can carry.
const maxSeen = 1 << 18

// fewMembers is the least number of members for which the copies of a message are counted. With the eight copies of smaller
// clusters, chance leaves a member out once in some thousand messages.
const fewMembers = 10

var errFlood = errors.New("too many recent broadcasts")

// messageHead is what a message has before its text, besides the name of its sender: its kind, its number and
// the length of that name. Bytes.
const messageHead = 1 + 8 + 1

// Room is how many bytes fit into a packet without anything else.
func (n *Node) Room() int { return n.longest + entries.PieceOverhead }

// MaxText is the longest text for Broadcast: a message has to fit into a packet. Bytes.
func (n *Node) MaxText() int { return n.longest - messageHead - len(n.cfg.Name) }

// Broadcast sends text to all other members, unless too many messages are under way. On memberlist's
// wire, messages are the program's business.
func (n *Node) Broadcast(text []byte) (ok bool) {
	if !n.open || len(n.own) >= maxMessages {
		return false
	}
	if first := noneYet(n.core.View().Self()); n.sent&^countMask != first {
		n.sent = first
	}
	n.sent = next(n.sent)
	m := &message{number: n.sent, since: member.Never}
	m.piece = binary.BigEndian.AppendUint64([]byte{messageKind}, m.number)
	m.piece = append(append(m.piece, byte(len(n.cfg.Name))), n.cfg.Name...)
	m.piece = append(m.piece, text...)
	n.messages.Add(m, false)
	n.own = append(n.own, m)
	n.core.News()
	return true
}

// addMessages adds messages to a packet, as far as there is room. The newest is first there, as others expect.
func (n *Node) addMessages(now time.Duration, p *swim.Packet, live int) {
	if live-1 > n.cfg.Protocol.GossipNodes { // a round leaves some out
		live = max(live, fewMembers)
	}
	before := len(p.Pieces)
	n.messages.Take(live, func(m *message) bool {
		fits := p.Room >= len(m.piece)+entries.PieceOverhead
		n.crowded = n.crowded || !fits
		if fits && m.since == member.Never {
			m.since, n.seen[m.number] = now, now
		} else if m.since == member.Never {
			n.core.LeftOver()
		}
		if fits {
			entries.AddPiece(p, m.piece)
		}
		return fits
	})
	slices.Reverse(p.Pieces[before:])
	for len(n.own) > 0 && !n.messages.Has(n.own[0]) {
		n.own[0], n.own = nil, n.own[1:]
	}
	if len(n.own) > 0 && n.core.View().Self().State == member.Left {
		n.crowded = true // the owner waits for them: see Departed
	}
}

// Departed is that of the core, but done waits until our own messages are sent as often as any other: nobody else has them yet.
// If no member has heard that we go, there is nobody to send them to.
func (n *Node) Departed() (heard, missed int, done bool) {
	heard, missed, done = n.core.Departed()
	return heard, missed, done && (heard == 0 || len(n.own) == 0)
}

// Unsent is how many of our own messages wait, and were in no packet yet.
func (n *Node) Unsent() (count int) {
	for _, m := range n.own {
		if m.since == member.Never {
			count++
		}
	}
	return count
}

// forgetMessages stops passing on old messages, and forgets much older ones. While new ones fill all packets, copies of the others
// wait. If they were sent when members have forgotten the message, these would handle it again.
func (n *Node) forgetMessages(now time.Duration) {
	n.messages.DropFunc(func(m *message) bool { return now-m.since >= sweepInterval })
	maps.DeleteFunc(n.seen, func(_ uint64, at time.Duration) bool { return now-at >= seenTTL })
}

// noteInput notes that this process runs. If it stood still for long, others may have forgotten the messages that wait in its
// socket. If we passed these on, others would handle them again.
func (n *Node) noteInput(now time.Duration) {
	if now-n.lastInput >= n.longStall() {
		n.readsOld = now + n.cfg.Protocol.ProbeTimeout
	}
	n.lastInput = now
}

func (n *Node) longStall() time.Duration { return max(seenTTL/2, 3*n.cfg.Protocol.ProbeInterval) }

// isBehind reports whether messages that we have or read may be old: after a stall, or if nobody has answered us for as long.
func (n *Node) isBehind(now time.Duration) bool {
	return now < n.readsOld || now-n.core.LastAnswer() >= n.longStall()
}

// hearMessage takes in a message of the program, and passes it on if it is new.
func (n *Node) hearMessage(now time.Duration, piece []byte) {
	if len(piece) < messageHead || len(piece) < messageHead+int(piece[messageHead-1]) || n.isBehind(now) {
		return
	}
	number, end := binary.BigEndian.Uint64(piece[1:]), messageHead+int(piece[messageHead-1])
	if _, again := n.seen[number]; again {
		return
	}
	if len(n.seen) >= maxSeen {
		n.events = append(n.events, Event{Kind: Rejected, Name: string(piece[messageHead:end]), Err: errFlood})
		return
	}
	n.seen[number] = now
	if len(piece) <= n.longest && n.messages.Len()-len(n.own) < maxMessages { // otherwise others pass it on
		n.messages.Add(&message{number, bytes.Clone(piece), member.Never}, false)
		n.core.News()
	}
	n.holdMessage(now, string(piece[messageHead:end]), number, piece)
}

// deliverMessage gives a message to the program.
func (n *Node) deliverMessage(now time.Duration, piece []byte) {
	end := messageHead + int(piece[messageHead-1])
	n.emit(now, Event{Kind: Message, Name: string(piece[messageHead:end]), Text: bytes.Clone(piece[end:])})
}
