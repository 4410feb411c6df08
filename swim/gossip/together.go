package gossip

import "slices"

// Extension: whole rounds, for items that anti-entropy does not recover. If the queue holds more than one packet, SWIM's order gives each
// member of a round different items. With Queue.Together all get the same ones, so each item follows the graph of rounds.go completely.

// offerIndex returns the index of the next entry to offer from a rank's list.
func (q *Queue[T]) offerIndex(length, tried int) int {
	if q.Together {
		return tried
	}
	return length - 1 - tried
}

// keepForRound puts the entries that have not reached all members of the round back at the front of their rank, and returns the others.
func (q *Queue[T]) keepForRound(taken []*entry[T], n int) []*entry[T] {
	if !q.Together {
		return taken
	}
	unfinished := func(e *entry[T]) bool { return e.sent%max(1, min(q.fanout, n-1)) != 0 }
	for _, e := range slices.Backward(taken) {
		if unfinished(e) {
			q.ranks[e.rank] = slices.Insert(q.ranks[e.rank], 0, e)
		}
	}
	return slices.DeleteFunc(taken, unfinished)
}
