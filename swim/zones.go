package swim

import (
	"time"

	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
)

// Extension: zones, which member/zones.go and gossip/zones.go explain. This part decides which rounds follow them.

// SetZone records the zone of a live member, which may be this node. Call it again when another member has restarted or returned.
func (c *Core) SetZone(name, zone string) { c.members.SetZone(name, zone) }

// startRound starts a gossip round, and returns its first targets. A round with membership updates ignores zones, so that no
// suspicion or refutation depends on a carrier.
func (c *Core) startRound(now time.Duration) (targets []member.Member) {
	if c.updates.Len() == 0 && c.view.IsZoned() {
		targets, _ = c.rounds.RoundByZone(now, c.view)
	} else {
		targets, _ = c.rounds.Round(now, c.view)
	}
	return targets
}

// zoneRoom returns how many bytes of a packet are kept free, because the caller names this node's zone in each ack.
func (c *Core) zoneRoom(msg *probe.Message) int {
	if msg.Kind != probe.Ack {
		return 0
	}
	return len(c.view.OwnZone())
}
