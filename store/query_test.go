package store

import (
	"fmt"
	"slices"
	"testing"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/types"
)

func TestAnUnknownNodeHasNothing(t *testing.T) {
	s := newStore(t, "r")
	s.Retire("o")
	testkit.Expect(t, "Retell", s.Retell("o"), false)
	testkit.Expect(t, "Size", s.Size("o"), 0)
	testkit.Expect(t, "bytes of news", len(s.AppendNews(nil, "o", 1, unlimited)), 0)
	testkit.Expect(t, "bytes of a notice", len(s.AppendNotice(nil, "o", 1)), 0)
}

func TestSizeCountsKeysValuesAndOverhead(t *testing.T) {
	testkit.Expect(t, "the size", ownerOf(t, "key").Size("o"), len("key")+len("1")+128)
}

func TestExpectedChangesAreLackingUntilTheyArrive(t *testing.T) {
	owner, replica := ownerOf(t, "a"), newStore(t, "r")
	digest := owner.AppendDigest(nil, "o")
	lacking := func(s *Store) string { return fmt.Sprint(slices.Collect(s.Lacking())) }
	replica.Expect("r", Life{}, digest)
	replica.Expect("o", Life{Boot: 9}, digest)
	testkit.Expect(t, "lacking after digests for the own map and for another instance", lacking(replica), "[]")

	replica.Expect("o", Life{}, digest)
	testkit.Expect(t, "lacking after the owner's digest", lacking(replica), "[o]")
	third := newStore(t, "third")
	third.Expect("o", Life{}, replica.AppendDigest(nil, "o"))
	testkit.Expect(t, "lacking at a store that has seen the replica's digest", lacking(third), "[o]")

	repair(t, owner, replica, "o")
	testkit.Expect(t, "lacking after the repair", lacking(replica), "[]")
}

func TestAnIterationCanEndEarly(t *testing.T) {
	owner, replica := ownerOf(t, "a", "b"), newStore(t, "r")
	for key := range owner.Entries("o") {
		testkit.Expect(t, "the first key", key, "a")
		break
	}
	for _, id := range []types.NodeId{"x", "y"} {
		replica.Expect(id, Life{}, owner.AppendDigest(nil, "o"))
	}
	for id := range replica.Lacking() {
		testkit.Expect(t, "the first ID lacks changes", replica.Lacks(id), true)
		break
	}
}

func TestChangedYieldsTheKeysWhoseValuesDiffer(t *testing.T) {
	owner := ownerOf(t, "changed", "deleted", "rewritten", "untouched")
	before := owner.Map("o")
	set(t, owner, "added", "1")
	set(t, owner, "changed", "2")
	set(t, owner, "rewritten", "1")
	owner.Delete(wall, "deleted")
	testkit.Expect(t, "the keys", fmt.Sprint(slices.Sorted(owner.Map("o").Changed(before))), "[added changed deleted]")
}

func TestTheHashCoversTheKeysAndNotOnlyTheVersion(t *testing.T) {
	testkit.Expect(t, "maps with different keys have the same hash", ownerOf(t, "a").Hash("o") == ownerOf(t, "b").Hash("o"), false)
}
