package apitest

import (
	"fmt"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
)

// The only seed has been retired, so the two sides can meet only through their reconnects. Those pause at an address that refuses them,
// in case it belongs to a neighboring cluster.
func TestAnUndoneKeyMistakeHealsWithinSeconds(t *testing.T) {
	testkit.SkipIfShort(t)
	old, next := []byte("old key 16 bytes"), []byte("new key 16 bytes")
	const few, most = 4, 1 // the first of the nodes on each side
	setKeys := func(first, last int, keys ...[]byte) func(*cluster) {
		return func(c *cluster) {
			for _, n := range c.nodes[first : last+1] {
				if err := n.SetKeys(keys...); err != nil {
					c.Fatal(err)
				}
			}
		}
	}
	restart := func(first, last int, keys ...[]byte) func(*cluster) {
		return func(c *cluster) {
			for i := first; i <= last; i++ {
				c.nodes[i].Kill()
				time.Sleep(time.Second)
				c.nodes[i] = c.start(func(config *nekton.Config) {
					config.Name = fmt.Sprint("n", i)
					config.Network, config.Keys = c.Host(config.Name), keys
				})
				c.nodes = c.nodes[:6]
			}
		}
	}
	for name, test := range map[string]struct{ mistake, undo func(*cluster) }{
		"the few go back":            {setKeys(few, 5, next), setKeys(few, 5, old)},
		"the others follow":          {setKeys(few, 5, next), setKeys(most, 3, next)},
		"the few restart":            {setKeys(few, 5, next), restart(few, 5, old)},
		"the others restart":         {setKeys(few, 5, next), restart(most, 3, next)},
		"a node without keys":        {setKeys(5, 5), restart(5, 5, old)},
		"the others follow restarts": {restart(few, 5, next), setKeys(most, 3, next)},
	} {
		t.Run(name, func(t *testing.T) {
			virtual(t, 6, func(config *nekton.Config) { config.Keys = [][]byte{old} }, func(c *cluster) {
				c.Delay(nektontest.Link{}, time.Millisecond, 20*time.Millisecond)
				if err := c.nodes[0].Close(); err != nil {
					c.Fatal(err)
				}
				test.mistake(c)
				time.Sleep(5 * time.Minute)
				test.undo(c)
				testkit.Until(c, 30*time.Second, time.Second, "the cluster is whole", func() bool {
					return len(c.nodes[most].Members()) == 5 && len(c.nodes[5].Members()) == 5
				})
			})
		})
	}
}
