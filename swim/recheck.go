package swim

import (
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
)

// Extension: rechecks, which member/recheck.go explains. This part helps other members to finish their suspicions.

// signAccusation names this node as the accuser toward a relay if its own probe has failed, so that the relay counts a confirmation.
func (c *Core) signAccusation(p *Packet, m *member.Member) {
	if p.Probe.Kind == probe.PingReq && m.Suspicion.Silent > 0 {
		m.From = c.cfg.Self.Name
	}
}
