package diagnosis

import (
	"flag"
	"maps"
	"slices"
	"testing"
)

var (
	from  = flag.Uint64("from", 1, "the first seed")
	seeds = flag.Uint64("seeds", 30, "how many situations to draw")
)

// Paths are sampled, and a fault may be only half detected. So one diagnosis in a hundred may be off, but none of a healthy cluster.
func TestRandomSituationsAreDiagnosed(t *testing.T) {
	table := map[string]map[string]int{}
	var mistakes uint64
	for seed := *from; seed < *from+*seeds; seed++ {
		s, found := draw(t, seed)
		verdict := judge(s, found)
		if verdict != "right" {
			mistakes++
			t.Logf("%s: %+v\n%s", verdict, s, describe(found))
			if len(s.Truths) == 0 {
				t.Errorf("seed %d has problems without a fault", seed)
			}
		}
		if table[s.Row] == nil {
			table[s.Row] = map[string]int{}
		}
		table[s.Row][verdict]++
	}
	for _, row := range slices.Sorted(maps.Keys(table)) {
		t.Log(row, table[row])
	}
	if mistakes > *seeds/100 {
		t.Errorf("%d of %d diagnoses are not right", mistakes, *seeds)
	}
}
