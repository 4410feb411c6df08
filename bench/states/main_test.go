package main

import "testing"

// Nodes with large states cost no more than with memberlist when they join. The test compares medians: a run's CPU time depends on its
// page faults and garbage collections, so the cheapest run would favor the library with the wider spread. Allocations hardly vary, and
// one more copy of the state exceeds their bound.
func TestLargeStatesCostNoMoreThanWithMemberlist(t *testing.T) {
	costs, err := compare(21, "-nodes", "16", "-state", "1048576")
	if err != nil {
		t.Fatal(err)
	}
	for _, figure := range []struct {
		unit  string
		of    func(cost) float64
		ratio float64
	}{
		{"ms of CPU", func(c cost) float64 { return c.CPU }, 1},
		{"MB of allocations", func(c cost) float64 { return c.Allocated }, 0.7},
	} {
		_, memberlist, _ := spread(costs[0], figure.of)
		_, nekton, _ := spread(costs[1], figure.of)
		t.Logf("a join with 1 MB of state takes %.1f %s, and %.1f with memberlist", nekton, figure.unit, memberlist)
		if nekton > figure.ratio*memberlist {
			t.Errorf("%s: %.2f times memberlist's, want at most %.1f", figure.unit, nekton/memberlist, figure.ratio)
		}
	}
}
