//go:build go1.25

package released

import (
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/nektontest"
)

// The release confirms no final metadata, and Close must not wait for that. At its end, play checks that no member was seen to fail.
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
			const linger = 30 * time.Millisecond // A node with handlers waits five round trips and 20 ms for requests in transit.
			began := time.Now()
			if err := leaver.Close(); err != nil || time.Since(began) > linger+20*time.Millisecond {
				c.Errorf("Close returns %v after %v", err, time.Since(began))
			}
			c.agree()
		})
	}
}
