package probe

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/swim/member"
)

// SWIM §4.3: a pass has each other member once, in an order that differs between probers and between passes.
func TestEachPassHasAnOrderOfItsOwn(t *testing.T) {
	orders := map[string]bool{}
	for seed := range uint64(2) {
		p := New(Config{Rules: member.PlainSWIM, ProbeInterval: time.Second, ProbeTimeout: 500 * ms}, rand.New(rand.NewPCG(seed, 2)))
		for pass := range slices.Chunk(scheduledTargets(p, listOf(8).View(), time.Minute, 14), 7) {
			orders[fmt.Sprint(pass)] = true
			slices.Sort(pass)
			testkit.Expect(t, "the targets of a pass", fmt.Sprint(pass), "[n1 n2 n3 n4 n5 n6 n7]")
		}
	}
	testkit.Expect(t, "distinct orders", len(orders), 4)
}
