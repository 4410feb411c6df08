package swim

import (
	"net/netip"
	"slices"
	"time"

	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
)

// Receive takes a packet.
func (c *Core) Receive(now time.Duration, from netip.AddrPort, p *Packet) {
	c.noteInput(now)
	if to := p.ReplyTo; to.IsValid() && (to.Addr() == from.Addr() || c.view.Whose(to) != "") {
		from = to // so that no packet can make us send to a stranger
	}
	if p.From == "" {
		p.From = c.view.Whose(from)
	}
	p.Print = c.dialect.Read(p.Print)
	c.Spoke(p.From, netip.AddrPortFrom(from.Addr(), 0))
	c.members.Heard(now, p.From)
	if dead := c.readNews(now, p); dead != "" && !c.cfg.BelieveDeaths && c.cfg.Rules == Nekton {
		c.sendPacket(probe.Peer{Name: p.From, Addr: from}, probe.Message{Name: dead})
	}
	if p.Probe.Kind == probe.Ping {
		c.notePing(now, from, p)
	}
	out := c.probes.Receive(now, probe.Peer{Name: p.From, Addr: from}, p.Probe, c.view)
	if !out.Answered {
		p.Probe.Payload = nil // an answer to no question of ours says nothing
	}
	c.dialect.Answered(p.Print, p.Probe.Payload)
	answered := out.Answered
	if c.handleOutcome(now, out); answered && p.Probe.Ask != 0 {
		ping := probe.Message{Kind: probe.Ping, Seq: p.Probe.Ask, Life: p.Probe.Life}
		c.handleOutcome(now, c.probes.Receive(now, probe.Peer{Name: p.From, Addr: from}, ping, c.view))
	}
	c.checkReconnected(now, p.From)
	c.noteFingerprint(now, p.From, p.Print)
}

// readNews takes in the claims of a packet. News for another life than ours is dropped: see Mark. It returns a member that the
// sender holds suspect and we hold dead: the sender has missed that.
func (c *Core) readNews(now time.Duration, p *Packet) (dead string) {
	if self := c.view.Self(); self.Stamp.Life != (member.Life{}) && p.For != Mark(self.Name, self.Stamp.Life) {
		p.Claims, p.Pieces = p.Claims[:0], p.Pieces[:0]
	}
	for i := range p.Claims {
		claim := &p.Claims[i]
		known := c.view.Holds(claim)
		if known && !c.cfg.GossipAll && c.cfg.Rules == Nekton {
			c.news.Heard(claim.Name)
		}
		if claim.State == member.Suspect {
			if held := c.view.Get(claim.Name); held.State == member.Dead && held.Stamp.Life == claim.Stamp.Life {
				dead = claim.Name
			}
		}
		if !known || claim.State != member.Alive {
			c.handleChanges(now, c.applyClaim(now, claim, member.Gossip))
		}
	}
	return dead
}

// notePing notes what a ping says besides its question: its sender lives, and lists us.
func (c *Core) notePing(now time.Duration, from netip.AddrPort, p *Packet) {
	if p.Probe.Name != "" && p.Probe.Name != c.cfg.Self.Name {
		return // it is for a member that had our address, possibly in another cluster
	}
	if p.From == c.cfg.Self.Name && !c.view.Here(from) { // a former process asks whether we are there
		c.ready.Rivals = append(c.ready.Rivals, member.Claim{Name: p.From, Addr: from, State: member.Alive})
	}
	p.Probe.Greets = p.Probe.Life != (member.Life{}) && slices.ContainsFunc(p.Claims, func(c member.Claim) bool { return c.Name == p.From })
	c.members.Pinged(p.From)
	c.probes.Pinged(p.From)
	if c.view.Answers(p.From, p.Probe.Name, p.Probe.Life) {
		c.reach.ping(now, p.From)
	}
}

// checkReconnected probes a member whose packet or connection has arrived while we are cut off. Only its answer shows that it hears us too.
func (c *Core) checkReconnected(now time.Duration, name string) {
	if !c.members.CutOff {
		return
	}
	if m := c.view.Get(name); m.State.Live() && name != c.cfg.Self.Name {
		c.handleOutcome(now, c.probes.Ask(now, m, probe.Doubt))
	}
}

