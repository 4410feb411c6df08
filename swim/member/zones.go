package member

import (
	"cmp"
	"slices"
)

// Extension: zones. Traffic between availability zones costs money, so the list also keeps a ring for each zone. The caller learns
// the zones, since updates do not carry them. Failure detection never looks at them.
type zones struct {
	of      map[string]string // the zone by member name, for this node and the live members whose zone is known
	all     []Zone            // the zones that have live members, in the order of their places
	members int               // the number of members in all zones
}

// MaxZone is the length of the longest name of a zone, in bytes. Any label value of Kubernetes fits.
const MaxZone = 63

// A Zone is the ring of the live members that have named one zone.
type Zone struct {
	Ring
	Place uint64 // the position on the ring of zones: the hash of the zone's name
}

// SetZone records the zone of a live member. The zone of another member is forgotten when that member restarts, fails or leaves.
func (t *Table) SetZone(name, zone string) {
	m := t.members.find(name)
	if m == nil || !m.State.Live() || t.zones.of[name] == zone {
		return
	}
	z := &t.zones
	if z.of == nil {
		z.of = map[string]string{}
	}
	m = t.edit(name) // the zone's ring must hold this list's own entry, not a shared one
	z.remove(m)
	z.of[name] = zone
	z.insert(m)
}

// rezoneEntry updates the zones after setState.
func (t *Table) rezoneEntry(m, was *entry) {
	if m.State.Live() == was.State.Live() && m.Stamp.Life == was.Stamp.Life {
		return
	}
	z := &t.zones
	if was.State.Live() {
		z.remove(m)
	}
	if m != t.self {
		delete(z.of, m.Name)
	}
	if m.State.Live() {
		z.insert(m)
	}
}

// ZoneOf returns the name of a live member's zone, which is empty if it is not known to have one.
func (v View) ZoneOf(name string) string { return v.t.zones.of[name] }

// OwnZone returns the name of this node's zone, which is empty if it has none.
func (v View) OwnZone() string { return v.ZoneOf(v.t.self.Name) }

// IsZoned reports whether traffic is to be routed by zone: every live member has a zone, and there are at least two.
func (v View) IsZoned() bool {
	if v.OwnZone() == "" {
		return false
	}
	z := &v.t.zones
	return z.members == v.Live() && len(z.all) > 1
}

// Zones returns the zones in the order of their places, and the index of this node's zone, which is the only one that may be empty. Members
// without a zone are in none. The result must not be modified, and is valid until the list changes.
func (v View) Zones() (all []Zone, own int) {
	all = v.t.zones.all
	own, found := v.t.zones.find(v.OwnZone())
	if !found {
		all = slices.Concat(all[:own], []Zone{{Place: Hash(v.OwnZone())}}, all[own:])
	}
	return all, own
}

// find returns the index of a zone, or the index at which to insert it.
func (z *zones) find(name string) (i int, found bool) {
	return slices.BinarySearchFunc(z.all, Hash(name), func(zone Zone, place uint64) int { return cmp.Compare(zone.Place, place) })
}

// insert adds a member to the ring of its zone, if it has one.
func (z *zones) insert(m *entry) {
	name := z.of[m.Name]
	if name == "" {
		return
	}
	i, found := z.find(name)
	if !found {
		z.all = slices.Insert(z.all, i, Zone{Place: Hash(name)})
	}
	ring := &z.all[i].Ring
	at, _ := slices.BinarySearchFunc(ring.entries, m, inRingOrder)
	ring.entries = slices.Insert(ring.entries, at, m)
	z.members++
}

// remove is the reverse of insert.
func (z *zones) remove(m *entry) {
	name := z.of[m.Name]
	if name == "" {
		return
	}
	i, _ := z.find(name)
	ring := &z.all[i].Ring
	ring.entries = remove(ring.entries, m)
	z.members--
	if ring.Len() == 0 {
		z.all = slices.Delete(z.all, i, i+1)
	}
}

func inRingOrder(a, b *entry) int {
	return cmp.Or(cmp.Compare(a.Place, b.Place), cmp.Compare(a.Name, b.Name))
}
