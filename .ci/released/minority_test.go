//go:build go1.25

package released

import (
	"fmt"
	"testing"
	"time"

	today "github.com/nekton-go/nekton"
)

// Only the two members that are cut off run today's code.
func TestASmallMinorityLosesQuorumInTimeAmongReleasedNodes(t *testing.T) {
	play(t, func(c *cluster) {
		c.faulty = true
		voters, minority := []string{"n0", "n1", "n2"}, []string{"a", "b"}
		var majority []string
		for i := range 22 {
			majority = append(majority, fmt.Sprint("n", i))
			c.startWith(old, today.Config{Name: majority[i], Voters: voters})
		}
		a := c.today(today.Config{Name: "a", Voters: voters})
		b := c.today(today.Config{Name: "b", Voters: voters})
		time.Sleep(20 * time.Second)
		if !a.InMajority() || !b.InMajority() {
			c.Fatal("the two have no quorum before the partition")
		}

		c.network.Split(minority, majority)
		time.Sleep(10 * time.Second) // That is the suspicion timeout of 5.5 s, and less than five periods.
		for range 100 {
			if a.InMajority() || b.InMajority() {
				c.Fatal("the minority has quorum")
			}
			time.Sleep(100 * time.Millisecond)
		}
	})
}
