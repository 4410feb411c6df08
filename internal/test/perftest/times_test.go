package perftest

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// TestDetectionAndQuorumLossTimes logs the rows of the table with that name in docs/reference/benchmarks.md. Every run has a new cluster
// with the default timing, in which all members are voters.
func TestDetectionAndQuorumLossTimes(t *testing.T) {
	if !long() {
		t.Skip("set NEKTON_LONG=1")
	}
	detect := func(fail func(c *cluster, who ...int)) func(c *cluster, victim int) time.Duration {
		return func(c *cluster, victim int) time.Duration {
			began := c.now()
			fail(c, victim)
			c.until(time.Minute, "all have detected the failure", func() bool { return len(c.deaths) >= len(c.nodes)-1 })
			return c.deaths[len(c.deaths)-1].at - began
		}
	}
	partition := func(c *cluster, minority []int) time.Duration {
		c.mustAllBeInQuorum()
		c.split(minority, slices.DeleteFunc(numbers(0, len(c.nodes)), func(i int) bool { return slices.Contains(minority, i) }))
		return c.until(time.Minute, "the minority has lost quorum", func() bool { return !slices.ContainsFunc(minority, c.inQuorum) })
	}
	columns := []struct {
		name    string
		bound   time.Duration
		measure func(c *cluster, victim int) time.Duration
	}{
		{"process crash", 200 * time.Millisecond, detect((*cluster).kill)},
		{"host failure", 15 * time.Second, detect((*cluster).powerOff)},
		{"one node isolated", 15 * time.Second, func(c *cluster, victim int) time.Duration { return partition(c, []int{victim}) }},
		{"largest minority", 20 * time.Second, func(c *cluster, _ int) time.Duration { return partition(c, numbers(0, (len(c.nodes)-1)/2)) }},
	}
	for _, size := range []int{3, 5, 10, 64, 100} {
		t.Run(fmt.Sprint(size, " members"), func(t *testing.T) {
			row := fmt.Sprintf("| %d |", size)
			for _, column := range columns {
				var took []time.Duration
				for seed := range 21 {
					c := start(t, size, setting{seed: seed, voters: true})
					c.run(20*time.Second + time.Duration(seed*137)*time.Millisecond)
					took = append(took, column.measure(c, seed%size))
				}
				row += fmt.Sprintf(" %.2f s (%.2f s) |", median(took).Seconds(), slowest(took).Seconds())
				if slowest(took) > column.bound {
					t.Errorf("%d members, %s: the slowest run took %v, want at most %v", size, column.name, slowest(took), column.bound)
				}
			}
			t.Log(row)
		})
	}
}
