package node

import (
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

// A node that is short of CPU learns everything late. The core postpones its timers after each stall, and a ping that has waited for a
// minute looks like a new one. So nothing tells the node that its peers have declared it failed, except its own lag: if it reacts later
// than a suspect has to refute, it cannot stay listed. It then counts no peer for quorum.
//
// One late tick is a pause, however long, after which the node catches up at once. So only the second in a row counts.
type lag struct {
	due      time.Duration // when the next tick is due; once that time has come, it stays until the tick has run
	wasLate  bool          // the previous tick ran more than a suspicion timeout after it was due
	isBehind bool          // so did the one before it, or the next one is that late already
}

// minLag is the least delay that makes a tick late. It is the default suspicion timeout of package nekton. Shorter timeouts are common in
// tests whose nodes share a loaded process, and those nodes stall together without declaring each other failed.
const minLag = 4 * time.Second

// noteTick records how late a tick runs.
func (n *Node) noteTick(now time.Duration) {
	isLate := n.isTickLate(now)
	n.setBehind(now, n.lag.wasLate && isLate)
	n.lag.wasLate = isLate
	n.lag.due = member.Never
}

// checkLag notices a second late tick while that still waits for its turn.
func (n *Node) checkLag(now time.Duration) {
	if n.lag.wasLate && n.isTickLate(now) {
		n.setBehind(now, true)
	}
}

// expectTick records when the owner is asked to call Tick.
func (n *Node) expectTick(now, next time.Duration) {
	if now <= n.lag.due {
		n.lag.due = next
	}
}

func (n *Node) isTickLate(now time.Duration) bool {
	p := &n.cfg.Protocol
	if p.ProbeInterval <= 0 {
		return false // Without probes, no member is declared failed.
	}
	delay := now - n.lag.due
	peers := member.Config{ProbeInterval: p.ProbeInterval, SuspicionMult: p.SuspicionMult, ForgivenPause: p.ForgivenPause}
	return delay > minLag && delay > peers.SuspicionTimeout(n.core.View().Live(), 0, 0)
}

func (n *Node) setBehind(now time.Duration, isBehind bool) {
	if isBehind != n.lag.isBehind {
		n.lag.isBehind = isBehind
		n.recountAt = now
	}
}
