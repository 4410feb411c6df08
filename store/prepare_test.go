package store

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/types"
)

// rewrite sets a key to a value of 8 kB that differs from the previous one in a few bytes.
func rewrite(owner *Store, key types.StoreKey, serial int) error {
	value := make([]byte, 8000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(value) // It never fails.
	copy(value, fmt.Sprint(serial))
	return owner.Map("o").Prepare(key, value)(owner, wall)
}

// syncedPair returns an owner of a large value, and a replica that has it.
func syncedPair(t *testing.T) (owner, replica *Store) {
	owner = ownerOf(t)
	testkit.Expect(t, "the error of the first change", rewrite(owner, "k", 0), nil)
	return owner, replicaOf(t, news(owner))
}

func TestGossipCarriesOnlyTheDifferenceSinceTheLastRound(t *testing.T) {
	owner, replica := syncedPair(t)
	for serial := 1; serial <= 50; serial++ {
		testkit.Expect(t, "the error of the change", rewrite(owner, "k", serial), nil)
		delta := owner.AppendNewsDiffs(nil, "o", 1, unlimited)
		budget := MaxDelta
		if _, err := replica.MergeDiffs(delta, true, &budget); err != nil || len(delta) > 100 {
			t.Fatalf("change %d takes %d bytes, and the error is %v", serial, len(delta), err)
		}
	}
	testkit.Expect(t, "the replica has the value", show(replica, "o") == show(owner, "o"), true)
}

func TestARebuiltValueIsStoredWithoutACopy(t *testing.T) {
	const changes, size = 50, 8000
	owner, replica := syncedPair(t)
	var deltas [][]byte
	for serial := 1; serial <= changes; serial++ {
		testkit.Expect(t, "the error of the change", rewrite(owner, "k", serial), nil)
		deltas = append(deltas, owner.AppendNewsDiffs(nil, "o", 1, unlimited))
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for _, delta := range deltas {
		budget := MaxDelta
		_, err := replica.MergeDiffs(delta, false, &budget)
		testkit.Expect(t, "the error of the merge", err, nil)
		clear(delta) // The caller may reuse it.
	}
	runtime.ReadMemStats(&after)
	testkit.Expect(t, "the replica has the value", show(replica, "o") == show(owner, "o"), true)
	if each := (after.TotalAlloc - before.TotalAlloc) / changes; each >= 2*size {
		t.Errorf("a change of a value of %d bytes allocates %d", size, each)
	}
}

func TestADifferenceIsKeptUntilTheSecondExpiry(t *testing.T) {
	owner, replica := syncedPair(t)
	testkit.Expect(t, "the error of the change", rewrite(owner, "k", 1), nil)
	for _, want := range []bool{true, false} {
		owner.ExpireDiffs()
		testkit.Expect(t, "the delta is small", len(owner.AppendDeltaDiffs(nil, "o", replica.AppendDigest(nil, "o"))) < 100, want)
	}
}

func TestAMissedDifferenceIsAGapAndADuplicateCostsNothing(t *testing.T) {
	owner, replica := syncedPair(t)
	var deltas [][]byte
	for serial := 1; serial <= 2; serial++ {
		testkit.Expect(t, "the error of the change", rewrite(owner, "k", serial), nil)
		deltas = append(deltas, owner.AppendNewsDiffs(nil, "o", 1, unlimited))
	}
	for _, step := range []struct {
		delta          int
		rebuilt, lacks bool
	}{{1, false, true}, {0, true, true}, {1, true, false}, {1, false, false}} {
		budget := MaxDelta
		_, err := replica.MergeDiffs(deltas[step.delta], true, &budget)
		testkit.Expect(t, fmt.Sprintf("%+v: the error", step), err, nil)
		testkit.Expect(t, fmt.Sprintf("%+v: rebuilt", step), budget < MaxDelta, step.rebuilt)
		testkit.Expect(t, fmt.Sprintf("%+v: lacks", step), replica.Lacks("o"), step.lacks)
	}
}

func TestADifferenceFromAnotherValueIsReportedAndSkipped(t *testing.T) {
	owner, _ := syncedPair(t)
	impostor := ownerOf(t)
	set(t, impostor, "k", strings.Repeat("x", 8000))
	replica := replicaOf(t, news(impostor))
	budget := MaxDelta
	testkit.Expect(t, "the error of the change", rewrite(owner, "k", 1), nil)
	_, err := replica.MergeDiffs(owner.AppendNewsDiffs(nil, "o", 1, unlimited), true, &budget)
	testkit.Expect(t, "the error is ErrMalformed", errors.Is(err, ErrMalformed), true)
	testkit.Expect(t, "the replica lacks the change", replica.Lacks("o"), true)
}

func TestAPreparedValueIsSubjectToTheLimits(t *testing.T) {
	owner := newStoreWith(t, Config{Self: "o", MaxValue: 8000})
	testkit.Expect(t, "the error of the first change", rewrite(owner, "k", 0), nil)
	value, _ := owner.Get("o", "k")
	err := owner.Map("o").Prepare("k", slices.Concat(value, []byte("x")))(owner, wall)
	testkit.Expect(t, "the error is ErrValueTooLarge", errors.Is(err, ErrValueTooLarge), true)
}

// Kept differences count with their key, so 17 changes of this one would exceed the limit of 16 MiB if each counted anew.
func TestRepeatedChangesDoNotUseUpTheRoomForDifferences(t *testing.T) {
	key := types.StoreKey(strings.Repeat("k", 1<<20))
	owner := newStoreWith(t, Config{Self: "o", MaxKey: len(key)})
	for serial := range 20 {
		owner.Retire("o")
		testkit.Expect(t, "the error of the change", rewrite(owner, key, serial), nil)
	}
	testkit.Expect(t, "the last change is a difference", len(owner.AppendNewsDiffs(nil, "o", 1, unlimited)) < len(key)+100, true)
}

// A step is its base version, the distance to its own version, and a difference with its length. The version 0 marks an entry with steps.
func TestADeltaWithMalformedStepsIsRejectedWhole(t *testing.T) {
	for name, test := range map[string]struct {
		steps, replica string
		err            error
	}{
		"consecutive steps":        {"\x01\x01\x01x" + "\x02\x01\x01x", "a=1", nil},
		"a gap between two steps":  {"\x01\x01\x01x" + "\x05\x01\x01x", "", ErrMalformed},
		"a step that goes nowhere": {"\x01\x00\x01x", "", ErrMalformed},
		"a truncated step":         {"\x01\x01\x09x", "", ErrMalformed},
	} {
		t.Run(name, func(t *testing.T) {
			replica := newStore(t, "r")
			budget := MaxDelta
			_, err := replica.MergeDiffs(raw("o", 0, 9, false, "a", 9, []byte("1"), "k", 0, []byte(test.steps)), true, &budget)
			if !errors.Is(err, test.err) {
				t.Errorf("got the error %v, want %v", err, test.err)
			}
			testkit.Expect(t, "the replica", show(replica, "o"), test.replica)
		})
	}
}
