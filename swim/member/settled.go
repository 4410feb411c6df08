package member

// Extension: settled lists, for the simulator. A cluster of n nodes has n² entries, which is 70 GB for 10,000. So nodes that start as if
// they had joined long ago share their entries, and copy one when they first change it.

// entries has the entry of each member, by name.
type entries struct {
	own    map[string]*entry // a nil entry hides a shared one
	shared map[string]*entry // immutable; nil unless the list has settled
}

// find returns the entry of a member, or nil. The caller must not change it, unless it is a suspect's or a tombstone.
func (e *entries) find(name string) *entry {
	if m, isOwn := e.own[name]; isOwn {
		return m
	}
	return e.shared[name]
}

func (e *entries) forget(name string) {
	if e.shared[name] != nil {
		e.own[name] = nil
	} else {
		delete(e.own, name)
	}
}

// edit is find for a caller that may change the entry.
func (t *Table) edit(name string) *entry {
	m, isOwn := t.members.own[name]
	if isOwn || t.members.shared[name] == nil {
		return m
	}
	m = new(entry)
	*m = *t.members.shared[name]
	t.members.own[name] = m
	t.ring[t.position(m)] = m
	t.newcomers.replace(t.members.shared[name], m)
	return m
}

// entryOf is edit, but creates a missing entry, for which the caller must call setState.
func (t *Table) entryOf(name string) *entry {
	m := t.edit(name)
	if m == nil {
		m = &entry{Claim: Claim{Name: name}, Place: Hash(name)}
		t.members.own[name] = m
	}
	return m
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
