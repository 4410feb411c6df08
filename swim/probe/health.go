package probe

import "time"

// health is the local health multiplier of Lifeguard §IV-A. A node whose probes fail may be slow itself, so it waits longer before it
// suspects others. The score stays between 0 and maxHealthScore, and moves only on these events:
//
//	a probe succeeds                           − 1
//	a probe fails                              + 1 for each relay that has not nacked, or + 1 if there were no relays
//	this node has to refute an accusation      + 1
//
// Only probes that look for a failure can raise it, not those for admission, for a leave or for the application, and only if the
// target's host has not refused a connection.
//
// Deviation: the paper adds 1 for a failed probe and 1 for any missing nack, up to 8. These rules are those of memberlist, the authors'
// implementation. Under them a node stays healthy if its target has really failed, since all relays then nack.
type health struct {
	enabled bool // false under plain SWIM
	score   int
}

// maxHealthScore is S in the paper.
const maxHealthScore = 7

func (h *health) add(n int) {
	if h.enabled {
		h.score = min(max(h.score+n, 0), maxHealthScore)
	}
}

func (h *health) probeSucceeded()               { h.add(-1) }
func (h *health) probeFailed(relays, nacks int) { h.add(max(1, relays) - nacks) }

// reflectsOnHealth reports whether a failure may be this node's fault. A refused connection shows that it can send and receive.
func (q *probe) reflectsOnHealth() bool { return q.why.detectsFailure() && !q.refusal.refused }

// Refuted records that this node has refuted an accusation, which suggests that it has not processed a ping in time.
func (p *Prober) Refuted() { p.health.add(1) }

// stretch multiplies the probe timeout or the protocol period by score + 1. Nekton's shared schedule keeps its period.
func (h *health) stretch(d time.Duration) time.Duration { return d * time.Duration(h.score+1) }

// Health returns the local health score. Zero is healthy.
func (p *Prober) Health() int { return p.health.score }
