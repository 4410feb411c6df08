package main

import (
	"math"
	"testing"
)

// Nodes with large states cost no more CPU than with memberlist when they join. Other work on the machine only adds to
// it, so the least of some runs counts.
func TestLargeStatesCostNoMoreThanWithMemberlist(t *testing.T) {
	costs, err := compare(11, "-nodes", "16", "-state", "1048576")
	if err != nil {
		t.Fatal(err)
	}
	least := [2]float64{math.Inf(1), math.Inf(1)}
	for i := range costs {
		for _, c := range costs[i] {
			least[i] = min(least[i], c.CPU)
		}
	}
	if least[1] > 1.1*least[0] {
		t.Errorf("a join with 1 MB of state takes %.1f ms of CPU, and %.1f ms with memberlist", least[1], least[0])
	}
	t.Logf("memberlist %.1f ms, nekton %.1f ms", least[0], least[1])
}
