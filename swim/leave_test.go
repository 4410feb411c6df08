package swim_test

import (
	"runtime"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/sim"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/types"
)

func TestALeaveDoesNotCopyTheList(t *testing.T) {
	allocated := func(members int) uint64 {
		core := coreAmong(members)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		core.Leave(0)
		runtime.ReadMemStats(&after)
		return after.TotalAlloc - before.TotalAlloc
	}
	const more = 4000
	if small, large := allocated(100), allocated(100+more); large > small+4*more { // a copy takes at least a pointer for each
		t.Errorf("a leave allocates %d bytes, and %d with %d more members", small, large, more)
	}
}

func TestAnUnansweredLeaveTriesEveryMember(t *testing.T) {
	for _, members := range []int{0, 1, 5, 64, 65, 200} {
		core := coreAmong(members)
		core.Leave(0)
		var r swim.Ready
		pinged := map[string]bool{}
		for now, done := time.Duration(0), false; !done && now < time.Minute; now = r.Next {
			core.Tick(now, now)
			core.Ready(now, false, &r)
			for _, p := range r.Packets {
				pinged[p.To.Name] = true
			}
			var missed int
			if _, missed, done = core.Departed(); missed != members {
				t.Fatalf("after %v, %d of %d members have missed the leave", now, missed, members)
			}
		}
		if _, _, done := core.Departed(); !done || len(pinged) != members {
			t.Errorf("%d of %d members were pinged, and done is %v", len(pinged), members, done)
		}
	}
}

func TestAGracefulRestartCausesNoSuspicion(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	for _, nodes := range []int{2, 5, 16} {
		c := settled(t, nodes, nodes)
		c.sim.Watch(func(by string, e sim.Event) {
			if e.Kind == sim.Suspected {
				t.Errorf("%d members: at %v, %s holds %v", nodes, c.now(), by, e)
			}
		})
		for i := range seeds(8, 200) {
			node := 1 + i%(nodes-1)
			c.leave(node, time.Second)
			c.until(time.Second, "it has left", func() bool { return c.running() < nodes })
			c.run(time.Duration(i*37%500) * time.Millisecond)
			c.boot(node)
			c.run(4*time.Second + 137*time.Millisecond)
		}
	}
}

// All members but the first leave together. It sees each of them as left, also one to which it has no link.
func TestTheLastMemberSeesAllOthersLeave(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	for _, tt := range []struct {
		name        string
		size, seeds int
		gap         time.Duration // between two leaves
		fault       func(*cluster)
	}{
		{"at once", 40, 2, 0, func(*cluster) {}},
		{"within 10 ms", 40, 2, time.Millisecond / 4, func(*cluster) {}},
		{"more than are pinged at a time", 100, 1, time.Millisecond, func(*cluster) {}},
		{"packet loss", 20, 5, time.Millisecond, func(c *cluster) { c.lose(0.1) }},
		{"no UDP at the member that stays", 20, 2, 5 * time.Millisecond, func(c *cluster) { c.do("block packets to n0") }},
		{"only one link", 20, 5, 0, func(c *cluster) { c.split([]int{0}, numbers(2, 20)) }},
		{"only a link to the last", 20, 5, 5 * time.Millisecond, func(c *cluster) { c.split([]int{0}, numbers(1, 19)) }},
	} {
		t.Run(tt.name, func(t *testing.T) {
			for seed := range seeds(tt.seeds, 20*tt.seeds) {
				c := startCluster(t, tt.size, setting{seed: seed})
				c.run(3 * time.Second)
				tt.fault(c)
				for i := 1; i < tt.size; i++ {
					c.leave(i, time.Second)
					c.run(tt.gap)
				}
				c.run(time.Second)
				for _, name := range c.nodes[1:] {
					if m, _ := c.sim.Node(c.nodes[0]).Member(name); m.State != member.Left {
						t.Errorf("seed %d: %s is %v", seed, name, m.State)
					}
				}
			}
		})
	}
}

// When all nodes stop at the same time, nobody waits for others that are gone.
func TestAllStopTogether(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	for seed := range seeds(10, 60) {
		c := startCluster(t, 8, setting{seed: seed})
		for i := range 8 {
			c.leave(i, 5*time.Second)
			c.run(time.Duration(seed) * time.Millisecond)
		}
		c.until(time.Second, "all have stopped", func() bool { return c.running() == 0 })
	}
}

// A node that leaves right after it has come is gone for all, also for those that had not heard of it yet.
func TestWhoComesAndGoesIsGone(t *testing.T) {
	testkit.SkipIfShort(t)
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
	testkit.SkipIfShort(t)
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
