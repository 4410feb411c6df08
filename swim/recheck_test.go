package swim_test

import (
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// A node that runs and can be reached now and then is not declared dead.
func TestNoLiveMemberIsDeclaredFailed(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	const nodes = 64
	hung := numbers(8, 16)
	for _, fault := range []struct {
		what  string
		lasts time.Duration
		hung  []int // they may be declared dead, but not the nodes that they accuse
		turn  func(c *cluster, turn int)
	}{
		{"one in five packets is lost", 10 * time.Minute, nil, func(c *cluster, turn int) {
			if turn == 0 {
				c.lose(.2)
			}
			c.run(10 * time.Second)
		}},
		{"an eighth hangs for 8 s of every 9", 10 * time.Minute, hung, func(c *cluster, turn int) {
			c.pause(8*time.Second, hung[turn%len(hung)])
			c.run(9 * time.Second / time.Duration(len(hung)))
		}},
		{"halves lose each other for 2 s of every 22", 15 * time.Minute, nil, func(c *cluster, _ int) {
			c.split(numbers(0, nodes/2), numbers(nodes/2, nodes))
			c.run(2 * time.Second)
			c.heal()
			c.run(20 * time.Second)
		}},
		{"a router in front of an eighth refuses connections for 2 s of every 22", 15 * time.Minute, nil, func(c *cluster, _ int) {
			c.refuse(append(numbers(0, 8), numbers(16, nodes)...), hung)
			c.run(2 * time.Second)
			c.heal()
			c.run(20 * time.Second)
		}},
	} {
		t.Run(fault.what, func(t *testing.T) {
			if !long() {
				fault.lasts /= 3
			}
			for seed := range seeds(1, 10) {
				c := startCluster(t, nodes, setting{seed: seed})
				c.run(20 * time.Second)
				for turn, end := 0, c.now()+fault.lasts; c.now() < end; turn++ {
					fault.turn(c, turn)
				}
				if n := c.falseDeaths(fault.hung...); n > 0 {
					t.Errorf("seed %d: %d false deaths in %v", seed, n, fault.lasts)
				}
			}
		})
	}
}

// On nekton's wire protocol, a healed partition raises at most three false suspicions per node.
// After a partition, each side lists the other as dead. Reading that list makes no node suspect the members of its own side.
func TestAHealedPartitionRaisesFewSuspicions(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	nodes := seeds(45, 150)
	for seed := range seeds(1, 5) {
		c := startCluster(t, nodes, setting{seed: seed})
		c.split(numbers(0, nodes/3), numbers(nodes/3, nodes))
		c.run(time.Minute)
		before := len(c.doubts)
		c.heal()
		took := c.until(20*time.Second, "all know each other", c.agreed)
		c.run(5 * time.Second)
		each := float64(len(c.doubts)-before) / float64(nodes)
		if t.Logf("seed %d: healed in %v, with %.1f suspicions per node", seed, took, each); each > 3 {
			t.Error("the bound is 3")
		}
	}
}

// Whoever says which pause is forgiven knows of a dead host soon after that, at any size of the cluster. Nobody who pauses for no longer
// is called dead.
func TestAForgivenPauseIsTheSameAtAnySize(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	sizes := []int{8, 64}
	if long() {
		sizes = append(sizes, 300)
	}
	for _, size := range sizes {
		var took []time.Duration
		c := prepare(t, size, setting{})
		c.do("set ForgivenPause 3s")
		c.join()
		c.run(10 * time.Second)
		for i := range seeds(15, 60) {
			c.run(5*time.Second + time.Duration(i*137)*time.Millisecond)
			victim := 1 + i%(size-1)
			c.pause(3*time.Second, victim)
			c.run(10 * time.Second)
			c.powerOff(victim)
			took = append(took, c.until(20*time.Second, "all know of the death", c.agreed))
			c.boot(victim)
			c.until(20*time.Second, "all have it back", c.agreed)
		}
		t.Logf("%d members: median %v, slowest %v", size, median(took), slowest(took))
		if n := c.falseDeaths(); n > 0 || slowest(took) > 5*time.Second {
			t.Errorf("%d members: all know after %v, and there are %d false deaths", size, slowest(took), n)
		}
	}
}
