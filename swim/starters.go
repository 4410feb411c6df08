package swim

import (
	"time"

	"github.com/nekton-go/nekton/internal/wire/dialect"
	"github.com/nekton-go/nekton/swim/member"
)

// Extension: starters, which are memberlist nodes that have just started. Each ack that such a node sends calls its GetBroadcasts, which
// many applications survive only after Join. So its seed lists it without a ping. The other members would ping it as soon as they heard of
// it, so the seed tells them one gossip interval later, when the starter's own first round has called that method anyway.
type starters struct {
	unannounced []starter // oldest first
}

type starter struct {
	name       string
	announceAt time.Duration
}

// maxStarters is how many starters one join may list. A list with more belongs to another cluster, whose members are verified.
const maxStarters = 4

// listStarters lists the starters of a join. memberlist joins its seeds in turn, so only the first one gets a list of one. Later ones may
// get the starter's refutation of its tombstone.
func (c *Core) listStarters(now time.Duration, join *Frame) {
	var found []*member.Claim
	for i := range join.Rows {
		update := &join.Rows[i].Claim
		hasJustRefuted := len(join.Rows) > 1 && update.Stamp.Incarnation == c.view.Get(update.Name).Stamp.Incarnation+1
		if (dialect.IsFirstIncarnation(update.Stamp) || hasJustRefuted) && c.isNewcomer(update) {
			found = append(found, update)
		}
	}
	if len(found) > maxStarters {
		return
	}
	for _, update := range found {
		c.recordChange(now, c.apply(now, update, member.Own))
		if c.view.Get(update.Name).State.Live() {
			c.starters.unannounced = append(c.starters.unannounced, starter{update.Name, now + c.cfg.GossipInterval})
		}
	}
}

// next returns when announceStarters has work to do.
func (s *starters) next() time.Duration {
	if len(s.unannounced) == 0 {
		return member.Never
	}
	return s.unannounced[0].announceAt
}

// announceStarters disseminates the starters that are due. A starter's own gossip may reach no other member.
func (c *Core) announceStarters(now time.Duration) {
	for s := &c.starters; now >= s.next(); s.unannounced = s.unannounced[1:] {
		c.disseminate(now, member.Change{Member: c.view.Get(s.unannounced[0].name), Disseminate: true})
	}
}
