package node

import (
	"time"

	"github.com/nekton-go/nekton/internal/node/broadcast"
)

// Rumors exist only for clusters with members of release 0.1 or 0.2, so a reader can skip this file. Package broadcast explains them.

// followRumors asks for a round of gossip if there is a new rumor, and drops the rumors that must not be repeated.
func (n *Node) followRumors(now time.Duration) {
	freshRumor := n.broadcasts.TakeFreshRumor()
	if freshRumor {
		n.core.News()
	}
	if n.core.View().Others() == 0 || n.isStale(now) {
		n.broadcasts.DropRumors() // rumors are not meant for members that join later
	}
}

// isStale reports whether the rumors that this node holds or reads may be old: just after a long stall, while packets from before
// wait in the socket, or when no member has answered for as long.
func (n *Node) isStale(now time.Duration) bool {
	limit := max(broadcast.MaxSilence, 3*n.cfg.Protocol.ProbeInterval)
	if resumed, stall := n.core.LastStall(); stall >= limit && now < resumed+n.cfg.Protocol.ProbeTimeout {
		return true
	}
	return now-n.core.LastAnswer() >= limit
}
