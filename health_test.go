//go:build go1.25

package nekton_test

import (
	"testing"
	"time"
)

func TestACrashDoesNotRaiseTheHealthScoreOfOthers(t *testing.T) {
	for _, tt := range []struct{ size, crash int }{{2, 1}, {3, 2}, {8, 1}, {8, 3}} {
		virtual(t, tt.size, nil, func(c *cluster) {
			time.Sleep(5 * time.Second)
			for _, n := range c.nodes[:tt.crash] {
				n.Kill()
			}
			c.nodes = c.nodes[tt.crash:]
			c.until(10*time.Second, "all know of the crash", func() bool {
				for _, n := range c.nodes {
					if score := n.Stats().HealthScore; score > 0 {
						c.Fatalf("%d of %d crash: %s has the health score %d", tt.crash, tt.size, n.Name(), score)
					}
				}
				return c.all(len(c.nodes))
			})
		})
	}
}
