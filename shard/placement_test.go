package shard

import (
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/nekton-go/nekton"
)

func place(t testing.TB, n int, describe func(i int, m *Member)) *Placement {
	members := make([]Member, n)
	for i := range members {
		members[i].Name = fmt.Sprint("web-", i)
		describe(i, &members[i])
	}
	p, err := NewPlacement(members)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func plain(int, *Member) {}

func mixed(i int, m *Member) { m.Zone, m.Weight = fmt.Sprint("zone-", i%3), i%4+1 }

func TestDefaultsGiveTheOwnersOfNekton(t *testing.T) {
	p, zoned := place(t, 10, plain), place(t, 10, func(i int, m *Member) { m.Zone, m.Down = fmt.Sprint(i%3), i%2 == 0 })
	var members []nekton.Member
	for _, m := range p.Members() {
		members = append(members, nekton.Member{Name: m.Name})
	}
	for i := range 1000 {
		key, count := fmt.Sprint("key-", i), i%13-1
		want := nekton.Owners(key, members, count)
		if got := p.Owners(key, count); !slices.EqualFunc(got, want, func(a Member, b nekton.Member) bool { return a.Name == b.Name }) {
			t.Fatalf("%s: got %v, want %v", key, got, want)
		}
		if got := zoned.Owners(key, count); count > 0 && got[0].Name != want[0].Name {
			t.Fatalf("%s with zones: got %v, want %v first", key, got, want[0])
		}
	}
}

// Members of different releases that disagreed on an owner would both run the key. Never change this sum.
func TestPlacementIsFrozen(t *testing.T) {
	p, sum := place(t, 10, mixed), crc32.NewIEEE()
	for i := range 1000 {
		for _, m := range p.Owners(fmt.Sprint("key-", i), i%5+1) {
			fmt.Fprintln(sum, m.Name)
		}
	}
	if got := sum.Sum32(); got != 0x4208d245 {
		t.Errorf("the checksum is %#x", got)
	}
}

func TestReplicasAreSpreadOverZones(t *testing.T) {
	p := place(t, 10, mixed)
	for i := range 1000 {
		key, inZone := fmt.Sprint("key-", i), map[string]int{}
		owners := p.Owners(key, 6)
		for n, m := range owners {
			if inZone[m.Zone]++; inZone[m.Zone] != n/3+1 || !slices.Equal(p.Owners(key, n+1), owners[:n+1]) {
				t.Fatalf("%s: %v", key, owners)
			}
		}
	}
}

func TestSharesFollowWeights(t *testing.T) {
	p, shares := place(t, 4, mixed), map[string]float64{}
	heavier := place(t, 4, func(i int, m *Member) { mixed(i, m); m.Weight += count(i == 0) })
	for i := range 20_000 {
		key := fmt.Sprint("key-", i)
		owner := p.Owners(key, 1)[0].Name
		if shares[owner]++; !slices.Contains([]string{owner, "web-0"}, heavier.Owners(key, 1)[0].Name) {
			t.Fatalf("%s moves between members whose weight is unchanged", key)
		}
	}
	for _, m := range p.Members() {
		if want := 2000 * float64(m.Weight); math.Abs(shares[m.Name]/want-1) > 0.05 {
			t.Errorf("%v has %v keys, want about %v", m, shares[m.Name], want)
		}
	}
}

func TestInvalidMembersAreRejected(t *testing.T) {
	for _, members := range [][]Member{
		{{}}, {{Name: "a", Weight: -1}}, {{Name: "a", Weight: MaxWeight + 1}}, {{Name: "a", Zone: strings.Repeat("z", 256)}},
		{{Name: "a"}, {Name: "b"}, {Name: "a", Zone: "z"}},
	} {
		if _, err := NewPlacement(members); !errors.Is(err, ErrConfig) {
			t.Errorf("%v: %v", members, err)
		}
	}
	if owners := new(Placement).Owners("key", 1); len(owners) != 0 {
		t.Errorf("an empty placement has the owners %v", owners)
	}
}

func count(b bool) int {
	if b {
		return 1
	}
	return 0
}
