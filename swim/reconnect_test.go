package swim_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// Halves that were apart for a minute find each other by themselves.
func TestAPartitionInHalvesHeals(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	var took []time.Duration
	for seed := range seeds(3, 60) {
		c := startCluster(t, 64, setting{seed: seed})
		c.split(numbers(0, 32), numbers(32, 64))
		c.run(time.Minute)
		c.heal()
		took = append(took, c.until(20*time.Second, "all know each other", c.agreed))
	}
	if t.Logf("median %v, slowest %v of %d", median(took), slowest(took), len(took)); median(took) > 10*time.Second {
		t.Errorf("healing takes %v", median(took))
	}
}

// Many processes have crashed since the cluster began, each at an address of its own, and its seed is gone as well.
// Then the network is cut, and some more crash. The sides have to find each other among all the dead, although a cluster
// at rest hardly asks there.
func TestAPartitionHealsAmongManyFailedMembers(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	const wave = 50
	for _, wire := range wires {
		for _, size := range []struct{ nodes, side, waves int }{{2, 1, 2}, {3, 1, 2}, {8, 3, 2}, {64, 20, 1}} {
			if size.nodes == 64 && wire == "on" && !long() {
				continue
			}
			t.Run(fmt.Sprintf("%d from %d nodes, %d dead, Memberlist %s", size.side, size.nodes-size.side, wave*size.waves, wire),
				func(t *testing.T) {
					var took []time.Duration
					for seed := range seeds(1, 30) {
						c := prepare(t, size.nodes, setting{seed: seed})
						c.do("set Memberlist %s", wire)
						c.do("start seed")
						c.do("start %s through seed", c.names(numbers(0, size.nodes)))
						for i := range size.waves {
							c.do("start x%d..x%d through n0", i*wave, (i+1)*wave-1)
							c.do("expect agreed within 1m")
							for j := range wave {
								c.do("poweroff x%d", i*wave+j)
								c.run(11 * time.Second)
							}
						}
						c.do("poweroff seed")
						c.do("expect agreed within 1m")

						before := c.sim.Traffic.Streams
						c.run(10 * time.Minute)
						if dials := c.sim.Traffic.Streams - before; dials > 350 && wire == "off" { // on the other one, tables are always compared
							t.Errorf("seed %d: %d streams were opened to the dead in 10 minutes", seed, dials)
						}
						c.split(numbers(0, size.side), numbers(size.side, size.nodes))
						c.run(30 * time.Second)
						c.heal()
						took = append(took, c.until(time.Minute, "all know each other", c.agreed))
					}
					within(t, "healed", took, 7*time.Second)
				})
		}
	}
}

// Nodes that start before their seed find it within a second of its start, however long they had
// to wait.
func TestASeedThatStartsLateIsFoundWithinASecond(t *testing.T) {
	testkit.SkipIfShort(t)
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

// Most members die at once. Then the seed dies, and comes back. The survivors have to find it soon among
// all the dead, because newcomers join through it.
func TestSurvivorsOfAMassCrashFindTheSeed(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	for seed := range seeds(2, 20) {
		c := startCluster(t, 60, setting{seed: seed})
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

// Two members restart and cannot reach their seed. A third, whose member list keeps differing from that of the first one it finds, takes
// back the second as well.
func TestEveryRestartedMemberIsTakenBack(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	for seed := range seeds(8, 200) {
		c := on(t, "off", 7, seed)
		c.do("block entry from n4..n6 to n0..n3")
		c.do("restart n0..n3,n5,n6")
		c.until(15*time.Second, "both list it", func() bool { return c.alive(5, 4) && c.alive(6, 4) })
	}
}
