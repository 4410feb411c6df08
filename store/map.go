package store

import (
	"bytes"
	"cmp"
	"iter"

	"github.com/nekton-go/nekton/internal/tree"
	"github.com/nekton-go/nekton/types"
)

// A Map is an immutable snapshot of the values that a node publishes. It may be retained, and read without the lock
// that guards the store. The zero Map is empty.
type Map struct{ entries tree.Set[*entry, byKey] }

// Map returns a snapshot of the map of id, in constant time.
func (s *Store) Map(id types.NodeId) Map {
	if r := s.records[id]; r != nil {
		return Map{r.entries}
	}
	return Map{}
}

// Get returns the value for key, which must not be modified.
func (m Map) Get(key types.StoreKey) ([]byte, bool) { return m.find(string(key)).live() }

// find returns the entry for a key, or nil.
func (m Map) find(key string) *entry {
	return m.entries.Find(func(e *entry) int { return cmp.Compare(string(e.key), key) })
}

// live returns the entry's value, unless the entry is nil or a tombstone.
func (e *entry) live() ([]byte, bool) {
	if e == nil || e.isTombstone() {
		return nil, false
	}
	return e.value, true
}

// All yields the keys and values in key order. The values must not be modified.
func (m Map) All() iter.Seq2[types.StoreKey, []byte] {
	return func(yield func(types.StoreKey, []byte) bool) {
		for e := range m.entries.All() {
			if value, ok := e.live(); ok && !yield(e.key, value) {
				return
			}
		}
	}
}

// Changed yields the keys that were added, deleted or changed since an older snapshot, in unspecified order. For two
// snapshots of the same node, the cost depends on the number of changes and not on the size of the map.
func (m Map) Changed(since Map) iter.Seq[types.StoreKey] {
	return func(yield func(types.StoreKey) bool) { m.eachChange(since, yield) }
}

func (m Map) eachChange(since Map, yield func(types.StoreKey) bool) {
	tree.Changes(since.entries, m.entries, func(was, is *entry) bool {
		before, had := was.live()
		now, has := is.live()
		if had == has && bytes.Equal(before, now) {
			return true
		}
		return yield(cmp.Or(is, was).key)
	})
}
