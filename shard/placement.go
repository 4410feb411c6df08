package shard

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/nekton-go/nekton/swim/member"
)

// MaxWeight is the highest weight of a member.
const MaxWeight = 100

// A Member is a member that keys are assigned to.
type Member struct {
	Name   string
	Zone   string // the failure domain, in at most 255 bytes; members without one count as one zone
	Weight int    // the relative share of the keys, from 1 to [MaxWeight]; zero means 1
	// Down means that the member probably runs no keys at the moment: it is restarting, suspect or cut off. It is a hint for routers, and
	// does not affect the assignment.
	Down bool
}

func (m Member) validate() error {
	switch {
	case m.Name == "":
		return fmt.Errorf("%w: a member has no name", ErrConfig)
	case m.Weight < 0 || m.Weight > MaxWeight:
		return fmt.Errorf("%w: weight %d of %q is not between 0 and %d", ErrConfig, m.Weight, m.Name, MaxWeight)
	case len(m.Zone) > member.MaxName:
		return fmt.Errorf("%w: the zone of %q has %d bytes, the limit is %d", ErrConfig, m.Name, len(m.Zone), member.MaxName)
	}
	return nil
}

// A Placement assigns keys to members by rendezvous hashing. The result depends only on the key and on the members' names, zones and
// weights, and is the same in all releases. A Placement is immutable. The zero value has no members.
type Placement struct {
	members []Member // sorted by name
	zones   []int    // for each member, the index of the first member in its zone

	// hashes has one hash for each unit of each member's weight. A formula with floating point could differ between platforms.
	hashes []uint64

	holders []int // for each hash, the index of its member
}

// NewPlacement returns the placement for a list of members, in any order. It needs no node. If all weights are 1, a key has the same
// first owner as with [nekton.Owners]. The error wraps [ErrConfig] if a member is invalid or a name is repeated.
func NewPlacement(members []Member) (*Placement, error) {
	p := &Placement{members: slices.SortedFunc(slices.Values(members), byName)}
	zones := map[string]int{}
	for i, m := range p.members {
		if err := m.validate(); err != nil {
			return nil, fmt.Errorf("shard: %w", err)
		}
		if i > 0 && m.Name == p.members[i-1].Name {
			return nil, fmt.Errorf("shard: %w: member %q is listed twice", ErrConfig, m.Name)
		}
		if _, ok := zones[m.Zone]; !ok {
			zones[m.Zone] = i
		}
		p.members[i].Weight = max(m.Weight, 1)
		p.zones = append(p.zones, zones[m.Zone])
		p.addHash(i, member.Hash(m.Name))
		for unit := 1; unit < m.Weight; unit++ {
			p.addHash(i, member.Hash(m.Name, uint64(unit)))
		}
	}
	return p, nil
}

func (p *Placement) addHash(holder int, hash uint64) {
	p.hashes = append(p.hashes, hash)
	p.holders = append(p.holders, holder)
}

func byName(a, b Member) int { return cmp.Compare(a.Name, b.Name) }

// Members returns the members, sorted by name. The caller owns the slice.
func (p *Placement) Members() []Member { return slices.Clone(p.members) }

// Owners assigns a key to count members, or to all if there are fewer. The first is the owner. The others are for replicas, and each is
// from a zone that has the fewest so far. When the owner is removed, the key goes to the next member by hash, which need not be one of
// those replicas. The cost is proportional to the sum of all weights.
func (p *Placement) Owners(key string, count int) []Member {
	count = max(0, min(count, len(p.members)))
	if count == 1 {
		return []Member{p.owner(key)}
	}
	keyHash := member.Hash(key)
	scores := make([]uint64, len(p.members))
	for i, h := range p.hashes {
		scores[p.holders[i]] = max(scores[p.holders[i]], member.Extend(h, keyHash))
	}
	owners := make([]Member, count)
	isTaken := make([]bool, len(scores))
	inZone := make([]int, len(scores))
	for n := range owners {
		best := slices.Index(isTaken, false)
		for i, score := range scores {
			if isTaken[i] {
				continue
			}
			ours, theirs := inZone[p.zones[i]], inZone[p.zones[best]]
			hasEmptierZone := ours < theirs
			winsByHash := ours == theirs && score > scores[best]
			if hasEmptierZone || winsByHash {
				best = i
			}
		}
		owners[n] = p.members[best]
		isTaken[best] = true
		inZone[p.zones[best]]++
	}
	return owners
}

// owner returns the first owner of a key, or the zero Member if there are no members.
func (p *Placement) owner(key string) Member {
	if len(p.members) == 0 {
		return Member{}
	}
	keyHash := member.Hash(key)
	best, highest := 0, uint64(0)
	for i, h := range p.hashes {
		if score := member.Extend(h, keyHash); score > highest {
			best, highest = i, score
		}
	}
	return p.members[p.holders[best]]
}

func (p *Placement) has(name string) bool {
	_, ok := slices.BinarySearchFunc(p.members, Member{Name: name}, byName)
	return ok
}
