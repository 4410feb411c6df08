package tree

// Changes calls yield for each difference between two sets, in ascending order, until yield returns false. It pairs the values that O
// sorts as equal, and reports a pair unless its values are ==. A value that only one set has is paired with the zero value, so the sets
// should not contain the zero value. Subtrees that the sets share are skipped without being read.
func Changes[V comparable, O Order[V]](was, is Set[V, O], yield func(was, is V) bool) {
	var (
		order O
		none  V
		a, b  cursor[V]
	)
	a.enter(was.root)
	b.enter(is.root)
	for a.depth > 0 || b.depth > 0 {
		first, firstTree := a.peek()
		second, secondTree := b.peek()
		var sign int
		switch {
		case a.depth == 0:
			sign = 1
		case b.depth == 0:
			sign = -1
		case first != second:
			sign = order.Compare(first, second)
		}

		switch {
		case first == second && firstTree == secondTree:
			a.advance()
			b.advance()
		case sign == 0 && (firstTree != nil || secondTree != nil):
			a.enter(firstTree)
			b.enter(secondTree)
		case sign < 0 && firstTree != nil:
			a.enter(firstTree)
		case sign > 0 && secondTree != nil:
			b.enter(secondTree)
		default:
			if sign <= 0 {
				a.advance()
			} else {
				first = none
			}
			if sign >= 0 {
				b.advance()
			} else {
				second = none
			}
			if !yield(first, second) {
				return
			}
		}
	}
}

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
