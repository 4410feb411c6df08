package swim

import (
	"time"

	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
)

func (c *Core) hasLeft() bool { return c.view.Self().State == member.Left }

// notePing tells the extensions what a ping implies: its sender is running, and lists this node.
func (c *Core) notePing(now time.Duration, sender probe.Peer, p *Packet) {
	ping := &p.Probe
	isForAnother := ping.Name != "" && ping.Name != c.cfg.Self.Name
	if ping.Kind != probe.Ping || isForAnother {
		return // a ping for another name is for a member that had this address, possibly in another cluster
	}
	if sender.Name == c.cfg.Self.Name && !c.view.Here(sender.Addr) { // an earlier process with this name is checking for its successor
		c.ready.Rivals = append(c.ready.Rivals, member.Claim{Name: sender.Name, Addr: sender.Addr, State: member.Alive})
	}
	ping.Greets = ping.Life != (member.Life{}) && hasUpdate(p, p.From)
	c.members.Pinged(sender.Name)
	c.probes.Pinged(sender.Name)
	if c.view.Answers(sender.Name, ping.Name, ping.Life) {
		c.reach.notePing(now, sender.Name)
	}
}

// noteResponse records a response, which ends an isolation.
func (c *Core) noteResponse(now time.Duration) {
	c.isolation.lastResponse = now
	if !c.CutOff() {
		return
	}
	for _, change := range c.members.TakeBack(now, c.isolation.since) {
		if !change.Meet && !change.Check {
			c.ready.Changes = append(c.ready.Changes, change) // the caller has seen the suspicion, although no other member has
		}
		c.handleChanges(now, change)
	}
	// If the relays were only slow, the target may be dead after all. This response keeps a second probe from beginning an isolation.
	if m := c.view.Get(c.isolation.target); m.State == member.Alive {
		c.probeFor(now, m, probe.Doubt)
	}
}

// recordChange passes a change to the caller, and to the parts that keep state about members.
func (c *Core) recordChange(now time.Duration, change member.Change) {
	c.reportChange(change)
	if !change.News {
		return
	}
	m := change.Member
	wasAccused := change.Was != member.Unknown && change.Was != member.Alive
	switch {
	case m.Name == c.cfg.Self.Name && wasAccused:
		c.probes.Refuted() // Lifeguard §IV-A
	case !m.State.Live():
		c.probes.Forget(m.Name)
		c.noteOtherLeave(&m)
	}
	c.updateReach(now, change)
}
