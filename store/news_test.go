package store

import (
	"fmt"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

func TestRetireAndRetellControlWhatIsGossiped(t *testing.T) {
	owner := ownerOf(t, "a", "b")
	owner.Retire("o")
	testkit.Expect(t, "bytes of news after Retire", len(news(owner)), 0)
	testkit.Expect(t, "bytes of a notice after Retire", len(owner.AppendNotice(nil, "o", 1)), 0)
	testkit.Expect(t, "Retell finds entries", owner.Retell("o"), true)
	testkit.Expect(t, "the news after Retell", show(replicaOf(t, news(owner)), "o"), "a=1 b=1")
}

func TestALowerRetransmitLimitRetiresEntriesForGood(t *testing.T) {
	owner := ownerOf(t, "a")
	owner.AppendNews(nil, "o", 3, unlimited)
	for _, copies := range []int{1, 3} {
		testkit.Expect(t, fmt.Sprint("bytes of news with the limit ", copies), len(owner.AppendNews(nil, "o", copies, unlimited)), 0)
	}
}

func TestAReplicaPassesOnThatItHasAGap(t *testing.T) {
	owner := ownerOf(t, "lost")
	news(owner)
	set(t, owner, "b", "1")
	forwarded := replicaOf(t, news(owner)).AppendNews(nil, "o", 1, unlimited)
	testkit.Expect(t, "the next replica lacks changes", replicaOf(t, forwarded).Lacks("o"), true)
}

func TestANewInstanceGossipsItsValuesWithoutItsDeletions(t *testing.T) {
	owner := ownerOf(t, "a")
	size := owner.Size("o")
	discardDeletions(t, owner)
	news(owner)
	owner.Begin("o", Life{Boot: 1})
	testkit.Expect(t, "the size of the map", owner.Size("o"), size)

	replica := replicaOf(t, news(owner))
	testkit.Expect(t, "the replica", show(replica, "o"), "a=1")
	order, _ := replica.Compare("o", owner.AppendDigest(nil, "o"))
	testkit.Expect(t, "its comparison with the owner", order, 0)

	owner.Delete(wall, "a")
	owner.Begin("o", Life{Boot: 2})
	testkit.Expect(t, "the last change of an instance without values", owner.Updated("o"), time.Time{})
	testkit.Expect(t, "its hash", owner.Hash("o"), 0)
}
