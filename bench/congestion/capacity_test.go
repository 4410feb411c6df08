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

// recovers reports whether a scenario ends well in some runs in a row, after a burst of loss of some periods.
func recovers(t *testing.T, s storm.Scenario, burst, runs int) (isGood bool) {
	for range runs {
		s.Play(t, func(t *testing.T, c *storm.Cluster) {
			r := c.Burst(burst)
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
func neededCapacity(t *testing.T, s storm.Scenario, burst int) string {
	for _, s.Capacity = range []int{5, 10, 15, 20, 25, 30, 40, 50, 60, 70, 80, 100, 120, 160} {
		if recovers(t, s, burst, *runs) {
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
	lan, wan := storm.Nekton(nekton.Timing{}, nil), storm.Nekton(nekton.WAN(), nil)
	theirLAN := original(memberlist.DefaultLANConfig)
	row := func(name string, burst int, theirLibrary storm.Library, ours storm.Scenario) {
		t.Run(name, func(t *testing.T) {
			theirs := ours
			theirs.Library = theirLibrary
			fmt.Printf("| %s | %s | %s |\n", name, neededCapacity(t, theirs, burst), neededCapacity(t, ours, burst))
		})
	}
	row("30 members, three voters", 10, theirLAN, storm.Scenario{Library: lan, Members: 30, Voters: 3})
	row("30 members, all voters", 10, theirLAN, storm.Scenario{Library: lan, Members: 30})
	row("100 members, all voters", 10, theirLAN, storm.Scenario{Library: lan, Members: 100})
	row("30 members, WAN timing", 10, original(memberlist.DefaultWANConfig), storm.Scenario{Library: wan, Members: 30})
	row("30 members of package `gossip`", 10, original(gossipConfig), storm.Scenario{Library: storm.Gossip(), Members: 30})
	row("30 members of the drop-in", 10, theirLAN, storm.Scenario{Library: dropIn(), Members: 30})
	row("30 members, a queue of 0.25 s", 10, theirLAN, storm.Scenario{Library: lan, Members: 30, Voters: 3, Queue: time.Second / 4})
	row("30 members, a queue of 1 s", 10, theirLAN, storm.Scenario{Library: lan, Members: 30, Voters: 3, Queue: time.Second})
	row("30 members, all voters, a burst of 60 periods", 60, theirLAN, storm.Scenario{Library: lan, Members: 30})
	row("30 members, four changes a second each", 10, theirLAN,
		storm.Scenario{Library: lan, Members: 30, Voters: 3, ChangeInterval: time.Second / 4})
}

func TestTheDropInRecoversAtTwiceTheCapacityThatMemberlistNeeds(t *testing.T) {
	if !recovers(t, storm.Scenario{Library: dropIn(), Members: 30, Capacity: 20}, 10, 1) {
		t.Error("the congestion has outlasted its cause")
	}
}
