package repair

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/nekton-go/nekton/swim/member"
)

// After exchanging the buckets that differ, two lists have the same fingerprint.
func TestAPushPullReconcilesTwoLists(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 50 {
		names := []string{"a", "b"}
		for i := range 200 {
			names = append(names, fmt.Sprint("m", i))
		}
		a, b := table(names...), table(append([]string{"b", "a"}, names[2:2+rng.IntN(200)]...)...)
		buckets := Differ(Sums(a.View()), Sums(b.View()))
		for _, r := range Better(a.View(), buckets, Rows(b.View(), buckets)) {
			b.Apply(0, r.Claim, member.Own)
		}
		var print uint64
		for _, sum := range Sums(a.View()) {
			print += sum
		}
		if print != a.View().Fingerprint() || print != b.View().Fingerprint() {
			t.Fatalf("%d and %d members after the exchange", a.View().Live(), b.View().Live())
		}
	}
	a := table("a", "b")
	if got := Differ(Sums(a.View()), Sums(table("b", "a").View())); len(got) > 0 {
		t.Errorf("equal lists differ in buckets %v", got)
	}
}
