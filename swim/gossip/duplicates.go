package gossip

// Extension: duplicates. A member that sends this node a queued item already has it, so after the first round such copies count toward
// the retransmit limit. That saves traffic when many members have the same updates, as after a mass start.
type duplicates struct {
	count   int
	ignored bool
}

func (d *duplicates) ignoreIf(urgent bool) { d.ignored = urgent }

// credit returns how many transmissions the duplicates replace.
func (d *duplicates) credit(sent, fanout int) int {
	if d.ignored || sent < fanout {
		return 0
	}
	return d.count
}

// Heard counts a copy of a queued item that another member has sent.
func (q *Queue[T]) Heard(item T) {
	if e := q.entries[item]; e != nil {
		e.duplicates.count++
	}
}
