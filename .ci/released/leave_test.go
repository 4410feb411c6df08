package released

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/nekton-go/nekton/nektontest"
)

// One member of each release stays, and all others leave within 10 ms. Two of those run the release, and depend on today's members to
// pass their leaves on. At its end, play checks that no member was seen to fail.
func TestMembersOfBothReleasesSeeAScaleDownAsLeaves(t *testing.T) {
	play(t, func(c *cluster) {
		c.network.Delay(nektontest.Link{}, time.Millisecond, 2*time.Millisecond)
		c.start(old, "old")
		c.start(current, "new")
		var leave []node
		for i := range 20 {
			leave = append(leave, c.start(current, fmt.Sprint("n", i)))
		}
		leave = append(leave, c.start(old, "old1"), c.start(old, "old2"))
		c.agree()
		time.Sleep(5 * time.Second) // until the idle connections are open
		c.network.Cut(nektontest.Link{From: "old", To: "n7"})
		var group sync.WaitGroup
		for i, n := range leave {
			c.remove(n)
			group.Go(func() {
				time.Sleep(time.Duration(i*7%20) * time.Millisecond / 2)
				if err := n.Close(); err != nil {
					c.Errorf("%s: %v", n.Name(), err)
				}
			})
		}
		group.Wait()
		time.Sleep(20 * time.Second)
		c.agree()
	})
}
