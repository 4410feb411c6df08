package perftest

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/nekton-go/nekton/sim"
)

// wires are the values of the setting Memberlist.
var wires = []string{"off", "on"}

// on starts n voters on one of the wires, and returns when all know each other.
func on(t *testing.T, wire string, n, seed int) *cluster {
	t.Helper()
	c := prepare(t, n, setting{seed: seed, voters: true})
	c.do("set Memberlist %s", wire)
	c.join()
	c.until(time.Minute, "all know each other", c.agreed)
	c.run(20*time.Second + time.Duration(seed*137)*time.Millisecond)
	c.mustAllBeInQuorum()
	return c
}

// A firewall lets nobody in, so that nobody can reach what is behind it. Who is there can open streams, on which all
// others answer. Still it has to leave quorum, and the others stay there if they are a majority.
func TestAnUnreachableNodeLosesQuorum(t *testing.T) {
	t.Parallel()
	for _, wire := range wires {
		for _, size := range []struct {
			nodes, inside int
			bound         time.Duration
		}{{2, 1, 8 * time.Second}, {3, 1, 8 * time.Second}, {8, 1, 8 * time.Second}, {64, 1, 8 * time.Second}, {8, 3, 10 * time.Second}} {
			t.Run(fmt.Sprintf("%d of %d nodes, Memberlist %s", size.inside, size.nodes, wire), func(t *testing.T) {
				var left, back []time.Duration
				for seed := range seeds(3, 60) {
					c := on(t, wire, size.nodes, seed)
					inside, outside := numbers(1, 1+size.inside), append(numbers(0, 1), numbers(1+size.inside, size.nodes)...)
					count := func(who []int) (in int) {
						for _, i := range who {
							if c.inQuorum(i) {
								in++
							}
						}
						return in
					}
					c.do("block entry from %s to %s", c.names(outside), c.names(inside))
					left = append(left, c.until(time.Minute, "they have left quorum", func() bool { return count(inside) == 0 }))
					for range 20 {
						c.run(time.Second)
						if in := count(outside); size.nodes > 2 && in < len(outside) || count(inside) > 0 {
							t.Fatalf("seed %d: %d are in quorum outside, and %d inside", seed, in, count(inside))
						}
					}
					c.heal()
					back = append(back, c.until(time.Minute, "all are in quorum again", func() bool { return count(inside)+count(outside) == size.nodes }))
				}
				within(t, "out of quorum", left, size.bound)
				within(t, "back in quorum", back, time.Second)
			})
		}
	}
}

// The only voter is a majority by itself, and goes on if it reaches nobody. Who still gets answers from it must not go on, too.
func TestWhomTheOnlyVoterDoesNotReachLeavesQuorum(t *testing.T) {
	t.Parallel()
	for _, wire := range wires {
		t.Run("Memberlist "+wire, func(t *testing.T) {
			var left, back []time.Duration
			for seed := range seeds(3, 60) {
				c := prepare(t, 3, setting{seed: seed})
				c.do("set Memberlist %s", wire)
				c.do("voters n2")
				c.join()
				c.until(time.Minute, "all know each other", c.agreed)
				c.run(time.Duration(seed*137) * time.Millisecond)
				c.mustAllBeInQuorum()
				c.do("block entry from n2 to n0,n1")
				left = append(left, c.until(time.Minute, "they have left quorum", func() bool { return !c.inQuorum(0) && !c.inQuorum(1) }))
				if !c.inQuorum(2) {
					t.Errorf("seed %d: the only voter is not in quorum", seed)
				}
				c.heal()
				back = append(back, c.until(time.Minute, "all are in quorum again", func() bool { return c.inQuorum(0) && c.inQuorum(1) }))
			}
			within(t, "out of quorum", left, 10*time.Second)
			within(t, "back in quorum", back, time.Second)
		})
	}
}

// Where clocks differ, members are pinged at random, and now and then nobody pings one for ten periods. It can be reached
// all the same, and stays in quorum.
func TestWhoIsReachedStaysInQuorum(t *testing.T) {
	t.Parallel()
	for _, wire := range wires {
		for _, fault := range []struct {
			nodes int
			line  string
		}{{64, "lose 0%%"}, {3, "lose 20%%"}, {8, "lose 20%%"}, {8, "block packets"}, {8, "block streams"}, {3, "pause n1 for 3s every 17s"}} {
			t.Run(fmt.Sprintf("%d nodes, %s, Memberlist %s", fault.nodes, fault.line, wire), func(t *testing.T) {
				for seed := range seeds(1, 10) {
					c := on(t, wire, fault.nodes, seed)
					c.do(fault.line)
					c.sim.Watch(func(by string, e sim.Event) {
						if e.Kind == sim.NewStatus {
							t.Errorf("seed %d: after %v %s is %s", seed, c.now(), by, e.Name)
						}
					})
					rng := rand.New(rand.NewPCG(uint64(seed), 0))
					for range 20 {
						for _, name := range c.nodes {
							c.do("clock %s ahead %dms", name, rng.IntN(100_000))
						}
						c.run(30 * time.Second)
					}
				}
			})
		}
	}
}
