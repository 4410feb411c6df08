package rollcall

import (
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

// A peer is what this node has concluded about a known node.
type peer struct {
	Report
	missedSince time.Duration // member.Never while this node does not miss the peer

	// isRelayed says that a probe of the peer has needed a relay, and that the peer has not replied to a call since.
	isRelayed bool

	// recoversUntil is a statement's lifetime after the peer's process has returned from a failure.
	recoversUntil time.Duration

	// refusedAt is when the peer's process first seemed to refuse a connection, or member.Never.
	refusedAt time.Duration

	// listsUntil is when the peer's claim that it lists this node expires.
	listsUntil time.Duration

	// life and number identify the peer's latest statement. They are kept after the statement has expired, so that a replay cannot bring it
	// back.
	life   member.Life
	number uint64
	made   time.Duration
}

// transit is the most that a statement is assumed to spend on the network. If it takes longer, a stopped node may count as running.
const transit = time.Second

func (p *peer) hasSeen(s *statement) bool { return s.life == p.life && s.number <= p.number }

// hasExited reports whether the row of a peer shows that its process has ended. A firewall refuses connections too, so a refusal proves
// nothing if the peer needs a relay, or has made a statement after an earlier refusal.
func (p *peer) hasExited(m *member.Member) bool {
	mayBeFirewall := p.isRelayed || p.made-transit > p.refusedAt
	return m.State == member.Left || m.State == member.Dead && m.Refused && !mayBeFirewall
}

// report passes the state of a peer on to the owner.
func (p *Part) report(peer *peer) {
	r := peer.Report
	r.RunsUntil = max(r.RunsUntil, p.mentions[peer.Name].until)
	p.out.Reports = append(p.out.Reports, r)
}

// miss notes that this node misses a peer. Statements from an earlier absence, such as a pause or a restart, say nothing about this one.
// They stay in force only soon after a failure, because a link that is barely good enough for a probe fails again and again.
func (p *Part) miss(now time.Duration, peer *peer) {
	if peer.missedSince != member.Never {
		return
	}
	peer.missedSince = now
	if now >= peer.recoversUntil {
		peer.RunsUntil = 0
		p.report(peer)
	}
}

// FollowKnown makes the peers those that the application has named. Each turn calls it too.
func (p *Part) FollowKnown() {
	before := p.peers
	p.peers = make(map[uint64]*peer, len(before))
	for _, name := range p.cfg.Known() {
		id := member.Hash(name)
		p.peers[id] = before[id]
		if before[id] == nil {
			p.peers[id] = &peer{Report: Report{Name: name}, missedSince: member.Never, refusedAt: member.Never}
			p.report(p.peers[id])
		}
	}
}

// Follow takes a change of the membership list.
func (p *Part) Follow(now time.Duration, c *member.Change) {
	m := &c.Member
	peer := p.peers[member.Hash(m.Name)]
	if m.State != member.Alive {
		p.EndMention(now, m.Name)
	}
	if peer == nil {
		return
	}
	if c.Restarted {
		peer.recoversUntil = 0
		peer.refusedAt = member.Never
	} else if c.Was == member.Dead && m.State.Live() {
		peer.recoversUntil = now + p.lifetime()
	}
	if m.Refused {
		peer.refusedAt = min(peer.refusedAt, now)
	}
	switch {
	case peer.hasExited(m):
		peer.missedSince = now
		peer.RunsUntil = 0
		p.report(peer)
	case m.State != member.Alive:
		p.miss(now, peer)
		p.sweep.wake(now)
	case !peer.isRelayed:
		peer.missedSince = member.Never
	}
}

// Relayed reports that a probe of a member has succeeded through a relay. The next one may choose other relays and fail, with too
// little time for a statement to arrive. So the member is missed from now on, unless it replies to a call.
func (p *Part) Relayed(now time.Duration, name string) {
	peer := p.peers[member.Hash(name)]
	if m := p.cfg.View.Get(name); peer != nil && !peer.isRelayed && p.isCalled(now, &m) {
		peer.isRelayed = true
		p.call(now, &m)
	}
}

// ListsUntil returns until when a peer is known to list this node.
func (p *Part) ListsUntil(name string) time.Duration {
	if peer := p.peers[member.Hash(name)]; peer != nil {
		return peer.listsUntil
	}
	return 0
}

// IsHeardOf reports whether a peer counted as running at the latest turn.
func (p *Part) IsHeardOf(name string) bool {
	peer := p.peers[member.Hash(name)]
	return peer != nil && p.sweep.last < max(peer.RunsUntil, p.mentions[name].until)
}

// InactiveFor returns the domains that a peer has deactivated, as last reported. The caller must not modify them.
func (p *Part) InactiveFor(name string) []string {
	if peer := p.peers[member.Hash(name)]; peer != nil {
		return peer.Inactive
	}
	return nil
}

// noteSender records what a roll shows about the link to its sender.
func (p *Part) noteSender(now time.Duration, r *roll) {
	peer := p.peers[r.statements[0].author]
	if peer == nil || peer.hasSeen(&r.statements[0]) {
		return
	}
	if r.isReply {
		peer.isRelayed = false
	}
	wasListing := now < peer.listsUntil
	p.out.Recount = p.out.Recount || r.listsReceiver != wasListing
	peer.listsUntil = 0
	if r.listsReceiver {
		peer.listsUntil = now + p.span()
	}
}

// noteStatement reports what a new statement says about a known peer.
func (p *Part) noteStatement(s *statement) {
	peer := p.peers[s.author]
	if peer == nil || peer.hasSeen(s) {
		return
	}
	peer.life, peer.number = s.life, s.number
	peer.made = s.made
	peer.Inactive = s.inactive
	if s.made-transit > peer.missedSince {
		peer.RunsUntil = max(peer.RunsUntil, s.made+p.lifetime())
	}
	p.report(peer)
}

// noteTraffic treats any message from a suspect as a statement. On a link that is too slow for a probe, the late ack is the first such
// message.
func (p *Part) noteTraffic(peer *peer) {
	m := p.cfg.View.Get(peer.Name)
	if until := m.Heard + p.lifetime(); m.State == member.Suspect && m.Heard > peer.missedSince && until > peer.RunsUntil {
		peer.RunsUntil = until
		p.report(peer)
	}
}
