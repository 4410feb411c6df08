// Package congestion finds the network capacity that a cluster needs to recover from a burst of loss, for nekton's three APIs and for
// hashicorp/memberlist. The model is that of internal/test/storm. This prints the table of docs/reference/benchmarks.md:
//
//	go -C bench test -v -timeout 1h ./congestion -table
package congestion

import (
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/storm"
	"github.com/nekton-go/nekton/types"
)

var (
	table = flag.Bool("table", false, "find the capacities, which takes some minutes")
	runs  = flag.Int("runs", 5, "how many runs have to recover at a capacity")
)

// recovers reports whether a scenario ends well in some runs in a row.
func recovers(t *testing.T, s storm.Scenario, runs int) (isGood bool) {
	for range runs {
		s.Play(t, func(t *testing.T, c *storm.Cluster) {
			r := c.Burst(10)
			t.Logf("capacity %d: %+v", s.Capacity, r)
			isGood = r.IsGood(s.Members)
		})
		if !isGood {
			return false
		}
	}
	return true
}

// neededCapacity returns the lowest of some steps at which a scenario recovers.
func neededCapacity(t *testing.T, s storm.Scenario) string {
	for _, s.Capacity = range []int{5, 10, 15, 20, 25, 30, 40, 50, 60, 80, 100, 120, 160} {
		if recovers(t, s, *runs) {
			return fmt.Sprint(s.Capacity)
		}
	}
	return fmt.Sprint("over ", s.Capacity)
}

// gossipConfig has the intervals with which libopenstorage/gossip runs memberlist.
func gossipConfig() *memberlist.Config {
	c := memberlist.DefaultLANConfig()
	c.ProbeInterval, c.ProbeTimeout = types.DEFAULT_PROBE_INTERVAL, types.DEFAULT_PROBE_TIMEOUT
	c.GossipInterval, c.PushPullInterval = types.DEFAULT_GOSSIP_INTERVAL, types.DEFAULT_PUSH_PULL_INTERVAL
	c.SuspicionMult = types.DEFAULT_SUSPICION_MULTIPLIER
	return c
}

func TestCapacityToRecover(t *testing.T) {
	if !*table {
		t.Skip("it needs -table")
	}
	lan, theirLAN := storm.Nekton(nekton.Timing{}, nil), original(memberlist.DefaultLANConfig)
	for _, row := range []struct {
		name   string
		theirs storm.Library
		ours   storm.Scenario
	}{
		{"30 members, three voters", theirLAN, storm.Scenario{Library: lan, Members: 30, Voters: 3}},
		{"30 members, all voters", theirLAN, storm.Scenario{Library: lan, Members: 30}},
		{"100 members, all voters", theirLAN, storm.Scenario{Library: lan, Members: 100}},
		{"30 members, WAN timing", original(memberlist.DefaultWANConfig), storm.Scenario{Library: storm.Nekton(nekton.WAN(), nil), Members: 30}},
		{"30 members of package `gossip`", original(gossipConfig), storm.Scenario{Library: storm.Gossip(), Members: 30}},
		{"30 members of the drop-in", theirLAN, storm.Scenario{Library: dropIn(), Members: 30}},
		{"30 members, a queue of 0.25 s", theirLAN, storm.Scenario{Library: lan, Members: 30, Voters: 3, Queue: time.Second / 4}},
		{"30 members, a queue of 1 s", theirLAN, storm.Scenario{Library: lan, Members: 30, Voters: 3, Queue: time.Second}},
	} {
		t.Run(row.name, func(t *testing.T) {
			theirs := row.ours
			theirs.Library = row.theirs
			fmt.Printf("| %s | %s | %s |\n", row.name, neededCapacity(t, theirs), neededCapacity(t, row.ours))
		})
	}
}

func TestTheDropInRecoversAtTwiceTheCapacityThatMemberlistNeeds(t *testing.T) {
	if !recovers(t, storm.Scenario{Library: dropIn(), Members: 30, Capacity: 20}, 1) {
		t.Error("the congestion has outlasted its cause")
	}
}
