package node

import (
	"time"

	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/types"
)

// When a peer of another domain fails, the quorum machine asks whether its siblings respond. If none does, the peer is SUSPECT_DOWN for a
// minute. The siblings learn of the failure at the same moment and may be busy with it, so one late ack must not decide.

// PingAttempts is how many pings a node has to miss before it counts as unreachable, as in libopenstorage/gossip.
const PingAttempts = 3

// pingSibling pings a node on this wire protocol, and reports whether its address is known.
func (n *Node) pingSibling(now time.Duration, id types.NodeId) bool {
	m := n.peers().Get(string(id) + n.cfg.Suffix)
	if !m.Addr.IsValid() {
		return false
	}
	to := probe.Peer{Name: m.Name, Addr: m.Addr}
	n.siblingPings[to] = 1
	n.core.Ping(now, to)
	return true
}

// followSiblingPing passes the result of a ping to the quorum machine, or repeats the ping. It ignores the application's other pings.
func (n *Node) followSiblingPing(now time.Duration, result probe.Result) (isRepeated bool) {
	to := probe.Peer{Name: result.Member.Name, Addr: result.Member.Addr}
	attempts, isAwaited := n.siblingPings[to]
	if !isAwaited {
		return false
	}
	m := n.core.View().Get(to.Name)
	moved := m.State.Live() && m.Addr != to.Addr // the member has changed its address since the ping was sent
	answered := result.Alive || moved
	if !answered && m.State.Live() && attempts < PingAttempts {
		n.siblingPings[to]++
		n.core.Ping(now, to)
		return true
	}
	delete(n.siblingPings, to)
	n.Quorum.HandleSiblingAnswer(now, n.ID(to.Name), answered)
	n.recountAt = now // countVotes has skipped the failed peer so far
	return false
}

// abandonSiblingPings counts the outstanding pings as unanswered. A failed peer would otherwise wait for them forever, and stay UP.
func (n *Node) abandonSiblingPings(now time.Duration) {
	for to := range n.siblingPings {
		n.Quorum.HandleSiblingAnswer(now, n.ID(to.Name), false)
	}
	clear(n.siblingPings)
}

// IsPingingSiblings reports whether a failed peer may still have its former status, because its siblings have yet to respond.
func (n *Node) IsPingingSiblings() bool {
	return len(n.siblingPings) > 0 || n.beside != nil && len(n.beside.siblingPings) > 0
}
