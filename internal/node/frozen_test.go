package node_test

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/nekton-go/nekton/store"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/types"
)

// Members compare numbers that each of them computes. A release that computes another number compares tables with all
// others for ever, or ignores their news. So the numbers here never change, and docs/internals/wire-v2.md has them as examples.
func TestWhatAllMembersComputeAlikeIsFrozen(t *testing.T) {
	life := member.Life{Generation: 2, Boot: 300}
	check := func(what string, got any, want string) {
		t.Helper()
		if g := fmt.Sprintf("%x", got); g != want {
			t.Errorf("%s: got %s, want %s", what, g, want)
		}
	}
	check("hash of a name", member.Hash("crab"), "d51417495bc35eb5")
	check("hash of a name and numbers", member.Hash("crab", 2, 300), "8d754a779e6b6795")
	check("mark", swim.InstanceHash("crab", life), "9e6b6795")

	check("numbers of messages", member.Hash("crab", 2, 300, 20)>>20, "ef574d427e5")

	values, err := store.New(store.Config{Self: "crab"})
	if err != nil {
		t.Fatal(err)
	}
	values.Begin("crab", life)
	wall := time.Unix(1_800_000_000, 0)
	for _, key := range []types.StoreKey{"role", "load"} {
		if err := values.Set(wall, key, []byte("7")); err != nil {
			t.Fatal(err)
		}
	}
	check("hash of values", values.Hash("crab"), "ec81768948d5286f")
	check("digest", (values.AppendDigest(nil, "crab")), "02ac020202")
	check("delta", (values.AppendDelta(nil, "crab", nil)), "64046372616202ac0200020118fae27693b4000004726f6c65010237046c6f6164020237")

	claim := func(name string, life member.Life, incarnation uint32) member.Claim {
		return member.Claim{
			Name: name, Addr: netip.MustParseAddrPort("10.0.0.7:7946"), State: member.Alive,
			Stamp: member.Stamp{Life: life, Incarnation: incarnation},
		}
	}
	table := member.New(member.Config{MaxMembers: 10}, claim("eel", member.Life{Boot: 1}, 1))
	table.Apply(0, claim("crab", life, 5), member.Own)
	table.Apply(0, claim("ray", member.Life{Boot: 7}, 1), member.Own)
	table.Publish("crab", values.Hash("crab"))
	view := table.View()
	check("fingerprint of a table", view.Fingerprint(), "53369e2fc34d2c45")
	var ring []string
	for m := range view.All() {
		ring = append(ring, m.Name)
	}
	if !slices.Equal(ring, []string{"eel", "ray", "crab"}) {
		t.Errorf("order of the ring: %v", ring)
	}
	sums := map[int]uint64{}
	for bucket, sum := range view.Sums() {
		if sum != 0 {
			sums[bucket] = sum
		}
	}
	if want := map[int]uint64{5: 0xbc8f48bde98bd7a2, 33: 0x8002daafa126a149, 53: 0x16a47ac2389ab35a}; !maps.Equal(sums, want) {
		t.Errorf("sums of buckets: %#x", sums)
	}
}
