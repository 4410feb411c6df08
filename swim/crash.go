package swim

import (
	"time"

	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
)

// When a process ends, its system ends its streams at once, and refuses new ones. So a crash is known in a moment:
//
//	b ends    0       its idle streams end, such as those from a and to c
//	a, c      1 ms    ping b, and open a stream: refused. So they ask others, who are refused, too
//	a, c      5 ms    "b suspect, refused"
//	all       10 ms   try a stream, and are refused. b would have time to refute
//	a, c      0.1 s   "b dead", and all who were refused believe it
//
// The owner keeps the idle streams. member.Table.believesRefusal has the rules that tell a crash from a broken network.

// IdleStreams is how many next members on the ring each member keeps a stream to. When a host vanishes just after a process of it
// has ended, the ends of two streams may be lost, but hardly those of four.
const IdleStreams = 2

// StreamStays says that an idle stream between a member and us is open. Its end says little of a member that has never answered our
// packets. So we ask one of which this may be chance.
func (c *Core) StreamStays(now time.Duration, name string) {
	if m := c.view.Get(name); m.State.Live() && c.probes.RoundTrip(name) == 0 {
		c.handleOutcome(now, c.probes.Ask(now, m, probe.Doubt))
	}
}

// StreamEnded says that the idle stream between a member and us has ended. This may mean anything, so the member is asked.
func (c *Core) StreamEnded(now time.Duration, name string) {
	c.forgiveStall(now)
	if m := c.view.Get(name); m.State.Live() && !c.members.CutOff && !c.hasLeft() {
		c.handleOutcome(now, c.probes.Ask(now, m, probe.StreamEnded))
	}
}

// SetEncrypted says whether only members with a key are heard. Then we believe them whom a suspect has refused.
func (c *Core) SetEncrypted(is bool) { c.members.Encrypted = is }

// askers is how many members try whether a suspect refuses them, too, where the others can believe them.
const askers = 30

// tryRefuser tries whether a suspect that has refused others refuses us, and tells it that it is suspect: it has little time
// to refute.
func (c *Core) tryRefuser(now time.Duration, m member.Member) {
	if c.probes.WasRefused(m) { // before it was suspect. By now its host may be gone
		c.noteRefusal(now, m.Name)
	}
	if c.members.Encrypted && c.cfg.Rand.IntN(c.view.Live()) >= askers {
		return
	}
	c.sendPacket(probe.Peer{Name: m.Name, Addr: m.Addr}, probe.Message{})
	c.handleOutcome(now, c.probes.Ask(now, m, probe.Doubt))
}

// noteRefusal notes that a member has refused a stream of ours. If others can believe that, and too few have said so, we tell them.
func (c *Core) noteRefusal(now time.Duration, name string) {
	c.members.Refused(now, name)
	if m := c.view.Get(name); c.members.Encrypted && m.State == member.Suspect {
		claim := m.Claim
		claim.From, claim.Refused = c.cfg.Self.Name, true
		c.handleChanges(now, c.members.Apply(now, claim, member.Exchange))
	}
}

// addRefusals adds to a claim about a suspect whom else it has refused, as far as there is room.
func (c *Core) addRefusals(p *Packet, m *member.Member, reserved int) bool {
	for i, accuser := range m.Suspicion.Accusers {
		if m.Suspicion.Refusals>>i&1 == 1 && accuser != m.From {
			claim := m.Claim
			claim.From, claim.Refused = accuser, true
			c.addClaim(p, &claim, reserved)
		}
	}
	return true
}
