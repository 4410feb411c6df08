package main

import (
	"math"
	"testing"
)

// Nodes with large states cost no more CPU than with memberlist when they join. Other work on the machine only adds to the cost, so
// the cheapest run counts, and the test takes more runs before it fails.
func TestLargeStatesCostNoMoreThanWithMemberlist(t *testing.T) {
	least := [2]float64{math.Inf(1), math.Inf(1)}
	for range 6 {
		costs, err := compare(5, "-nodes", "16", "-state", "1048576")
		if err != nil {
			t.Fatal(err)
		}
		for i := range costs {
			for _, c := range costs[i] {
				least[i] = min(least[i], c.CPU)
			}
		}
		t.Logf("memberlist %.1f ms, nekton %.1f ms", least[0], least[1])
		if least[1] <= 1.1*least[0] {
			return
		}
	}
	t.Errorf("a join with 1 MB of state takes %.1f ms of CPU, and %.1f ms with memberlist", least[1], least[0])
}
