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
	sentAt  time.Duration // when TakeOften last offered the item
}

// credit returns how many transmissions the duplicates replace. The first round is always sent, because the successors in the graph rely on
// it.
func (d *duplicates) credit(sent, fanout int) int {
	if d.ignored || sent < fanout {
		return 0
	}
	return d.count
}

// Heard counts a copy of a queued item that another member has sent.
func (q *Queue) Heard(item string) {
	if e := q.entries[item]; e != nil {
		e.duplicates.count++
	}
}

// ringSettles is how long after a join the members may still have different rings, and so different graphs.
const ringSettles = 5 * time.Second

// HeardOften is Heard for items that may change at any rate, and reports whether the item has reached its limit and was dropped. The
// factor log n of the limit makes up for random targets. While rounds follow the graph of rounds.go, one round is enough if a copy arrives
// from each predecessor, since then nothing suggests that packets are lost. So a change costs each member the same in a group of any size.
func (q *Queue) HeardOften(now time.Duration, item string, view member.View) (dropped bool) {
	e := q.entries[item]
	if e == nil {
		return false
	}
	weight := 1
	if q.fanout > 1 && isGraphUsable(view) && !view.HasNewcomers(now-ringSettles) {
		weight = q.graphWeight(view.Live())
	}
	e.duplicates.count += weight
	dropped = q.isSpent(e, q.Copies(view.Live()))
	if dropped {
		q.Drop(item)
	}
	return dropped
}

// graphWeight returns how many transmissions a duplicate replaces among n members. Below 100 members, a weight of log n leaves a single
// copy to send after the first round, which is cheap and worth keeping.
func (q *Queue) graphWeight(n int) int {
	if n < 100 {
		return digits(n)
	}
	afterRound := q.Copies(n) - q.fanout
	duplicates := q.fanout - 1 // the first copy that arrives is not a duplicate
	return (afterRound + duplicates - 1) / duplicates
}

// TakeOften is Take for items that may change at any rate. An item that has been through a round is not offered again for the duration
// wait, so that its duplicates can arrive.
func (q *Queue) TakeOften(now, wait time.Duration, n int, fits func(string) bool) {
	q.take(n, func(e *entry) bool {
		d := &e.duplicates
		// All packets of a round are filled at the same instant.
		return e.sent >= q.fanout && now != d.sentAt && now < d.sentAt+wait
	}, func(e *entry) bool {
		added := fits(e.item)
		if added {
			e.duplicates.sentAt = now
		}
		return added
	})
}
