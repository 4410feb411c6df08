// Package triage chooses which of the waiting requests goes next.
//
// In strict order of arrival, an overloaded queue starts each request just before its deadline, and all of its work is wasted. So a
// request that has too little time left lets later ones pass. It still gets its turn if there is nothing better to do, which makes a
// wrong estimate cheap.
package triage

import "time"

// An Estimate predicts how long a request takes once it has started. It is a smoothed mean and deviation, as for TCP's retransmission
// timeout. The zero value predicts no time at all.
type Estimate struct{ mean, deviation time.Duration }

// Observe adds the duration of a request, even of one that its deadline has cut short.
func (e *Estimate) Observe(took time.Duration) {
	miss := took - e.mean
	e.mean += miss / 8
	e.deviation += (miss.Abs() - e.deviation) / 4
}

// enough returns a duration that few requests exceed. Its margin never vanishes, so an estimate that is too low grows even if deadlines
// cut all requests short.
func (e Estimate) enough() time.Duration { return e.mean + max(4*e.deviation, e.mean/4) }

// Next returns the index of the first request that can finish by the time it is due, or else of the one that is due last. The queue must
// not be empty.
func Next[R any](e Estimate, now time.Time, queue []R, due func(R) time.Time) int {
	finish := now.Add(e.enough())
	last := 0
	for i, r := range queue {
		if due(r).After(finish) {
			return i
		}
		if due(r).After(due(queue[last])) {
			last = i
		}
	}
	return last
}

// Remove deletes an element from a queue. Its cost grows with i, not with the length, and it frees the memory of an empty queue.
func Remove[R any](queue []R, i int) []R {
	if len(queue) == 1 {
		return nil
	}
	copy(queue[1:], queue[:i])
	clear(queue[:1])
	return queue[1:]
}
