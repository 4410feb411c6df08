package member

import (
	"cmp"
	"slices"
)

// Extension: zones. Traffic between availability zones costs money, so the list also keeps a ring for each zone. The caller learns
// the zones, since updates do not carry them. Failure detection never looks at them.
type zones struct {
	of map[string]string // by member: this node, and the live members whose zone is known

	// A cache, which is valid unless all is nil.
	all      []Zone
	own      int
	complete bool // every live member is in one of them
}

// MaxZone is the length of the longest name of a zone, in bytes. Any label value of Kubernetes fits.
const MaxZone = 63

// A Zone is the ring of the live members that have named one zone.
type Zone struct {
	Ring
	Place uint64 // its position on the ring of zones: the hash of its name
}

// SetZone records the zone of a live member. That of another member is forgotten when it restarts, fails or leaves.
func (t *Table) SetZone(name, zone string) {
	m := t.members[name]
	isLive := m != nil && m.State.Live()
	if !isLive || t.zones.of[name] == zone {
		return
	}
	if t.zones.of == nil {
		t.zones.of = map[string]string{}
	}
	t.zones.of[name] = zone
	t.zones.all = nil
}

// rezoneEntry updates the zones after setState.
func (t *Table) rezoneEntry(m, was *entry) {
	if m.State.Live() == was.State.Live() && m.Stamp.Life == was.Stamp.Life {
		return
	}
	if m != t.self {
		delete(t.zones.of, m.Name)
	}
	t.zones.all = nil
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
	z := v.t.groupedZones()
	return z.complete && len(z.all) > 1
}

// Zones returns the zones in the order of their places, and the index of this node's, which alone may be empty. Members without a
// zone are in none. The result must not be modified, and is valid until the list changes.
func (v View) Zones() (all []Zone, own int) {
	z := v.t.groupedZones()
	return z.all, z.own
}

// groupedZones returns the zones with a valid cache.
func (t *Table) groupedZones() *zones {
	z := &t.zones
	if z.all != nil {
		return z
	}
	z.complete = true
	for _, m := range t.ring {
		if z.of[m.Name] == "" {
			z.complete = false
			continue
		}
		i := z.findOrAdd(z.of[m.Name])
		z.all[i].entries = append(z.all[i].entries, m)
	}
	z.own = z.findOrAdd(z.of[t.self.Name])
	return z
}

// findOrAdd returns the index of a zone in the cache.
func (z *zones) findOrAdd(name string) int {
	place := Hash(name)
	i, found := slices.BinarySearchFunc(z.all, place, func(zone Zone, place uint64) int { return cmp.Compare(zone.Place, place) })
	if !found {
		z.all = slices.Insert(z.all, i, Zone{Place: place})
	}
	return i
}
