//go:build go1.25

package released

import (
	"fmt"
	"testing"
	"time"

	"github.com/nekton-go/nekton/nektontest"
)

func TestAMixedClusterLivesThroughASlowNetwork(t *testing.T) {
	bothWays(t, func(c *cluster, first, second release) {
		c.faulty = true
		for i := range 6 {
			c.start([]release{first, second}[i%2], fmt.Sprint("n", i))
		}
		c.agree()
		heal := c.network.Delay(nektontest.Link{}, 900*time.Millisecond, time.Second)
		time.Sleep(time.Minute)
		c.agree()
		c.crash(c.nodes["n2"])
		c.agree()
		heal()
		c.agree()
	})
}