// noteFingerprint compares the fingerprint of a member with ours. A push-pull goes to the address that our table
// has for the member.
func (c *Core) noteFingerprint(now time.Duration, name string, print uint64) {
	if print == 0 || name == c.cfg.Self.Name { // nothing to compare, or somebody pretends to be us
		return
	}
	if m := c.view.Get(name); m.State.Live() {
		c.repairs.Seen(now, m.Addr, c.view.Fingerprint(), print)
		if print == c.view.Fingerprint() {
			c.reach.accept(name)
		}
	}
}

// greeting is how much our owner can add to what we say of ourselves to a stranger: that we have values, and no news.
const greeting = 64

// sendPacket sends a message to a member, with as much news as there is room for. A claim that accuses
// the member itself comes first, so that it can refute with its answer: Lifeguard's buddy system
// (§IV-C). A stranger gets no news, so nobody can use us to amplify.
func (c *Core) sendPacket(to probe.Peer, msg probe.Message) {
	last := len(c.ready.Packets)
	c.ready.Packets = slices.Grow(c.ready.Packets, 1)[:last+1]
	p := &c.ready.Packets[last]
	*p = Packet{To: to, From: c.cfg.Self.Name, ReplyTo: c.view.Self().Addr, Print: c.dialect.Sent(c.view.Fingerprint()), Probe: msg,
		Claims: p.Claims[:0]} // in the memory of an earlier packet
	p.Room = c.cfg.Budget - c.cfg.Wire.PacketSize(p)
	peer := c.view.Get(to.Name)
	if msg.Greets && msg.Life != (member.Life{}) && msg.Life != peer.Stamp.Life {
		self := c.view.Self()
		p.For = Mark(to.Name, msg.Life)
		c.addClaim(p, &self.Claim, 0)
		p.Room = min(p.Room, greeting)
		return
	}
	if peer.State == member.Unknown || c.members.CutOff && peer.State.Live() { // a member that we hold dead and that asks us has to refute
		p.Room = 0
		return
	}
	p.For = Mark(peer.Name, peer.Stamp.Life)
	accused := &peer
	if msg.Kind == probe.PingReq || msg.Kind == 0 && msg.Name != "" { // the relay tells it, or we tell of it
		target := c.view.Get(msg.Name)
		if accused = &target; accused.Suspicion.Silent > 0 {
			accused.From = c.cfg.Self.Name
		}
	}
	if accused.State == member.Suspect && c.cfg.Rules == PlainSWIM {
		accused = &member.Member{}
	}
	// We have declared some dead while we were cut off, and told nobody. They need not refute it, unless others believe it.
	untold := accused.State == member.Dead && accused.From == "" && !c.cfg.BelieveDeaths
	if accused.State > member.Alive && !untold {
		c.addClaim(p, &accused.Claim, 0)
	}
	if peer.Addr != to.Addr || c.members.CutOff {
		p.Room = 0 // the receiver only claims to be that member
		return
	}
	if self := c.view.Self(); msg.Greets { // many may start together, and know all news
		c.addClaim(p, &self.Claim, 0) // the owner adds our values
		return
	}
	if msg.Kind != 0 && (c.cfg.GossipAll || c.rounds.Due(c.stalls.lastInput)) {
		// Pings and acks would use up the news before a round of gossip has brought it to all. So while one is due, they only
		// say what is new about us.
		if self := c.view.Self(); c.news.Has(self.Name) {
			c.addClaim(p, &self.Claim, 0)
		}
		return
	}
	reserved := 0
	if c.programNews {
		reserved = c.cfg.Budget / 2
	}
	c.news.Take(c.view.Live(), func(name string) bool {
		m := c.view.Get(name)
		return m.State == member.Unknown || name == accused.Name && m.State > member.Alive ||
			c.addClaim(p, &m.Claim, reserved) && c.addRefusals(p, &m, reserved)
	})
}

// addClaim adds a claim to a packet, if that leaves as much room as is reserved. The first one may
// take more.
func (c *Core) addClaim(p *Packet, claim *member.Claim, reserved int) bool {
	if len(p.Claims) == 0 {
		reserved = 0
	}
	last := len(p.Claims)
	p.Claims = append(p.Claims, *claim) // ClaimSize gets this copy, and claim needs no memory of its own
	size := c.cfg.Wire.ClaimSize(&p.Claims[last])
	if size+reserved > p.Room {
		p.Claims = p.Claims[:last]
		return false
	}
	p.Room -= size
	return true
}
