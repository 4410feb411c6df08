package store

import (
	"fmt"
	"maps"
	"testing"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/types"
)

func TestAKeyDeltaHasWhatTheReplicaLacksOfOneKey(t *testing.T) {
	owner, replica := largeValues(t, 2, 1000)
	touch(t, owner)
	held := replica.KeyVersion("o", "0")
	delta := owner.AppendKeyDelta(nil, "o", "0", held, 100)
	testkit.Expect(t, "a difference", isDiff(delta), true)
	_, err := mergeDiffs(replica, delta)
	testkit.Expect(t, "the error", err, nil)
	for key, want := range map[types.StoreKey]byte{"0": 'y', "1": 'x'} {
		value, _ := replica.Get("o", key)
		testkit.Expect(t, "the first byte of "+string(key), value[0], want)
	}
	testkit.Expect(t, "the replica knows of the other change", replica.Lacks("o"), true)

	testkit.Expect(t, "a replica without a base gets the value", len(owner.AppendKeyDelta(nil, "o", "0", 0, unlimited)) > 1000, true)
	testkit.Expect(t, "the bytes in just enough room", len(owner.AppendKeyDelta(nil, "o", "0", held, len(delta))), len(delta))
	testkit.Expect(t, "the bytes in too little room", len(owner.AppendKeyDelta(nil, "o", "0", held, len(delta)-1)), 0)
	testkit.Expect(t, "the bytes for the latest version", len(owner.AppendKeyDelta(nil, "o", "0", 3, unlimited)), 0)
	testkit.Expect(t, "the bytes for an unknown key", len(owner.AppendKeyDelta(nil, "o", "unknown", 0, unlimited)), 0)
	testkit.Expect(t, "the bytes for an unknown owner", len(owner.AppendKeyDelta(nil, "unknown", "0", 0, unlimited)), 0)
}

func TestHasDiffFollowsTheLatestChange(t *testing.T) {
	owner := newStore(t, "o")
	testkit.Expect(t, "an unknown owner", owner.HasDiff("unknown"), false)
	testkit.Expect(t, "an empty map", owner.HasDiff("o"), false)
	setPrepared(t, owner, "k", make([]byte, 500))
	testkit.Expect(t, "a first value", owner.HasDiff("o"), false)
	touch(t, owner)
	testkit.Expect(t, "a small change", owner.HasDiff("o"), true)
	set(t, owner, "other", "1")
	testkit.Expect(t, "a later change without a difference", owner.HasDiff("o"), false)
}

func TestAKeyIsHeldUpToItsOwnVersionOrThatOfTheReplica(t *testing.T) {
	replica := replicaOf(t, raw("o", 0, 2, true, "a", 1, []byte("1"), "b", 2, []byte("1")))
	merge(t, replica, raw("o", 4, 5, false, "c", 5, []byte("1")))
	for key, want := range map[types.StoreKey]Version{"a": 2, "c": 5, "unknown": 2} {
		testkit.Expect(t, "the version of "+string(key), replica.KeyVersion("o", key), want)
	}
	testkit.Expect(t, "the version of an unknown owner", replica.KeyVersion("unknown", "a"), 0)
}

func TestSkippedKeysYieldsOnlyTheDifferencesThatWereNotApplied(t *testing.T) {
	owner, replica := largeValues(t, 2, 4000)
	touch(t, owner)
	lost := diffNews(owner)
	touch(t, owner)
	set(t, owner, "plain", "\x01\x63\x01x") // This value would pass for a step to version 100.
	delta := diffNews(owner)
	skipped := func(delta []byte) string {
		_, _ = mergeDiffs(replica, delta)
		return fmt.Sprint(maps.Collect(replica.SkippedKeys(delta)))
	}
	testkit.Expect(t, "without the bases", skipped(delta), "map[0:5 1:6]")
	testkit.Expect(t, "a truncated delta", skipped(delta[:len(delta)-1]), "map[]")
	for key := range replica.SkippedKeys(delta) {
		testkit.Expect(t, "the first key", key, "1")
		break
	}
	testkit.Expect(t, "the bases", skipped(lost), "map[]")
	testkit.Expect(t, "with the bases", skipped(delta), "map[]")
}
