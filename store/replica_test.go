package store

import (
	"errors"
	"fmt"
	"testing"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/types"
)

// The first replica gets the whole map, and so never sees the tombstone. It must not tell the second that nothing was deleted.
func TestAReplicaPassesOnADeletionWhoseTombstoneIsGone(t *testing.T) {
	owner := ownerOf(t, "deleted", "kept")
	delta := news(owner)
	first, second := replicaOf(t, delta), replicaOf(t, delta)
	owner.Delete(wall, "deleted")
	discardDeletions(t, owner)
	repair(t, owner, first, "o")
	repair(t, first, second, "o")
	testkit.Expect(t, "the second replica", show(second, "o"), "kept=1")
}

func TestAReplicaDiscardsOldTombstonesToo(t *testing.T) {
	owner, replica := ownerOf(t), newStore(t, "r")
	for i := range 200 {
		set(t, owner, fmt.Sprint(i), "")
		owner.Delete(wall, types.StoreKey(fmt.Sprint(i)))
		merge(t, replica, news(owner))
	}
	testkit.Expect(t, "the size of the replica", replica.Size("o"), owner.Size("o"))
}

func TestAReplicaKeepsItsOwnCopyOfADelta(t *testing.T) {
	delta := news(ownerOf(t, "a"))
	replica := replicaOf(t, delta)
	clear(delta)
	testkit.Expect(t, "the replica", show(replica, "o"), "a=1")
}

func TestADeltaOmitsWhatTheReplicaHas(t *testing.T) {
	owner := ownerOf(t, "a")
	digest := replicaOf(t, news(owner)).AppendDigest(nil, "o")
	set(t, owner, "b", "1")
	testkit.Expect(t, "the entries of the delta", show(replicaOf(t, owner.AppendDelta(nil, "o", digest)), "o"), "b=1")
}

func TestAFullStoreAcceptsChangesButDoesNotFetchWhatItHasRejected(t *testing.T) {
	owner := ownerOf(t, "a")
	replica := newStoreWith(t, Config{Self: "r", MaxBytes: owner.Size("o")})
	merge(t, replica, news(owner))
	set(t, owner, "a", "2")
	merge(t, replica, news(owner))

	set(t, owner, "b", "1")
	replica.Expect("o", Life{}, owner.AppendDigest(nil, "o"))
	_, err := replica.Merge(news(owner), true)
	testkit.Expect(t, "a new key fails with ErrStoreFull", errors.Is(err, ErrStoreFull), true)
	testkit.Expect(t, "the replica", show(replica, "o"), "a=2")
	testkit.Expect(t, "it lacks changes", replica.Lacks("o"), false)
}

func TestAPeersNewInstanceStartsEmpty(t *testing.T) {
	replica := replicaOf(t, news(ownerOf(t, "a")))
	replica.Begin("o", Life{})
	testkit.Expect(t, "the replica after Begin for the same instance", show(replica, "o"), "a=1")
	replica.Begin("o", Life{Boot: 1})
	testkit.Expect(t, "the replica after Begin for another", show(replica, "o"), "")
}
