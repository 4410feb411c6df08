package member

import (
	"math/rand/v2"
	"slices"
	"sort"
)

// A Ring is a list of live members in the order of their places. It is valid until the membership list changes.
type Ring struct{ entries []*entry }

// Ring returns all live members.
func (v View) Ring() Ring { return Ring{v.ring()} }

// Len returns the number of members.
func (r Ring) Len() int { return len(r.entries) }

// At returns the member at an index, modulo Len. The ring must not be empty, nor the index negative.
func (r Ring) At(i int) Member { return r.entries[i%len(r.entries)].member() }

// Search returns the index of the first member at or after a place, or Len if there is none.
func (r Ring) Search(place uint64) int {
	return sort.Search(len(r.entries), func(i int) bool { return r.entries[i].Place >= place })
}

// Pick returns up to k random members that satisfy ok.
func (r Ring) Pick(rng *rand.Rand, k int, ok func(Member) bool) []Member {
	return r.pickExcept(nil, rng, k, ok)
}

// pickExcept walks the ring from a random start with a random step, which visits each member once without a shuffled copy.
func (r Ring) pickExcept(except *entry, rng *rand.Rand, k int, ok func(Member) bool) (picked []Member) {
	n := len(r.entries)
	if n == 0 {
		return nil
	}
	first := rng.IntN(n)
	step := 1 + rng.IntN(n)
	for gcd(step, n) > 1 { // or the walk would skip members
		step = 1 + rng.IntN(n)
	}
	for i := 0; i < n && len(picked) < k; i++ {
		if m := r.entries[(first+i*step)%n]; m != except && ok(m.member()) {
			picked = append(slices.Grow(picked, min(k, n)-len(picked)), m.member())
		}
	}
	return picked
}

func gcd(a, b int) int {
	for b > 0 {
		a, b = b, a%b
	}
	return a
}
