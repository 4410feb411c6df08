package broadcast

import "github.com/nekton-go/nekton/swim/member"

// A scope says which members the receiver of a message forwards it to. With zones the tree has two levels, so that a message enters
// each zone once: the zones form a ring that is split as that of the members is, and the member at which the message enters a zone is
// the root of a tree within it.
//
// The sender chooses whether to use zones, and relays follow its choice, so their arcs do not overlap while they disagree on that.
// Repair ignores zones: if the root of a zone fails, its members request the messages from any member whose head they see.
type scope uint8

const (
	allMembers  scope = iota // the members up to the limit
	withinZone               // the members of its own zone up to the limit
	acrossZones              // all members of its own zone, and of the zones up to the limit
)

// originate sends a message of this node to the first relays.
func (b *Broadcaster) originate(view member.View, p piece) {
	p.limit = view.Self().Place
	if view.IsZoned() {
		zones, own := view.Zones()
		p.scope, p.limit = acrossZones, zones[own].Place
	}
	b.forward(view, p)
}

// forward passes a message on to the members that its scope and its limit select.
func (b *Broadcaster) forward(view member.View, p piece) {
	self := view.Self().Place
	if p.scope == allMembers {
		b.forwardToMembers(view.Ring(), self, p)
		return
	}
	zones, own := view.Zones()
	if p.scope == acrossZones {
		b.forwardToZones(zones, own, self, p)
		p.scope, p.limit = withinZone, self
	}
	b.forwardToMembers(zones[own].Ring, self, p)
}

// forwardToZones is forwardToMembers for the ring of zones. A message enters a zone at the first relay after this node's place, so
// different senders load different members.
func (b *Broadcaster) forwardToZones(zones []member.Zone, own int, self uint64, p piece) {
	zoneAt := func(i int) member.Zone { return zones[(own+1+i)%len(zones)] }
	for _, a := range split(zones[own].Place, p.limit, len(zones), func(i int) uint64 { return zoneAt(i).Place }) {
		p.limit = a.limit
		for i, sent := a.start, false; i < a.end && !sent; i++ {
			ring := zoneAt(i).Ring
			sent = b.postToFirstRelay(ring, ring.Search(self), ring.Len(), &p)
		}
	}
}
