package tree

// A cursor walks a set in order. In a leaf it points at a value, and in an inner node at a whole child, which the caller can enter or
// skip. It is at the end when its depth is 0.
type cursor[V comparable] struct {
	path [maxDepth]struct {
		node  *node[V]
		index int
	}
	depth int
}

// maxDepth suffices for 2³¹ values.
const maxDepth = 16

// peek returns the next value, and the subtree that begins with it if the cursor is at one.
func (c *cursor[V]) peek() (value V, subtree *node[V]) {
	if c.depth == 0 {
		return value, nil
	}
	at := &c.path[c.depth-1]
	if at.node.children != nil {
		subtree = at.node.children[at.index]
	}
	return at.node.values[at.index], subtree
}

// enter descends one level, to the first value or child of subtree. It does nothing if subtree is nil.
func (c *cursor[V]) enter(subtree *node[V]) {
	if subtree != nil {
		c.path[c.depth].node = subtree
		c.path[c.depth].index = 0
		c.depth++
	}
}

// advance moves past the value or the subtree.
func (c *cursor[V]) advance() {
	for ; c.depth > 0; c.depth-- {
		at := &c.path[c.depth-1]
		at.index++
		if at.index < len(at.node.values) {
			return
		}
	}
}

// Leaves walks a set in ascending order, one leaf at a time. It is for hot loops: [Set.All] recurses, so the compiler cannot inline a
// loop's body into it, and each value costs an indirect call.
type Leaves[V comparable] struct{ at cursor[V] }

// Leaves begins a walk at the first leaf.
func (s Set[V, O]) Leaves() (l Leaves[V]) {
	l.at.enter(s.root)
	return l
}

// Next returns the values of the next leaf, or nil after the last one. The caller must not modify them.
func (l *Leaves[V]) Next() []V {
	c := &l.at
	for c.depth > 0 {
		if _, subtree := c.peek(); subtree != nil {
			c.enter(subtree)
			continue
		}
		leaf := c.path[c.depth-1].node
		c.depth--
		c.advance()
		return leaf.values
	}
	return nil
}
