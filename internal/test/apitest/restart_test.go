package apitest

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/internal/test/worlds"
	"github.com/nekton-go/nekton/nektontest"
)

// inWorld is virtual for nodes that are spread over the sites of a world, and keep changing their metadata.
func inWorld(t *testing.T, w worlds.World, size int, change func(*nekton.Config), test func(*cluster)) {
	t.Helper()
	virtual(t, 0, nil, func(c *cluster) {
		var hosts []string
		for i := range size {
			hosts = append(hosts, fmt.Sprint("n", i))
		}
		w.Place(&c.Network, hosts...)
		for range size {
			worlds.KeepChanging(c, c.start(change))
		}
		testkit.Until(c, 30*time.Second, 50*time.Millisecond, "all know each other", func() bool { return c.all(size) })
		test(c)
	})
}

// The only seed is back before its crash is detected, and acks the pings for its predecessor.
func TestALoneSeedThatRestartsUnnoticedRejoins(t *testing.T) {
	testkit.SkipIfShort(t)
	const size = 4
	for name, test := range map[string]struct {
		hasFIN, blocksUDP bool
		timing            nekton.Timing
		down, within      time.Duration
	}{
		"a crash":       {hasFIN: true, down: 20 * time.Millisecond, within: 5 * time.Second},
		"a reboot":      {down: 200 * time.Millisecond, within: 5 * time.Second},
		"only TCP":      {blocksUDP: true, down: 200 * time.Millisecond, within: 10 * time.Second},
		"a WAN, reboot": {timing: nekton.WAN(), down: 2 * time.Second, within: 15 * time.Second},
	} {
		for _, w := range worlds.All() {
			t.Run(name+", "+w.Name, func(t *testing.T) {
				configure := func(config *nekton.Config) { config.Timing = test.timing }
				inWorld(t, w, size, configure, func(c *cluster) {
					time.Sleep(5*time.Second + rand.N(time.Second))
					if !test.hasFIN {
						c.Silence(nektontest.Link{To: "n0"})
					}
					if test.blocksUDP {
						c.Cut(nektontest.Link{To: "n0", Only: nektontest.UDP})
					}
					c.nodes[0].Kill()
					time.Sleep(test.down)
					worlds.KeepChanging(c, c.start(func(config *nekton.Config) {
						configure(config)
						config.Name = "n0"
						config.Network = c.Host("n0")
					}))

					c.nodes = c.nodes[1:]
					seed, _ := c.nodes[size-1].Member("n0")
					took := testkit.Until(c, test.within, 50*time.Millisecond, "all list the new process", func() bool {
						for _, n := range c.nodes {
							if m, _ := n.Member("n0"); m.Instance != seed.Instance {
								return false
							}
						}
						return c.all(size)
					})
					c.Log("whole after ", took)
				})
			})
		}
	}
}
