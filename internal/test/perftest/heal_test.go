package perftest

import (
	"fmt"
	"testing"
	"time"
)

// Many processes have crashed since the cluster began, each at an address of its own, and its seed is gone as well.
// Then the network is cut, and some more crash. The sides have to find each other among all the dead, although a cluster
// at rest hardly asks there.
func TestAPartitionHealsAmongManyFailedMembers(t *testing.T) {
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

// On nekton's wire protocol, a healed partition raises at most three false suspicions per node.
// After a partition, each side lists the other as dead. Reading that list makes no node suspect the members of its own side.
func TestAHealedPartitionRaisesFewSuspicions(t *testing.T) {
	t.Parallel()
	nodes := seeds(45, 150)
	for seed := range seeds(1, 5) {
		c := start(t, nodes, setting{seed: seed})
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
