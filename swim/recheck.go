package swim

import (
	"slices"

	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
)

// Extension: rechecks, which member/recheck.go explains. This part helps other members to finish their suspicions.

// tellMissedDeath sends the dead update to a peer that still gossips the suspicion, and would otherwise wait for its own timeout.
func (c *Core) tellMissedDeath(sender probe.Peer, p *Packet) {
	if c.cfg.Rules != Nekton || c.cfg.BelieveDeaths { // such a peer would not wait for a refutation
		return
	}
	for _, update := range slices.Backward(p.Claims) {
		if m := c.view.Get(update.Name); update.State == member.Suspect && m.State == member.Dead && m.Stamp.Life == update.Stamp.Life {
			c.sendAbout(m.Name, sender, probe.Message{})
			return
		}
	}
}

// signAccusation names this node as the accuser toward a relay if its own probe has failed, so that the relay counts a confirmation.
func (c *Core) signAccusation(p *Packet, m *member.Member) {
	if p.Probe.Kind == probe.PingReq && m.Suspicion.Silent > 0 {
		m.From = c.cfg.Self.Name
	}
}
