package perftest

import (
	"fmt"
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
	detections := []struct {
		name    string
		bound   time.Duration
		measure func(c *cluster, victim int) time.Duration
	}{
		{"process crash", 200 * time.Millisecond, detect((*cluster).kill)},
		{"host failure", 15 * time.Second, detect((*cluster).powerOff)},
	}
	for _, size := range []int{3, 5, 10, 64, 100} {
		t.Run(fmt.Sprint(size, " members"), func(t *testing.T) {
			row := fmt.Sprintf("| %d |", size)
			addCell := func(name string, took []time.Duration, bound time.Duration) {
				row += fmt.Sprintf(" %.2f s (%.2f s) |", median(took).Seconds(), slowest(took).Seconds())
				if slowest(took) > bound {
					t.Errorf("%d members, %s: the slowest run took %v, want at most %v", size, name, slowest(took), bound)
				}
			}
			repeat := func(play func(c *cluster, victim int)) {
				for seed := range 21 {
					c := start(t, size, setting{seed: seed, voters: true})
					c.run(20*time.Second + time.Duration(seed*137)*time.Millisecond)
					play(c, seed%size)
				}
			}

			for _, column := range detections {
				var took []time.Duration
				repeat(func(c *cluster, victim int) { took = append(took, column.measure(c, victim)) })
				addCell(column.name, took, column.bound)
			}

			largest := (size - 1) / 2
			var worstOverlaps []time.Duration
			for _, cutOff := range []int{1, min(3, largest), largest} {
				var took, overlaps []time.Duration
				repeat(func(c *cluster, victim int) {
					p := c.partition(following(victim, cutOff, size), numbers(0, size), time.Second)
					took = append(took, p.lost)
					overlaps = append(overlaps, p.overlap)
				})
				addCell(fmt.Sprint(cutOff, " cut off"), took, 15*time.Second)
				if worstOverlaps == nil || median(overlaps) > median(worstOverlaps) {
					worstOverlaps = overlaps
				}
			}
			addCell("overlap", worstOverlaps, maxOverlapPeriods*time.Second)
			t.Log(row)
		})
	}
}
