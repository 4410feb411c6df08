package released

import (
	"fmt"
	"testing"
	"time"

	"github.com/nekton-go/nekton/nektontest"
)

// Nodes of both releases must get every last value. From 100 members on, a node may stop after a single round.
func TestSteadyChangesArriveDespiteLoss(t *testing.T) {
	t.Run("small", func(t *testing.T) { changeSteadily(t, 24, 12) })
	t.Run("large", func(t *testing.T) { changeSteadily(t, 102, 4) })
}

func changeSteadily(t *testing.T, members, changes int) {
	play(t, func(c *cluster) {
		c.faulty = true
		var all []node
		for i := range members {
			all = append(all, c.start([]release{current, old}[i%2], fmt.Sprint("n", i)))
		}
		c.agree()
		time.Sleep(6 * time.Second) // until no member is a newcomer
		c.network.Delay(nektontest.Link{}, time.Millisecond, 3*time.Millisecond)
		c.network.Lose(0.2)
		for change := range changes {
			for _, n := range all {
				if err := n.Set("load", fmt.Sprint(change)); err != nil {
					c.Fatal(err)
				}
				time.Sleep(250 * time.Millisecond / time.Duration(members))
			}
		}
		until(c, "all have the last values", func() string {
			for name, n := range c.nodes {
				for _, m := range n.view().Members {
					if got := m.Values["load"]; got != fmt.Sprint(changes-1) {
						return fmt.Sprintf("%s has %v of %s", name, got, m.Name)
					}
				}
			}
			return ""
		})
	})
}
