//go:build go1.25

package nekton_test

import (
	"slices"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/report"
)

// The ways to a dead process say nothing about the next one of its name.
func TestTriedPathsAreThoseOfOneProcess(t *testing.T) {
	virtual(t, 3, nil, func(c *cluster) {
		path := func() report.Path {
			a, err := c.nodes[0].Inspect(c.Context(), "", report.Question{Try: true})
			i := slices.IndexFunc(a.Members, func(m report.Member) bool { return m.Name == "n2" })
			if err != nil || i < 0 {
				c.Fatalf("%+v, %v", a, err)
			}
			return a.Members[i].Path
		}
		c.nodes[2].Kill()
		c.until(time.Minute, "it is gone", func() bool { return len(c.nodes[0].Members()) == 2 })
		if p := path(); !p.Bad() {
			c.Errorf("a dead process is reached: %v", p)
		}
		c.nodes = c.nodes[:2]
		c.start(func(cfg *nekton.Config) { cfg.Network = c.Host("n2") })
		c.until(time.Second, "it is back", func() bool { return c.all(3) })
		time.Sleep(time.Second) // the cached answer expires, but the paths are not tried again yet
		if p := path(); p.Bad() {
			c.Errorf("the next one is not reached: %v", p)
		}
	})
}
