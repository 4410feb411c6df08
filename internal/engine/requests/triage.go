package requests

import (
	"math/bits"
	"time"
)

// Triage chooses which of the waiting requests goes next.
//
// Requests start in order of arrival for as long as that works. An overloaded queue, however, starts each request just before its
// deadline, and all of its work is wasted. So work that finishes late builds up a margin, and a request that has less time left than the
// margin lets later ones pass. It still gets its turn if there is nothing better to do.
//
// The margin follows wasted work, not durations: a slow request that is answered in time says nothing about the next one, which may be
// quick. For the same reason, requests share a margin only if their timeouts are within the same power of two.
//
// Refusing such a request would turn a wrong estimate into failures, and serving the newest first would starve those that had time to wait.

// A timing is what triage knows of a request.
type timing struct {
	arrived time.Time
	due     time.Time // a later response is useless
}

func (r timing) timeout() time.Duration { return max(r.due.Sub(r.arrived), 0) }

func (r timing) class() int { return bits.Len64(uint64(r.timeout().Milliseconds())) }

// margins holds what one queue has learned from its requests. The zero value keeps the order of arrival.
type margins struct{ byClass map[int]margin }

type margin struct {
	length time.Duration
	needed time.Time // when a request was last late, or ran for half of the length
}

// usefulPerWasted is how much work in time cancels the effect of late work. Below that ratio the margin grows, so an overloaded queue
// wastes about a ninth of its work if durations vary, and none if they do not.
const usefulPerWasted = 8

// of returns the margin for a request. One that has not been needed for a whole timeout is forgotten, because requests that are always
// passed could not correct it.
func (ms *margins) of(r timing, now time.Time) margin {
	m := ms.byClass[r.class()]
	if now.Sub(m.needed) > r.timeout() {
		return margin{}
	}
	return m
}

// observe learns from a request that has run from began until now, as one of up to concurrency at a time.
func (ms *margins) observe(r timing, began, now time.Time, concurrency int) {
	m := ms.of(r, now)
	waited, took := began.Sub(r.arrived), now.Sub(began)
	isLate := !now.Before(r.due)
	switch {
	case isLate:
		wasted := min(took, waited) // a request that has hardly waited would be late in any order
		m.length += wasted / time.Duration(concurrency)

		// Those steps alone would waste a second round of work before they add up. So the first late request already sets the margin to
		// its duration, unless its wait was too short to be the cause.
		m.length = max(m.length, min(took, usefulPerWasted*waited))
		m.length = min(m.length, r.timeout())
	case m.length == 0:
		delete(ms.byClass, r.class())
		return
	case took < m.length:
		m.length = max(m.length-took/time.Duration(concurrency*usefulPerWasted), took)
	}
	if isLate || took >= m.length/2 {
		m.needed = now
	}
	if ms.byClass == nil {
		ms.byClass = map[int]margin{}
	}
	ms.byClass[r.class()] = m
}

// triage returns the index of the first request that has more time left than its margin, or else of the one that is due last. The queue
// must not be empty.
func triage[E any](ms *margins, now time.Time, queue []E, request func(E) timing) int {
	last := 0
	for i, e := range queue {
		r := request(e)
		if r.due.Sub(now) > ms.of(r, now).length {
			return i
		}
		if r.due.After(request(queue[last]).due) {
			last = i
		}
	}
	return last
}

// removeAt deletes an element from a queue. Its cost grows with i, not with the length, and it frees the memory of an empty queue.
func removeAt[R any](queue []R, i int) []R {
	if len(queue) == 1 {
		return nil
	}
	copy(queue[1:], queue[:i])
	clear(queue[:1])
	return queue[1:]
}
