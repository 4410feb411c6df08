package node

import (
	"bytes"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"

	"github.com/nekton-go/nekton/store"
	"github.com/nekton-go/nekton/types"
)

// Publish is called when our own values have changed.
func (n *Node) Publish() {
	n.spreadValues(n.cfg.Name, true)
	n.events = append(n.events, Event{Kind: Published, Name: n.cfg.Name})
}

// spreadValues notes that a member publishes something else, and spreads it.
func (n *Node) spreadValues(name string, tell bool) {
	if !n.open || n.memberlist {
		return
	}
	values := n.Values.Hash(types.NodeId(name))
	n.core.Publish(name, values)
	if values != 0 && tell {
		n.news.Add(name, false)
		n.core.News()
	}
}

// addValues adds what is new to a packet, as far as there is room, but for members whose values it has already.
func (n *Node) addValues(p *swim.Packet, live int, added []string) {
	if n.news.Len() == 0 {
		return
	}
	copies := n.news.Copies(live)
	n.news.Take(live, func(name string) bool {
		if slices.Contains(added, name) {
			return true
		}
		piece := n.Values.AppendNews(nil, types.NodeId(name), copies, p.Room-pieceHead)
		if len(piece) == 0 {
			if p.Room < n.cfg.Protocol.Budget/2 {
				return false // another packet may have room
			}
			if piece = n.Values.AppendNotice(nil, types.NodeId(name), copies); len(piece) == 0 {
				return true
			}
		}
		return n.addPiece(p, piece)
	})
}

// addFirstValues adds the values of members that others may hear of for the first time in this packet, and returns the names
// of these members. Where there is no room for the values, it only says that there are some.
func (n *Node) addFirstValues(p *swim.Packet) (added []string) {
	type first struct {
		claim  *member.Claim
		notice []byte
	}
	var all []first
	room := p.Room
	for i := range p.Claims {
		if c := &p.Claims[i]; c.State == member.Alive {
			notice := n.Values.AppendNotice(nil, types.NodeId(c.Name), math.MaxInt)
			if size := len(notice) + pieceHead; len(notice) > 0 && size <= room {
				all, room = append(all, first{c, notice}), room-size
			}
		}
	}
	for _, f := range all {
		piece := f.notice
		if f.claim.Stamp.Incarnation == 1 { // most know it otherwise
			if values := n.Values.AppendNews(nil, types.NodeId(f.claim.Name), math.MaxInt, room+len(piece)); len(values) > 0 {
				room -= len(values) - len(piece)
				piece, added = values, append(added, f.claim.Name)
			}
		}
		n.addPiece(p, piece)
	}
	return added
}

// takeValues takes in values of a member. from is who has gossiped them, and may have more that fits no packet; it is empty if
// they came on a stream. tell says that others may not know them.
func (n *Node) takeValues(now time.Duration, from string, piece []byte, tell bool) {
	id, life, ok := store.About(piece)
	if !ok {
		return
	}
	m := n.core.View().Get(string(id))
	switch order := life.Compare(m.Stamp.Life); {
	case !m.State.Live() || order > 0: // it has not answered us yet
		n.keepEarly(string(id), earlyPiece{from: from, piece: piece, tell: tell, since: now}, maxEarly)
		return
	case order < 0:
		return
	}
	merged, err := n.Values.Merge(piece, tell)
	if err != nil {
		n.events = append(n.events, Event{Kind: Rejected, Name: string(merged.ID), Err: err})
	}
	if merged.Invented {
		n.core.Renew(now) // or others would ignore what we publish as old
	}
	if sender := n.core.View().Get(from); merged.More && !n.pull.busy(now) && sender.State.Live() && from != n.cfg.Name {
		n.core.Repairs().Missing(now, sender.Addr)
	}
	if merged.News {
		n.spreadValues(string(merged.ID), tell)
		n.tellOwner(now, Event{Kind: Published, Name: string(merged.ID)})
	}
}

// An earlyPiece has values of a life that has not answered yet, or a digest of them.
type earlyPiece struct {
	from   string // as in take
	piece  []byte
	digest bool
	tell   bool
	since  time.Duration
}

// takeEarly takes in what was kept of a member.
func (n *Node) takeEarly(now time.Duration, name string) {
	waiting := n.early[name]
	delete(n.early, name)
	for _, e := range waiting {
		n.earlyBytes -= len(e.piece) + earlyOverhead
		switch {
		case e.digest:
			n.Values.Expect(types.NodeId(name), n.core.View().Get(name).Stamp.Life, e.piece)
		default:
			n.takeValues(now, e.from, e.piece, e.tell)
		}
	}
}

// keepEarly holds a piece until its sender is a member, if all of them together stay below a limit.
func (n *Node) keepEarly(name string, e earlyPiece, limit int) {
	if n.earlyBytes+len(e.piece)+earlyOverhead <= limit {
		e.piece = bytes.Clone(e.piece)
		n.early[name] = append(n.early[name], e)
		n.earlyBytes += len(e.piece) + earlyOverhead
	}
}

// valuesWait reports whether we hold values of a life that has not answered yet.
func (n *Node) valuesWait(name string, life member.Life) bool {
	return slices.ContainsFunc(n.early[name], func(e earlyPiece) bool {
		_, of, _ := store.About(e.piece)
		return !e.digest && of == life
	})
}

// keepValues is how long the values of a member that is gone are kept.
const keepValues = time.Minute

// maxEarly is how much we hold of the values of nodes that are not members yet. Bytes.
const maxEarly = 16 << 20

// earlyOverhead is what a piece takes besides its bytes.
const earlyOverhead = 100

// sweepInterval is how often we look for such values. It is long, since all members are looked at.
const sweepInterval = 10 * time.Second

// forgetGone drops the values of members that have been gone for keepValues, and of nodes that never became
// members. It keeps those that the program has named.
func (n *Node) forgetGone(now time.Duration) {
	for name, waiting := range n.early {
		n.early[name] = slices.DeleteFunc(waiting, func(e earlyPiece) bool {
			if now-e.since < sweepInterval {
				return false
			}
			n.earlyBytes -= len(e.piece) + earlyOverhead
			return true
		})
		if len(n.early[name]) == 0 {
			delete(n.early, name)
		}
	}
	var gone []types.NodeId
	for id := range n.Values.EachID() {
		_, named := n.Quorum.Node(id)
		if m := n.core.View().Get(string(id)); !named && !m.State.Live() && now-m.Since >= keepValues && string(id) != n.cfg.Name {
			gone = append(gone, id)
		}
	}
	slices.Sort(gone)
	for _, id := range gone {
		n.Values.Drop(id)
		n.events = append(n.events, Event{Kind: Published, Name: string(id)})
	}
	for name, g := range n.goodbyes {
		if now-g.since >= sweepInterval {
			delete(n.goodbyes, name)
		}
	}
	if len(n.known) >= n.core.View().Len() { // else few of them are forgotten members, or none
		maps.DeleteFunc(n.known, func(name string, _ knowledge) bool { return n.core.View().Get(name).State == member.Unknown })
	}
}
