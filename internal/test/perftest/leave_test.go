package perftest

import (
	"testing"
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

// All members but the first leave together. It sees each of them as left, also one to which it has no link.
func TestTheLastMemberSeesAllOthersLeave(t *testing.T) {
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
				c := start(t, tt.size, setting{seed: seed})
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
