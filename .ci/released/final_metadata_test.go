package released

import (
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/nektontest"
)

// Close waits until released members confirm the final metadata. At its end, play checks that no member was seen to fail.
func TestALastChangeDoesNotHoldUpALeaveAmongReleasedMembers(t *testing.T) {
	for _, size := range []int{8, 50_000} {
		play(t, func(c *cluster) {
			c.network.Delay(nektontest.Link{}, time.Millisecond, time.Millisecond)
			c.start(old, "old1")
			c.start(old, "old2")
			leaver := c.start(current, "new")
			c.agree()
			time.Sleep(5 * time.Second)
			if err := leaver.Set("position", strings.Repeat("9", size)); err != nil {
				c.Fatal(err)
			}
			c.remove(leaver)

			// A node with handlers then waits for requests in transit, for five times as long as its leave took and another 20 ms.
			const leave = 20 * time.Millisecond
			const linger = 5*leave + 20*time.Millisecond
			began := time.Now()
			if err := leaver.Close(); err != nil || time.Since(began) > leave+linger {
				c.Errorf("Close returns %v after %v", err, time.Since(began))
			}
			c.agree()
		})
	}
}
