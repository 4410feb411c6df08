package triage

import (
	"slices"
	"testing"
	"time"
)

func TestNextPrefersTheFirstRequestThatCanFinish(t *testing.T) {
	var e Estimate
	for range 100 {
		e.Observe(100 * time.Millisecond)
	}
	now := time.Now()
	due := func(left time.Duration) time.Time { return now.Add(left * time.Millisecond) }
	for name, test := range map[string]struct {
		left []time.Duration // in milliseconds
		want int
	}{
		"all have time":           {[]time.Duration{500, 200, 900}, 0},
		"the first are too tight": {[]time.Duration{-5, 101, 200, 900}, 2},
		"none has time":           {[]time.Duration{10, 90, 50}, 1},
		"equals keep their order": {[]time.Duration{50, 50}, 0},
	} {
		if got := Next(e, now, test.left, due); got != test.want {
			t.Errorf("%s: got request %d, want %d", name, got, test.want)
		}
	}
}

func TestAnEstimateGrowsWhenDeadlinesCutAllRequestsShort(t *testing.T) {
	var e Estimate
	for range 1000 {
		e.Observe(time.Millisecond)
	}
	for range 25 {
		e.Observe(e.enough())
	}
	if e.enough() < time.Second {
		t.Errorf("the estimate has only reached %v", e.enough())
	}
}

func TestRemoveKeepsTheOrder(t *testing.T) {
	for i, want := range [][]int{{1, 2}, {0, 2}, {0, 1}} {
		if got := Remove([]int{0, 1, 2}, i); !slices.Equal(got, want) {
			t.Errorf("without element %d: %v", i, got)
		}
	}
}
