package perftest

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/sim"
	"github.com/nekton-go/nekton/transport/network"
	"github.com/nekton-go/nekton/types"
)

// The bounds on the overlap in a clean partition. The maximum is below that of docs/reference/guarantees.md, which allows for rare runs.
const (
	medianOverlapPeriods = 3
	maxOverlapPeriods    = 5
)

// A partitionResult says how a minority has lost quorum.
type partitionResult struct {
	lost    time.Duration // from the partition until no node of the minority has quorum
	overlap time.Duration // the longest time for which a node had quorum after most voters had declared it failed
}

// following returns count consecutive numbers below size, which begin at first and wrap around.
func following(first, count, size int) (all []int) {
	for i := range count {
		all = append(all, (first+i)%size)
	}
	return all
}

// partition cuts a minority off, and waits until it has lost quorum. The test fails if any other quorum changes, then or later.
func (c *cluster) partition(minority, voters []int, period time.Duration) (result partitionResult) {
	c.t.Helper()
	c.mustAllBeInQuorum()
	began := c.now()
	against := map[int]int{}
	droppedAt := map[int]time.Duration{}
	c.sim.Watch(func(by string, e sim.Event) {
		observer := c.number(by)
		switch {
		case e.Kind == sim.Failed && slices.Contains(voters, observer):
			failed := c.number(e.Name)
			against[failed]++
			if against[failed] == len(voters)/2+1 {
				droppedAt[failed] = c.now()
			}
		case e.Kind == sim.MajorityLost && slices.Contains(minority, observer):
			if at, isDropped := droppedAt[observer]; isDropped {
				result.overlap = max(result.overlap, c.now()-at)
			}
		case e.Kind == sim.MajorityLost, e.Kind == sim.MajorityGained:
			c.t.Errorf("%v after the partition of %v, %s reports %v", c.now()-began, minority, by, e)
		}
	})
	c.do("partition %s from others", c.names(minority))
	result.lost = c.until(60*period, "the minority has lost quorum", func() bool { return !slices.ContainsFunc(minority, c.inQuorum) })
	return result
}

// The worst sizes lie between a single node and the largest minority.
func TestAMinorityOfAnySizeLosesQuorumInTime(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	lan := sim.LAN().GossipIntervals
	wan := types.GossipIntervals{
		ProbeInterval: 5 * time.Second, ProbeTimeout: 3 * time.Second, SuspicionMult: 6, GossipInterval: 500 * time.Millisecond,
		PushPullInterval: time.Minute, QuorumTimeout: lan.QuorumTimeout,
	}
	type shape struct {
		size, voters int
		timing       string
	}
	paces := map[string]types.GossipIntervals{"LAN": lan, "WAN": wan, "gossip": original}
	shapes := []shape{{20, 3, "LAN"}}
	if long() {
		shapes = append(shapes,
			shape{3, 3, "LAN"}, shape{12, 12, "LAN"}, shape{30, 3, "WAN"}, shape{30, 30, "gossip"}, shape{64, 3, "LAN"}, shape{100, 100, "LAN"})
	}

	for _, s := range shapes {
		pace := paces[s.timing]
		largest := (s.size - 1) / 2
		for _, cutOff := range slices.Compact([]int{1, min(2, largest), min(3, largest), max(s.size/4, min(3, largest)), largest}) {
			for _, wire := range wires {
				t.Run(fmt.Sprintf("%d of %d, %d voters, %s, Memberlist %s", cutOff, s.size, s.voters, s.timing, wire), func(t *testing.T) {
					var overlaps []time.Duration
					for seed := range seeds(2, 5) {
						c := prepare(t, s.size, setting{seed: seed, pace: pace})
						c.do("set Memberlist %s", wire)
						c.do("voters n0..n%d", s.voters-1)
						c.join()
						c.until(2*time.Minute, "all know each other", c.agreed)
						c.run(10*pace.ProbeInterval + pace.ProbeInterval*time.Duration(seed*137)/100)

						// With an odd seed, the minority has the first voter.
						minority := following(s.size-cutOff+seed%2, cutOff, s.size)
						overlaps = append(overlaps, c.partition(minority, numbers(0, s.voters), pace.ProbeInterval).overlap)
						c.run(10 * pace.ProbeInterval) // for a return of quorum
					}
					t.Logf("overlap: median %v, longest %v", median(overlaps), slowest(overlaps))
					if median(overlaps) > medianOverlapPeriods*pace.ProbeInterval || slowest(overlaps) > maxOverlapPeriods*pace.ProbeInterval {
						t.Errorf("overlaps of %v, with a period of %v", overlaps, pace.ProbeInterval)
					}
				})
			}
		}
	}
}

// Another application's burst drops half of all packets for ten seconds. The network also drops what the cluster sends beyond a capacity,
// so needless probes cause further loss, and the congestion can outlast the burst.
func TestProbesOfTheVotersDoNotProlongCongestion(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	const (
		size     = 30
		capacity = 50 * size // packets per second
		burst    = 10 * time.Second
		step     = 250 * time.Millisecond
	)
	for seed := range seeds(2, 20) {
		c := prepare(t, size, setting{seed: seed, pace: sim.LAN().GossipIntervals})
		c.do("voters n0..n%d", size-1)
		c.join()
		c.run(15 * time.Second)

		var rate float64
		for elapsed := time.Duration(0); elapsed < 2*burst; elapsed += step {
			delivered := min(1, capacity/rate)
			if elapsed < burst {
				delivered /= 2
			}
			sent := c.sim.Traffic.Packets
			mend := c.sim.Break(network.Fault{Lose: 1 - delivered})
			c.run(step)
			mend()
			rate = float64(c.sim.Traffic.Packets-sent) / step.Seconds()
		}
		if rate > capacity/10 || c.falseDeaths() > 0 {
			t.Errorf("seed %d: the cluster still sends %.0f packets per second, and has had %d false failures", seed, rate, c.falseDeaths())
		}
	}
}
