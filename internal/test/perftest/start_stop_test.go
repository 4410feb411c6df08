package perftest

import (
	"testing"
	"time"

	"github.com/nekton-go/nekton/sim"
	"github.com/nekton-go/nekton/types"
)

// Nodes that start before their seed find it within a second of its start, however long they had
// to wait.
func TestASeedThatStartsLateIsFoundWithinASecond(t *testing.T) {
	t.Parallel()
	for _, late := range []time.Duration{50 * time.Millisecond, 500 * time.Millisecond, 3 * time.Second, 8 * time.Second} {
		c := prepare(t, 8, setting{seed: int(late)})
		others := numbers(1, 8)
		c.boot(others...)
		c.run(late)
		c.boot(0)
		took := c.until(time.Second, "all have found the seed", func() bool {
			for _, i := range others {
				if !c.alive(i, 0) {
					return false
				}
			}
			return true
		})
		t.Logf("%v late: found after %v", late, took)
	}
}

// When all nodes stop at the same time, nobody waits for others that are gone.
func TestAllStopTogether(t *testing.T) {
	t.Parallel()
	for seed := range seeds(10, 60) {
		c := start(t, 8, setting{seed: seed})
		for i := range 8 {
			c.leave(i, 5*time.Second)
			c.run(time.Duration(seed) * time.Millisecond)
		}
		c.until(time.Second, "all have stopped", func() bool { return c.running() == 0 })
	}
}

// A node that leaves right after it has come is gone for all, also for those that had not heard of it yet.
func TestWhoComesAndGoesIsGone(t *testing.T) {
	t.Parallel()
	for seed := range seeds(100, 1000) {
		c := prepare(t, 6, setting{seed: seed})
		for i := range 6 {
			c.boot(i)
			c.run(time.Duration(seed%7) * time.Millisecond)
		}
		c.until(time.Second, "it knows somebody", func() bool { return c.alive(5, 0) })
		c.run(time.Duration(seed%30) * time.Millisecond)
		c.leave(5, time.Second)
		c.run(3 * time.Second)
		for i := range 5 {
			if c.alive(i, 5) {
				t.Errorf("seed %d: node %d still lists it", seed, i)
			}
		}
	}
}

// The same in a larger group, where its goodbye overtakes the news that it has come.
func TestAGoodbyeOvertakesTheNewsOfAStart(t *testing.T) {
	t.Parallel()
	for seed := range seeds(20, 200) {
		for _, tt := range []struct {
			pace  types.GossipIntervals
			limit time.Duration
		}{{sim.LAN().GossipIntervals, time.Second}, {original, 5 * time.Second}} {
			c := prepare(t, 32, setting{seed: seed, pace: tt.pace})
			others := numbers(0, 31)
			c.boot(others...)
			c.until(time.Minute, "all know each other", c.agreed)
			c.boot(31)
			c.until(time.Second, "it knows somebody", func() bool { return c.alive(31, 0) })
			c.leave(31, time.Second)
			c.run(tt.limit)
			for _, i := range others {
				if c.alive(i, 31) {
					t.Errorf("seed %d: after %v, node %d still lists it", seed, tt.limit, i)
				}
			}
		}
	}
}

// Most members die at once. Then the seed dies, and comes back. The survivors have to find it soon among
// all the dead, because newcomers join through it.
func TestSurvivorsOfAMassCrashFindTheSeed(t *testing.T) {
	t.Parallel()
	for seed := range seeds(2, 20) {
		c := start(t, 60, setting{seed: seed})
		c.run(10 * time.Second)
		c.kill(numbers(10, 60)...)
		c.run(time.Minute)
		if n := c.falseDeaths(); n > 0 {
			t.Errorf("seed %d: the survivors declare each other dead %d times", seed, n)
		}
		c.kill(0)
		c.run(30 * time.Second)
		c.boot(0)
		c.until(time.Minute, "all know the seed again", c.agreed)
	}
}
