package nekton

import (
	"cmp"
	"slices"

	"github.com/nekton-go/nekton/swim/member"
)

// Owners assigns a key to count members, or to all if there are fewer, by rendezvous hashing (highest random weight), a form of
// consistent hashing. The first member is the key's owner. The others hold replicas, and take over in that order. The result
// depends only on the key and the members' names, so all nodes with the same list agree, whatever their version. Keys are spread
// evenly, and when a member joins or leaves, only its own keys move.
//
//	owner := nekton.Owners(key, node.Members(), 1)[0]
//
// Filter the list first to exclude members that must not own keys, such as those that are draining. Duplicate names count once. An
// empty list, which [Node.Members] may return after [Node.Close], yields no owners.
//
// Ownership is not a lock. Two nodes may choose different owners while their lists differ: briefly after a join, a leave or a
// process crash, for seconds after a host failure, and throughout a network partition. For mutual exclusion, use package lease.
//
// If rebalancing is expensive, delay it: a failed member often restarts under the same name within a minute. If many members fail
// at once, a partition is the likelier cause; see [Node.InMajority]. The program in examples/shards shows how to wait.
func Owners(key string, members []Member, count int) []Member {
	type bid struct {
		weight uint64
		member *Member
	}
	highest := func(a, b bid) int {
		return cmp.Or(cmp.Compare(b.weight, a.weight), cmp.Compare(a.member.Name, b.member.Name))
	}
	count = max(0, min(count, len(members)))
	hash := member.Hash(key)
	best := make([]bid, 0, count+1)
	for i := range members {
		b := bid{member.Hash(members[i].Name, hash), &members[i]}
		if at, twice := slices.BinarySearchFunc(best, b, highest); at < count && !twice {
			best = slices.Insert(best, at, b)
			best = best[:min(count, len(best))]
		}
	}
	owners := make([]Member, len(best))
	for i, b := range best {
		owners[i] = *b.member
	}
	return owners
}
