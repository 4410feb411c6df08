package swim

import (
	"time"

	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
)

// When a process exits, its kernel closes its connections with FIN, and refuses new ones. A crash is therefore detected at once:
//
//	b exits   0       its idle connections close, such as those from a and to c
//	a, c      1 ms    ping b, and connect: refused. They ask another member, which is refused too
//	a, c      5 ms    "b suspect, refused"
//	all       10 ms   connect, and are refused. A live b would have time to refute
//	a, c      0.1 s   "b dead", which all who were refused accept
//
// A firewall or a proxy in front of a live process can also refuse connections and end them. One rule tells the two apart:
//
//	A member has crashed if it has closed an idle connection with FIN, refuses new connections,
//	and does not say that it has outlived that connection.
//
// A firewall resets connections, or leaves them alone. A proxy closes them, but the process behind it sees that too, and reports it with
// a ping: see Outlived. That works even if the process can receive nothing. In every other case the suspicion timeout applies.
//
// The owner keeps the idle connections. The papers have none of this.

const (
	// MaxIdleStreams is to how many successors on the ring a member keeps an idle connection. A crash is detected at once if one of the
	// ten neighbors survives. When half of 64 members crash together, that holds for all of them in 99 cases of 100.
	MaxIdleStreams = 5

	// IdleStreams is the same in clusters of up to five members, and for peers that accept no more.
	IdleStreams = 2
)

// StreamStays says that an idle connection to a member is open. The crash rule needs a member whose packets arrive, so a member that
// has not answered over UDP yet is probed.
func (c *Core) StreamStays(now time.Duration, name string) {
	if m := c.view.Get(name); m.State.Live() && c.probes.RoundTrip(name) == 0 && c.cfg.Rules == Nekton {
		c.handleOutcome(now, c.probes.Ask(now, m, probe.Doubt))
	}
}

// Outlived tells a member that we are still running, although the idle connection between us has ended or is about to. The message is
// a ping with the sequence number of the one that opened the connection. The receiver then disregards that connection's FIN.
func (c *Core) Outlived(now time.Duration, name string, seq uint32) {
	c.noteInput(now)
	if m := c.view.Get(name); m.State.Live() && !c.hasLeft() {
		c.sendPacket(probe.Peer{Name: name, Addr: m.Addr}, probe.Message{Kind: probe.Ping, Seq: seq, Name: name})
	}
}

// StreamEnded says that a member has closed its idle connection with FIN, and has not said that it has outlived it. It is probed.
func (c *Core) StreamEnded(now time.Duration, name string) {
	c.noteInput(now)
	if m := c.view.Get(name); m.State.Live() && !c.members.CutOff && !c.hasLeft() && c.cfg.Rules == Nekton {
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
