package member

import "slices"

// Extension: settled lists, for the simulator. A cluster of n nodes has n² entries, which is 70 GB for 10,000. So nodes that start as if
// they had joined long ago share their entries, and copy one when they first change it.

// unshare replaces a shared entry with a copy that this list may change.
func (t *Table) unshare(name string) *entry {
	shared := t.members.shared[name]
	own := *shared
	t.members.own[name] = &own
	t.ring[t.position(shared)] = &own
	if i := slices.Index(t.newcomers.earliest, shared); i >= 0 {
		t.newcomers.earliest[i] = &own
	}
	return &own
}

// Settle is for the simulator. It gives a new list the members of another one, which must list this node as it is, have no suspect, and
// never change again.
func (t *Table) Settle(with *Table) {
	room := len(with.ring) + len(with.ring)/64 // so that the first joins do not make all nodes reallocate
	t.ring = append(make([]*entry, 0, room), with.ring...)
	t.places = append(make([]uint64, 0, room), with.places...)
	t.ring[t.position(t.self)] = t.self
	t.members.shared = with.members.own
	t.fingerprint = with.fingerprint
	t.newcomers.latest = with.newcomers.latest
}
