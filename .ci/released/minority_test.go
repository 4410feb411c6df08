package released

import (
	"fmt"
	"slices"
	"testing"
	"time"

	today "github.com/nekton-go/nekton"
)

func TestASmallMinorityLosesQuorumInTimeAmongReleasedNodes(t *testing.T) {
	var overlaps []time.Duration
	for range 5 {
		overlaps = append(overlaps, cutOffAmongReleasedNodes(t))
	}
	slices.Sort(overlaps)
	if median, longest := overlaps[2], overlaps[4]; median > 3*time.Second || longest > 5*time.Second {
		t.Errorf("the times with quorum after two voters have declared a node failed are %v", overlaps)
	}
}

// cutOffAmongReleasedNodes returns the longer overlap of two members that are cut off. Only those two run today's code.
func cutOffAmongReleasedNodes(t *testing.T) (overlap time.Duration) {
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
		const step = 100 * time.Millisecond
		overlaps := map[string]time.Duration{}
		hasLost := map[string]bool{}
		for range 200 {
			time.Sleep(step)
			for _, name := range minority {
				switch {
				case !c.nodes[name].InMajority():
					hasLost[name] = true
				case hasLost[name]:
					c.Fatalf("%s has regained quorum", name)
				case !c.nodes["n0"].lists(name) && !c.nodes["n1"].lists(name):
					overlaps[name] += step
				}
			}
		}
		overlap = max(overlaps["a"], overlaps["b"])
	})
	return overlap
}

func (m *member) lists(name string) bool {
	for _, listed := range m.view().Members {
		if listed.Name == name {
			return true
		}
	}
	return false
}
