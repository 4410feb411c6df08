// Package tree provides persistent (immutable) sorted maps. An update returns a new map that shares most of its memory with the old one.
// Readers can therefore keep a snapshot without locking. An update copies only the path to one key, and comparing two versions visits only
// the paths that differ.
//
// The implementation is a crit-bit tree: each inner node stores the first bit in which the keys below it differ. The shape depends only on
// the set of keys, and the depth is bounded by the key length in bits, even for adversarial keys.
package tree

import (
	"iter"
	"math"
	"math/bits"
)

// A Map is an immutable map from strings to values. The zero Map is empty.
type Map[V comparable] struct{ root *branch[V] }

// A branch is an immutable tree node: an inner node with two children, or a leaf with a value.
type branch[V comparable] struct {
	at    int    // index of the first bit in which the keys below differ; end for a leaf
	key   string // a leaf's key; for an inner node, any key with the subtree's common prefix
	below [2]*branch[V]
	value V
}

// end is a bit index beyond the end of every key.
const end = math.MaxInt

// bitsPerByte includes a presence bit before the 8 data bits of each byte, so that "a" differs from "a\x00".
const bitsPerByte = 9

func bit(key string, at int) int {
	i, j := at/bitsPerByte, at%bitsPerByte
	switch {
	case i >= len(key):
		return 0
	case j == 0:
		return 1
	}
	return int(key[i]>>(8-j)) & 1
}

// firstDifference returns the first bit in which two keys differ.
func firstDifference(a, b string) int {
	i := 0
	for i < len(a) && i < len(b) && a[i] == b[i] {
		i++
	}
	switch {
	case i < len(a) && i < len(b):
		return bitsPerByte*i + 1 + bits.LeadingZeros8(a[i]^b[i])
	case len(a) == len(b):
		return end
	}
	return bitsPerByte * i
}

// Empty reports whether a map has no keys.
func (m Map[V]) Empty() bool { return m.root == nil }

// find returns the only leaf that could hold key, or nil if the map is empty. The caller must compare the keys.
func (m Map[V]) find(key string) *branch[V] {
	b := m.root
	for b != nil && b.at != end {
		b = b.below[bit(key, b.at)]
	}
	return b
}

// Get returns the value for key, or the zero value if there is none.
func (m Map[V]) Get(key string) (value V) {
	if leaf := m.find(key); leaf != nil && leaf.key == key {
		value = leaf.value
	}
	return value
}

// With returns a copy of the map with key set to value.
func (m Map[V]) With(key string, value V) Map[V] {
	leaf := &branch[V]{at: end, key: key, value: value}
	near := m.find(key)
	if near == nil {
		return Map[V]{leaf}
	}
	return Map[V]{m.root.with(leaf, firstDifference(key, near.key))}
}

// with returns a copy of the subtree with leaf inserted. at is the first bit in which its key differs from the closest existing key.
func (b *branch[V]) with(leaf *branch[V], at int) *branch[V] {
	if at == end && b.at == end {
		return leaf
	}
	side := bit(leaf.key, min(at, b.at))
	if at < b.at {
		fork := &branch[V]{at: at, key: leaf.key}
		fork.below[side], fork.below[1-side] = leaf, b
		return fork
	}
	changed := *b
	changed.below[side] = b.below[side].with(leaf, at)
	return &changed
}

// Without returns a copy of the map with key removed.
func (m Map[V]) Without(key string) Map[V] {
	if leaf := m.find(key); leaf == nil || leaf.key != key {
		return m
	}
	return Map[V]{m.root.without(key)}
}

func (b *branch[V]) without(key string) *branch[V] {
	if b.at == end {
		return nil
	}
	side := bit(key, b.at)
	rest := b.below[side].without(key)
	if rest == nil {
		return b.below[1-side]
	}
	changed := *b
	changed.below[side] = rest
	return &changed
}

// All yields the values in the order of their keys.
func (m Map[V]) All() iter.Seq[V] { return func(yield func(V) bool) { m.root.walk(0, yield) } }

// Backward yields the values in descending order of their keys.
func (m Map[V]) Backward() iter.Seq[V] { return func(yield func(V) bool) { m.root.walk(1, yield) } }

// walk yields the values of a subtree until yield returns false: in ascending key order if side is 0, and descending if it is 1.
func (b *branch[V]) walk(side int, yield func(V) bool) bool {
	switch {
	case b == nil:
		return true
	case b.at == end:
		return yield(b.value)
	}
	return b.below[side].walk(side, yield) && b.below[1-side].walk(side, yield)
}

// Changes yields the old and new value of each key that differs between two maps, in unspecified order. A missing key yields the zero
// value. Shared subtrees are skipped.
func Changes[V comparable](was, is Map[V]) iter.Seq2[V, V] {
	return func(yield func(V, V) bool) { changes(was.root, is.root, yield) }
}

func changes[V comparable](a, b *branch[V], yield func(V, V) bool) bool {
	var none V
	switch {
	case a == b:
		return true
	case a == nil:
		return b.walk(0, func(v V) bool { return yield(none, v) })
	case b == nil:
		return a.walk(0, func(v V) bool { return yield(v, none) })
	case a.at < b.at: // only one child of a can have keys in common with b
		side := bit(b.key, a.at)
		return changes(a.below[side], b, yield) && changes(a.below[1-side], nil, yield)
	case a.at > b.at:
		side := bit(a.key, b.at)
		return changes(a, b.below[side], yield) && changes(nil, b.below[1-side], yield)
	case a.at < end:
		return changes(a.below[0], b.below[0], yield) && changes(a.below[1], b.below[1], yield)
	case a.key != b.key:
		return yield(a.value, none) && yield(none, b.value)
	}
	return a.value == b.value || yield(a.value, b.value)
}
