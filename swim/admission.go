package swim

import (
	"time"

	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/swim/repair"
)

// Extension: admission, which member/admission.go and probe/admission.go explain. This part decides what candidates are sent.

const (
	// greetingRoom is how many bytes the caller may add to a packet for a candidate: enough to say that this node has metadata.
	greetingRoom = 64

	// massStartUpdates is the length of the gossip queue that shows a mass start.
	massStartUpdates = 64
)

// isPartOfMassStart reports whether a change is one of many joins. Those are not gossiped: each joining node contacts all members sooner
// itself, and gossip rounds would not slow down when the nodes are short of CPU.
func (c *Core) isPartOfMassStart(change member.Change) bool {
	isJoin := change.Was == member.Unknown && change.Member.State == member.Alive
	if !isJoin || c.cfg.GossipAll {
		return false
	}
	return c.updates.Len() >= massStartUpdates || c.probes.IsCrowded()
}

// addressPacket binds a packet to the receiver's instance, and reports whether it may carry updates about other members.
func (c *Core) addressPacket(p *Packet, peer *member.Member) bool {
	isAdmitting := p.Probe.Greets || c.Meeting()
	if c.dialect == nil && isAdmitting {
		p.Print = 0 // that of an incomplete list would make every receiver start a push-pull with this node
	}
	life := p.Probe.Life
	isUnlistedInstance := life != (member.Life{}) && life != peer.Stamp.Life
	isWithheld := c.CutOff() && peer.State.Live() // for the dead, see isWithheldDeath
	switch {
	case p.Probe.Greets && isUnlistedInstance:
		p.For = Mark(p.To.Name, life)
		c.addOwnUpdate(p)
		p.Room = min(p.Room, greetingRoom)
		return false
	case peer.State == member.Unknown || isWithheld:
		p.Room = 0
		return false
	}
	p.For = Mark(peer.Name, peer.Stamp.Life)
	return true
}

// answerPingInAck acks the ping that a candidate has combined with its ack. The candidate is listed by now.
func (c *Core) answerPingInAck(now time.Duration, sender probe.Peer, p *Packet) {
	if p.Probe.Ask != 0 {
		c.handleOutcome(now, c.probes.Receive(now, sender, probe.Message{Kind: probe.Ping, Seq: p.Probe.Ask, Life: p.Probe.Life}, c.view))
	}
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

// introduceJoiners prepares the list for a joining node. It is shuffled, so that nodes that join together start with different members,
// and it includes the other candidates.
func (c *Core) introduceJoiners(f *Frame) {
	c.cfg.Rand.Shuffle(len(f.Rows), func(i, j int) { f.Rows[i], f.Rows[j] = f.Rows[j], f.Rows[i] })
	for _, candidate := range c.probes.Joining() {
		f.Rows = append(f.Rows, repair.Row{Claim: candidate})
	}
}

// Meeting reports whether any announced member has yet to respond to its admission probe.
func (c *Core) Meeting() bool { return c.probes.Meeting() }

// Renew gives this node a new instance ID, so that updates about the current one no longer apply to it.
func (c *Core) Renew(now time.Duration) { c.handleChanges(now, c.members.Renew()) }
