package tree

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

type (
	pair  struct{ key, value int }
	byKey struct{}
	pairs = Set[pair, byKey]
)

func (byKey) Compare(a, b pair) int { return cmp.Compare(a.key, b.key) }

func get(s pairs, key int) pair { return s.Find(func(p pair) int { return cmp.Compare(p.key, key) }) }

// checkShape checks the invariants of a subtree, and returns its height.
func checkShape(t *testing.T, n *node[pair], isRoot bool) (height int) {
	if len(n.values) > maxLen || len(n.values) < minLen && !isRoot {
		t.Fatalf("a node has %d values", len(n.values))
	}
	for i, child := range n.children {
		below := checkShape(t, child, false)
		if i > 0 && below != height || n.values[i] != child.values[0] {
			t.Fatalf("child %d has the height %d, and begins with %v instead of %v", i, below, child.values[0], n.values[i])
		}
		height = below
	}
	return height + 1
}

// A Set behaves like a built-in map, earlier versions stay unchanged, and Changes reports exactly the differences. The set grows to three
// levels, and shrinks to nothing.
func TestASetMatchesABuiltinMap(t *testing.T) {
	type version struct {
		set  pairs
		want map[int]pair
	}
	const keys, steps = 500, 6000
	rng := rand.New(rand.NewPCG(1, 2))
	current := version{want: map[int]pair{}}
	var versions []version
	for step := 1; step <= steps; step++ {
		p := pair{rng.IntN(keys), step}
		if step > steps/2 && rng.IntN(steps-step+1) < steps/4 || rng.IntN(5) == 0 {
			current.set = current.set.Without(p)
			delete(current.want, p.key)
		} else {
			current.set = current.set.With(p)
			current.want[p.key] = p
		}
		if step%40 < 2 {
			versions = append(versions, version{current.set, maps.Clone(current.want)})
		}
	}
	for _, p := range current.want {
		current.set = current.set.Without(p)
	}
	if !current.set.Empty() {
		t.Error("the set is not empty at the end")
	}
	versions = append(versions, version{})

	for i, v := range versions {
		if !v.set.Empty() {
			checkShape(t, v.set.root, true)
		}
		sorted := slices.SortedFunc(maps.Values(v.want), byKey{}.Compare)
		if got := slices.Collect(v.set.All()); !slices.Equal(got, sorted) {
			t.Fatalf("version %d has %v, want %v", i, got, sorted)
		}
		var inLeaves []pair
		leaves := v.set.Leaves()
		for leaf := leaves.Next(); leaf != nil; leaf = leaves.Next() {
			inLeaves = append(inLeaves, leaf...)
		}
		if !slices.Equal(inLeaves, sorted) {
			t.Fatalf("version %d has %v in its leaves, want %v", i, inLeaves, sorted)
		}
		slices.Reverse(sorted)
		if got := slices.Collect(v.set.Backward()); !slices.Equal(got, sorted) {
			t.Fatalf("version %d has %v backward, want %v", i, got, sorted)
		}
		for _, was := range []version{versions[max(i-1, 0)], versions[rng.IntN(len(versions))]} {
			var got, want [][2]pair
			for key := range keys {
				if found := get(v.set, key); found != v.want[key] {
					t.Fatalf("version %d has %v, want %v", i, found, v.want[key])
				}
				if was.want[key] != v.want[key] {
					want = append(want, [2]pair{was.want[key], v.want[key]})
				}
			}
			Changes(was.set, v.set, func(a, b pair) bool { got = append(got, [2]pair{a, b}); return true })
			if !slices.Equal(got, want) {
				t.Fatalf("%v differ from version %d, want %v", got, i, want)
			}
		}
	}
}

// Updating one of 10,000 values allocates only a few nodes, and reading allocates nothing.
func TestAnUpdateCopiesOnlyOnePath(t *testing.T) {
	var s pairs
	for i := range 10_000 {
		s = s.With(pair{i, 1})
	}
	if n := testing.AllocsPerRun(100, func() { s.With(pair{77, -1}) }); n > 20 {
		t.Errorf("a change allocates %v times", n)
	}
	changed, sum := s.With(pair{77, -1}), 0
	if n := testing.AllocsPerRun(100, func() {
		for p := range s.All() {
			sum += p.value
		}
		sum += get(s, 5).value
		Changes(s, changed, func(a, b pair) bool { sum += b.value; return true })
	}); n != 0 {
		t.Errorf("reading allocates %v times", n)
	}
}

// The other subtrees are destroyed, so a comparison that enters one panics.
func TestAComparisonSkipsSharedSubtrees(t *testing.T) {
	var was pairs
	for i := range 1000 {
		was = was.With(pair{i, 1})
	}
	is := was.With(pair{500, 2})
	for _, child := range was.root.children {
		if slices.Contains(is.root.children, child) {
			*child = node[pair]{}
		}
	}
	count := 0
	Changes(was, is, func(a, b pair) bool { count++; return true })
	if count != 1 {
		t.Errorf("%d values differ", count)
	}
}
