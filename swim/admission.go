package swim

import (
	"time"

	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/swim/repair"
)

// Extension: admission, which member/admission.go and probe/admission.go explain. This part decides what candidates are sent.
type admission struct {
	failed member.Life // the candidate whose probe has failed last, until another one is announced
}

const (
	// greetingRoom is how many bytes the caller may add to a packet for a candidate: enough to say that this node has metadata.
	greetingRoom = 64

	// massStartUpdates is the length of the gossip queue that shows a mass start.
	massStartUpdates = 64
)

// isPartOfMassStart reports whether a new entry is one of many joins. Those are not gossiped: each joining node contacts all members sooner
// itself, and gossip rounds would not slow down when the nodes are short of CPU.
func (c *Core) isPartOfMassStart(change member.Change) bool {
	if change.Member.State != member.Alive || c.cfg.GossipAll {
		return false
	}
	return c.updates.Len() >= massStartUpdates || c.probes.IsCrowded()
}

// maybeGreetCandidate completes a greeting for an instance that is not listed, and reports whether the receiver is one. Its address is
// unverified, so it gets only this node's own update.
func (c *Core) maybeGreetCandidate(p *Packet, listed member.Life) bool {
	life := p.Probe.Life
	if life == (member.Life{}) || life == listed {
		return false
	}
	p.For = Mark(p.To.Name, life)
	c.addOwnUpdate(p)
	p.Room = min(p.Room, greetingRoom)
	return true
}

// relayGreeting adds the prober's alive update to the ping that this node has just relayed for an admission probe, as a direct ping has
// it too. A target with few working links may have missed that update in gossip.
func (c *Core) relayGreeting(prober probe.Peer, request *probe.Message) {
	m := c.view.Get(prober.Name)
	if c.cfg.Rules != Nekton || !isAlive(m) || len(c.ready.Packets) == 0 {
		return
	}
	ping := &c.ready.Packets[len(c.ready.Packets)-1]
	if ping.To.Name == request.Name && !hasUpdate(ping, m.Name) { // otherwise the request has got a nack, or the update is there
		c.addUpdate(ping, &m.Claim, 0)
	}
}

// answerPingInAck acks the ping that a candidate has combined with its ack. The candidate is listed by now.
func (c *Core) answerPingInAck(now time.Duration, sender probe.Peer, p *Packet) {
	ping := probe.Message{Kind: probe.Ping, Seq: p.Probe.Ask, Life: p.Probe.Life}
	c.handleOutcome(now, c.probes.Receive(now, sender, ping, c.view))
}

// handleAdmission is handleChanges for a change that comes from a push-pull or from an admission probe with a reason.
func (c *Core) handleAdmission(now time.Duration, change member.Change, why probe.Reason) {
	switch {
	case change.Meet:
		c.probeFor(now, change.Member, why)
	case why == probe.Learn: // this node is joining, so what it learns is new to no other member
		c.recordChange(now, change)
		c.verifyChange(now, change)
	default:
		c.handleChanges(now, change)
	}
}

// introduceJoiners prepares the list for a joining node. It is shuffled, so that nodes that join together start with different members, and
// it includes the other candidates, so that they need not wait for gossip.
func (c *Core) introduceJoiners(f *Frame) {
	c.cfg.Rand.Shuffle(len(f.Rows), func(i, j int) { f.Rows[i], f.Rows[j] = f.Rows[j], f.Rows[i] })
	for _, candidate := range c.probes.Joining() {
		f.Rows = append(f.Rows, repair.Row{Claim: candidate})
	}
}

// Meeting reports whether any announced member has yet to respond to its admission probe.
func (c *Core) Meeting() bool { return c.probes.Meeting() }

// expectsAdmissions reports whether the admissions in progress are likely to succeed. Anti-entropy waits for those, but not for a
// candidate that has just failed: one that can send but not receive announces itself again and again, and would suspend it indefinitely.
func (c *Core) expectsAdmissions() bool {
	return c.admission.failed == member.Life{} || c.probes.IsCrowded()
}

// Renew gives this node a new instance ID, so that updates about the current one no longer apply to it.
func (c *Core) Renew(now time.Duration) { c.handleChanges(now, c.members.Renew()) }
