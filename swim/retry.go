package swim

import (
	"time"

	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/swim/repair"
)

// Extension: retries, which probe/retry.go explains. This part carries the pings over TCP, and their acks.

// dialPings opens the connections that the prober wants. As with the buddy system, each ping carries any accusation of its target.
func (c *Core) dialPings(out *probe.Outcome) {
	for _, d := range out.Dials {
		ping := Frame{Kind: FramePing, From: c.ownRow(), Seq: d.Seq, Print: c.view.Fingerprint(), Name: d.To.Name, Life: d.Life}
		if m := c.entryForReceiver(d.To.Name, d.To.Name); m.State > member.Alive && !c.IsIsolated() {
			ping.Rows = []repair.Row{{Claim: m.Claim}}
		}
		ping.Rows = c.appendLeaves(ping.Rows)
		c.dial(Dial{To: d.To.Addr, Name: d.To.Name, First: ping, Verify: d.Life == member.Life{}})
	}
}

// handlePingFrame returns the ack to a ping, or a zero frame if the ping is meant for another member or instance.
func (c *Core) handlePingFrame(now time.Duration, ping *Frame) Frame {
	c.mergeFrame(now, nil, ping, probe.Admit) // first, so that the ack can carry a refutation
	if !c.view.ShouldAck(ping.From.Name, ping.Name, ping.Life) {
		return Frame{}
	}
	c.noteReached(now, ping.From.Name)

	// As over UDP, a prober that is listed as dead is told so. Behind a firewall it receives no other acks.
	ack := c.ackFrame(ping)
	if m := c.view.Get(ping.From.Name); c.cfg.Rules == Nekton && m.State == member.Dead && !c.isWithheldDeath(&m) {
		ack.Rows = []repair.Row{{Claim: m.Claim}}
	}
	return ack
}

func (c *Core) ackFrame(ping *Frame) Frame {
	return Frame{Kind: FrameAck, From: c.ownRow(), Seq: ping.Seq, Print: c.view.Fingerprint()}
}

func (c *Core) handleAckFrame(now time.Duration, dial *Dial, f *Frame) {
	c.checkDeclaredDead(now, f) // reach.go
	f.Rows = f.Rows[:0]         // a refutation would only keep a node behind a firewall listed for longer at the other members
	c.mergeFrame(now, dial, f, probe.Admit)
	c.handleOutcome(now, c.probes.Acked(now, f.Seq))
	if c.cfg.wholeTables { // the frame has no fingerprint, and the member may not list this node
		c.repairs.CompareFingerprints(now, dial.To, c.view.Fingerprint(), 0)
	} else if c.receivesNoUDP(now) {
		c.repairs.MembersChanged() // no gossip is in flight, so churn explains no difference
	}
}
