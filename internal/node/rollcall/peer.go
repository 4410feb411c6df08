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

	// listsUntil is when the peer's claim that it lists this node expires.
	listsUntil time.Duration

	// life and number identify the peer's latest statement. They are kept after the statement has expired, so that a replay cannot bring it
	// back.
	life   member.Life
	number uint64
}

// transit is the most that a statement is assumed to spend on the network. If it takes longer, a stopped node may count as running.
const transit = time.Second

func (p *peer) hasSeen(s *statement) bool { return s.life == p.life && s.number <= p.number }

// followKnown makes the peers those that the application has named.
func (p *Part) followKnown() {
	before := p.peers
	p.peers = make(map[uint64]*peer, len(before))
	for _, name := range p.cfg.Known() {
		id := member.Hash(name)
		p.peers[id] = before[id]
		if before[id] == nil {
			p.peers[id] = &peer{Report: Report{Name: name}, missedSince: member.Never}
		}
	}
}

// Follow takes a change of the membership list.
func (p *Part) Follow(now time.Duration, c *member.Change) {
	m := &c.Member
	peer := p.peers[member.Hash(m.Name)]
	switch {
	case peer == nil:
	case m.State == member.Left, m.State == member.Dead && m.Refused: // the peer's process has ended
		peer.missedSince = now
		peer.RunsUntil = 0
		p.out.Reports = append(p.out.Reports, peer.Report)
	case m.State != member.Alive:
		peer.missedSince = min(peer.missedSince, now)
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
	return peer != nil && p.sweep.last < peer.RunsUntil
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
	peer.Inactive = s.inactive
	if s.made-transit > peer.missedSince {
		peer.RunsUntil = max(peer.RunsUntil, s.made+p.lifetime())
	}
	p.out.Reports = append(p.out.Reports, peer.Report)
}

// noteTraffic treats any message from a suspect as a statement. On a link that is too slow for a probe, the late ack is the first such
// message.
func (p *Part) noteTraffic(peer *peer) {
	m := p.cfg.View.Get(peer.Name)
	if until := m.Heard + p.lifetime(); m.State == member.Suspect && m.Heard > peer.missedSince && until > peer.RunsUntil {
		peer.RunsUntil = until
		p.out.Reports = append(p.out.Reports, peer.Report)
	}
}
