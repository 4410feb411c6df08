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
