package main

import (
	"errors"
	"slices"
	"sync"
	"time"
)

// A history has the terms of a cluster's leaders, as their processes report them. It is safe for concurrent use.
type history struct {
	mu    sync.Mutex // guards terms
	terms []term     // sorted by from
}

type term struct {
	node     int
	from, to time.Time // to is zero while the node leads
}

func (h *history) begin(node int, at time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.terms = append(h.terms, term{node: node, from: at})
	slices.SortFunc(h.terms, func(a, b term) int { return a.from.Compare(b.from) })
}

// end ends a node's term, if it leads.
func (h *history) end(node int, at time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for i, t := range h.terms {
		if t.node == node && t.to.IsZero() {
			h.terms[i].to = at
		}
	}
}

func (h *history) snapshot() []term {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.terms)
}

// awaitLeader waits until exactly one node leads.
func (h *history) awaitLeader() (term, error) {
	for began := time.Now(); time.Since(began) < time.Minute; time.Sleep(50 * time.Millisecond) {
		current := slices.DeleteFunc(h.snapshot(), func(t term) bool { return !t.to.IsZero() })
		if len(current) == 1 {
			return current[0], nil
		}
	}
	return term{}, errors.New("no single leader for a minute")
}

// longestGap waits for a leader, and returns the longest time without one that has ended after since.
func (h *history) longestGap(since time.Time) (longest time.Duration, err error) {
	if _, err := h.awaitLeader(); err != nil {
		return 0, err
	}
	terms := h.snapshot()
	for i, next := range terms[1:] {
		if next.from.After(since) {
			longest = max(longest, next.from.Sub(terms[i].to))
		}
	}
	return longest, nil
}
