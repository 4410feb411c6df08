package tree

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

// A Map behaves like a built-in map, earlier versions stay unchanged, and Changes reports exactly the differences.
func TestMapMatchesABuiltinMap(t *testing.T) {
	type version struct {
		tree Map[int]
		want map[string]int
	}
	rng := rand.New(rand.NewPCG(1, 2))
	versions := []version{{want: map[string]int{}}}
	for i := 1; i < 2000; i++ {
		last := versions[len(versions)-1]
		next := version{last.tree, maps.Clone(last.want)}
		key := make([]byte, rng.IntN(4)) // the hard cases are keys that are prefixes of others, and keys with zero bytes
		for j := range key {
			key[j] = []byte{0, 1, 'a', 255}[rng.IntN(4)]
		}
		if rng.IntN(3) == 0 {
			next.tree = next.tree.Without(string(key))
			delete(next.want, string(key))
		} else {
			next.tree, next.want[string(key)] = next.tree.With(string(key), i), i
		}
		versions = append(versions, next)
	}
	for i, v := range versions {
		var sorted []int
		for _, key := range slices.Sorted(maps.Keys(v.want)) {
			sorted = append(sorted, v.want[key])
			if got := v.tree.Get(key); got != v.want[key] {
				t.Fatalf("version %d has %d under %q, want %d", i, got, key, v.want[key])
			}
		}
		if got := slices.Collect(v.tree.All()); !slices.Equal(got, sorted) {
			t.Fatalf("version %d has %v, want %v", i, got, sorted)
		}
		slices.Reverse(sorted)
		if got := slices.Collect(v.tree.Backward()); !slices.Equal(got, sorted) {
			t.Fatalf("version %d has %v backward, want %v", i, got, sorted)
		}
		was := versions[rng.IntN(len(versions))]
		want := map[[2]int]bool{}
		for key, value := range was.want {
			if value != v.want[key] {
				want[[2]int{value, v.want[key]}] = true
			}
		}
		for key, value := range v.want {
			if value != was.want[key] {
				want[[2]int{was.want[key], value}] = true
			}
		}
		got := map[[2]int]bool{}
		for a, b := range Changes(was.tree, v.tree) {
			got[[2]int{a, b}] = true
		}
		if !maps.Equal(got, want) {
			t.Fatalf("%v differ from version %d, want %v", got, i, want)
		}
	}
}

// Updating one of 10,000 keys allocates only a few nodes, and reading allocates nothing.
func TestAnUpdateCopiesOnlyOnePath(t *testing.T) {
	var m Map[int]
	for i := range 10_000 {
		m = m.With(fmt.Sprint("key-", i), i+1)
	}
	if n := testing.AllocsPerRun(100, func() { m.With("key-77", -1) }); n > 40 {
		t.Errorf("a change makes %v branches", n)
	}
	changed, sum := m.With("key-77", -1), 0
	if n := testing.AllocsPerRun(100, func() {
		for v := range m.All() {
			sum += v
		}
		sum += m.Get("key-5")
	}); n != 0 {
		t.Errorf("reading allocates %v times", n)
	}
	if n := testing.AllocsPerRun(100, func() {
		for a, b := range Changes(m, changed) {
			if a != 78 || b != -1 {
				t.Fatal(a, b)
			}
		}
	}); n != 0 {
		t.Errorf("a comparison allocates %v times", n)
	}
}
