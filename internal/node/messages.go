package node

import (
	"time"

	"github.com/nekton-go/nekton/internal/node/broadcast"
)

// MaxText returns the size of the largest text for Broadcast, in bytes.
func (n *Node) MaxText() int { return n.broadcasts.MaxText() }

// Broadcast sends text to all other members, unless too many messages are under way. It is not for memberlist's wire protocol, where
// the owner sends messages itself.
func (n *Node) Broadcast(text []byte) (ok bool) {
	ok = n.open && n.broadcasts.Send(n.core.View(), text)
	if ok {
		n.core.News()
	}
	return ok
}

// Unsent returns how many of this node's messages no packet has carried.
func (n *Node) Unsent() int { return n.broadcasts.Unsent() }

// Departed is swim.Core.Departed, but done also waits for this node's own messages. If no member has acknowledged the leave, there
// is none to send them to.
func (n *Node) Departed() (heard, missed int, done bool) {
	heard, missed, done = n.core.Departed()
	return heard, missed, done && (heard == 0 || n.broadcasts.IsFlushed())
}

// applyBroadcasts does what the broadcaster asks for.
func (n *Node) applyBroadcasts(now time.Duration, out broadcast.Outcome) {
	if out.Gossip {
		n.core.News()
	}
	for _, m := range out.Messages {
		if m.Err != nil {
			n.events = append(n.events, Event{Kind: Rejected, Name: m.From, Err: m.Err})
		} else {
			n.emit(now, Event{Kind: Message, Name: m.From, Text: m.Text})
		}
	}
}

// isStale reports whether the messages that this node holds or reads may be old: just after a long stall, while packets from before
// wait in the socket, or when no member has answered for as long.
func (n *Node) isStale(now time.Duration) bool {
	limit := max(broadcast.MaxSilence, 3*n.cfg.Protocol.ProbeInterval)
	resumed, stall := n.core.LastStall()
	return stall >= limit && now < resumed+n.cfg.Protocol.ProbeTimeout || now-n.core.LastAnswer() >= limit
}
