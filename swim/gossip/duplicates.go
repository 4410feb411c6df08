package gossip

import (
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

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

// ringSettles is how long after a join the members may still have different rings, and so different graphs.
const ringSettles = 5 * time.Second

// HeardOften is Heard for items that may change at any rate, and reports whether the item has reached its limit and was dropped. The
// factor log n of the limit makes up for random targets. While rounds follow the graph of rounds.go, a copy therefore counts log n times,
// so that a change costs each member the same in a group of any size.
func (q *Queue[T]) HeardOften(now time.Duration, item T, view member.View) (dropped bool) {
	e := q.entries[item]
	if e == nil {
		return false
	}
	weight := 1
	followsGraph := q.fanout > 1 && isGraphUsable(view)
	if followsGraph && !view.HasNewcomers(now-ringSettles) {
		weight = digits(view.Live())
	}
	e.duplicates.count += weight
	dropped = q.isSpent(e, q.Copies(view.Live()))
	if dropped {
		q.Drop(item)
	}
	return dropped
}
