// Package tree provides persistent (immutable) sorted sets. An update returns a new set that shares most of its memory with the old one.
// Readers can therefore keep a snapshot without locking. An update copies only the path to one value, and comparing two versions visits
// only the paths that differ.
//
// The implementation is a B+ tree. A small set is a single sorted slice, and a large one takes little more than a word per value. A binary
// tree would copy fewer bytes per update, but its nodes would take more memory than most of the values that they hold.
package tree

import (
	"iter"
	"slices"
)

// A Set is an immutable sorted set. The zero Set is empty.
type Set[V comparable, O Order[V]] struct{ root *node[V] }

// An Order is an empty struct whose method sorts the values of a set. Of two values that compare as equal, a set holds only one.
type Order[V any] interface{ Compare(a, b V) int }

// A node is immutable. All leaves have the same depth, and every node but the root has minLen to maxLen values.
type node[V comparable] struct {
	values   []V        // An inner node has the first value of each child.
	children []*node[V] // nil for a leaf
}

const (
	maxLen = 16
	minLen = maxLen / 4
)

// Empty reports whether a set has no values.
func (s Set[V, O]) Empty() bool { return s.root == nil }

// Find returns the value for which compare returns 0, or the zero value. compare is negative for earlier values, and positive for
// later ones.
func (s Set[V, O]) Find(compare func(V) int) (value V) {
	for n := s.root; n != nil; {
		i, found := n.search(compare)
		if found {
			return n.values[i]
		}
		if n.children == nil || i == 0 {
			break
		}
		n = n.children[i-1]
	}
	return value
}

// search returns the index of the first value that is not earlier than the wanted one, and whether it is that one.
func (n *node[V]) search(compare func(V) int) (i int, found bool) {
	for end := len(n.values); i < end; {
		middle := (i + end) / 2
		switch order := compare(n.values[middle]); {
		case order < 0:
			i = middle + 1
		case order > 0:
			end = middle
		default:
			return middle, true
		}
	}
	return i, false
}

// Has reports whether the set has this very value.
func (s Set[V, O]) Has(value V) bool {
	var order O
	return s.Find(func(v V) int { return order.Compare(v, value) }) == value
}

// With returns a copy of the set that has value, in place of any equal one.
func (s Set[V, O]) With(value V) Set[V, O] {
	if s.root == nil {
		return Set[V, O]{&node[V]{values: []V{value}}}
	}
	return s.replace(value, value)
}

// Without returns a copy of the set that has no value equal to this one.
func (s Set[V, O]) Without(value V) Set[V, O] {
	if s.root == nil {
		return s
	}
	return s.replace(value)
}

// replace puts one value or none at the position of another. The tree grows and shrinks at its root.
func (s Set[V, O]) replace(position V, with ...V) Set[V, O] {
	var order O
	root := s.root.replace(func(v V) int { return order.Compare(v, position) }, with)
	switch {
	case root == nil:
	case len(root.values) > maxLen:
		root = parentOf(root.halves())
	case len(root.children) == 1:
		root = root.children[0]
	}
	return Set[V, O]{root}
}

// replace returns a changed copy of a subtree, or nil if that is empty. Its root may be too long or too short, which the caller corrects.
func (n *node[V]) replace(compare func(V) int, with []V) *node[V] {
	i, found := n.search(compare)
	if n.children == nil {
		end := i
		if found {
			end++
		}
		if end-i == len(n.values) && len(with) == 0 {
			return nil
		}
		return &node[V]{values: slices.Concat(n.values[:i], with, n.values[end:])}
	}

	if !found && i > 0 {
		i--
	}
	child := n.children[i].replace(compare, with)
	start, end := i, i+1
	switch isShort := len(child.values) < minLen; {
	case !isShort && len(child.values) <= maxLen:
		return n.withChild(i, child)
	case isShort && i > 0:
		start--
		child = join(n.children[start], child)
	case isShort:
		child = join(child, n.children[end])
		end++
	}
	replacements := []*node[V]{child}
	if len(child.values) > maxLen {
		replacements = child.halves()
	}
	return parentOf(slices.Concat(n.children[:start], replacements, n.children[end:]))
}

// withChild returns a copy of an inner node in which one child is replaced. Unlike parentOf, it reads none of the other children.
func (n *node[V]) withChild(i int, child *node[V]) *node[V] {
	next := &node[V]{n.values, slices.Clone(n.children)}
	next.children[i] = child
	if child.values[0] != n.values[i] {
		next.values = slices.Clone(n.values)
		next.values[i] = child.values[0]
	}
	return next
}

func parentOf[V comparable](children []*node[V]) *node[V] {
	values := make([]V, len(children))
	for i, child := range children {
		values[i] = child.values[0]
	}
	return &node[V]{values, children}
}

func join[V comparable](a, b *node[V]) *node[V] {
	return &node[V]{slices.Concat(a.values, b.values), slices.Concat(a.children, b.children)}
}

// halves splits a node. The halves are copies, or each would keep the other's replaced values alive.
func (n *node[V]) halves() []*node[V] {
	middle := len(n.values) / 2
	if n.children != nil {
		return []*node[V]{parentOf(slices.Clone(n.children[:middle])), parentOf(slices.Clone(n.children[middle:]))}
	}
	return []*node[V]{{values: slices.Clone(n.values[:middle])}, {values: slices.Clone(n.values[middle:])}}
}

// All yields the values in ascending order.
func (s Set[V, O]) All() iter.Seq[V] { return func(yield func(V) bool) { s.root.walk(false, yield) } }

// Backward yields the values in descending order.
func (s Set[V, O]) Backward() iter.Seq[V] {
	return func(yield func(V) bool) { s.root.walk(true, yield) }
}

// walk yields the values of a subtree until yield returns false, and reports whether it has reached the end.
func (n *node[V]) walk(isBackward bool, yield func(V) bool) bool {
	if n == nil {
		return true
	}
	for i := range n.values {
		if isBackward {
			i = len(n.values) - 1 - i
		}
		if n.children == nil && !yield(n.values[i]) || n.children != nil && !n.children[i].walk(isBackward, yield) {
			return false
		}
	}
	return true
}
