package rollcall

import (
	"maps"
	"time"

	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
)

// A starting node can have quorum before it has met all peers, and before any statement has arrived. So a live row in a member's list
// stands in for the first statement of a peer that this node has not met. Such a mention counts only once, because a list can lag behind
// a failure.

// NoteRow takes a row of a member's list.
func (p *Part) NoteRow(now time.Duration, c *member.Claim) {
	if _, wasMentioned := p.mentions[c.Name]; wasMentioned || !c.State.Live() || c.Refused || p.isListed(c.Name) {
		return
	}
	peer := p.peers[member.Hash(c.Name)]
	if peer == nil && (len(p.mentions) >= swim.MaxRows || len(c.Name) > member.MaxName) {
		return // the row is unverified, and must not take unbounded memory
	}
	p.mentions[c.Name] = interval{since: now, until: now + p.lifetime()}
	if peer != nil {
		p.report(peer)
	}
}

// EndMention notes that a peer has failed or left at some time, and reports whether that has ended its mention. An earlier failure does
// not: beside a broken link, one member lists the peer as failed, and another as live.
func (p *Part) EndMention(at time.Duration, name string) bool {
	if held := p.mentions[name]; at < held.since || at >= held.until {
		return false
	}
	p.mentions[name] = interval{}
	if peer := p.peers[member.Hash(name)]; peer != nil {
		p.report(peer)
	}
	return true
}

// expireMentions keeps the expired mentions of known peers that this node has not met, so that no second mention counts.
func (p *Part) expireMentions(now time.Duration) {
	maps.DeleteFunc(p.mentions, func(name string, held interval) bool {
		return held.until <= now && (p.isListed(name) || p.peers[member.Hash(name)] == nil)
	})
}
