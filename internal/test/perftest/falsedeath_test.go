package perftest

import (
	"testing"
	"time"
)

// A node that runs and can be reached now and then is not declared dead.
func TestNoLiveMemberIsDeclaredFailed(t *testing.T) {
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
				c := start(t, nodes, setting{seed: seed})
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

// Halves of a cluster reach each other only through one node, or through two. Refutations take that way, too, and nobody is
// declared dead. Of many nodes, a few may be, until all know the way.
func TestAMemberReachableOnlyIndirectlyStaysAlive(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ nodes, seeds, most int }{{8, seeds(8, 200), 0}, {32, seeds(1, 20), seeds(4, 40)}} {
		for _, wire := range []string{"off", "on"} {
			deaths := 0
			for seed := range tt.seeds {
				c := prepare(t, tt.nodes, setting{seed: seed})
				c.do("set Memberlist %s", wire)
				c.join()
				c.until(time.Minute, "all know each other", c.agreed)
				c.run(10*time.Second + time.Duration(seed*137)*time.Millisecond)
				half := (tt.nodes - 1) / 2
				c.split(numbers(0, half), numbers(half, tt.nodes-1-seed%2))
				c.run(3 * time.Minute)
				deaths += c.falseDeaths()
			}
			if deaths > tt.most {
				t.Errorf("memberlist's wire %s: %d nodes are declared dead %d times in %d runs of 3 minutes; the bound is %d", wire, tt.nodes,
					deaths, tt.seeds, tt.most)
			}
		}
	}
}

// A filter at one node refuses all streams that it opens, and packets get lost. That its connections are
// refused says nothing about the others.
func TestAFilterAtOneNodeKillsNobody(t *testing.T) {
	t.Parallel()
	for seed := range seeds(10, 40) {
		c := start(t, 8, setting{seed: seed, loss: .2})
		c.do("refuse n1 to others")
		c.run(20 * time.Minute)
		if n := c.falseDeaths(); n > 0 {
			t.Errorf("seed %d: %d false deaths in 20 minutes", seed, n)
		}
	}
	for seed := range seeds(20, 100) { // the filter shows only when a node hangs
		c := start(t, 16, setting{seed: seed})
		c.do("refuse n1 to others")
		c.run(20*time.Second + time.Duration(seed)*137*time.Millisecond)
		c.pause(4*time.Second, 2)
		c.run(10 * time.Second)
		if n := c.falseDeaths(); n > 0 {
			t.Errorf("seed %d: %d false deaths after one node has hung", seed, n)
		}
	}
}

// A node that was stopped, like a virtual machine, may have suspected others before. When it runs again,
// it must not declare them dead before it has read their refutations.
func TestTimeInWhichANodeWasStoppedDoesNotCount(t *testing.T) {
	t.Parallel()
	for seed := range 60 {
		c := start(t, 8, setting{seed: seed})
		c.run(20 * time.Second)
		c.pause(4*time.Second, 1)
		c.run(3800 * time.Millisecond) // several suspect it, and all hear of that
		c.pause(time.Minute, 2, 3, 4)
		c.run(2 * time.Minute)
		if n := c.falseDeaths(2, 3, 4); n > 0 {
			t.Errorf("seed %d: node 1 was declared dead %d times", seed, n)
		}
	}
}
