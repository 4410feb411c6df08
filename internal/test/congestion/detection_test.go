package congestion

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
)

// phaseStep shifts each run against the probe schedule.
const phaseStep = 3710 * ms

// detectionTime returns the median time in which n0 drops n1, whose host is lost after a history of two minutes.
func detectionTime(t *testing.T, api string, history func(*cluster)) time.Duration {
	const size, runs = 6, 7
	var times []time.Duration
	for run := range runs {
		play(t, api, size, func(c *cluster) {
			time.Sleep(time.Duration(run) * phaseStep)
			end := time.After(2 * time.Minute)
			history(c)
			<-end
			c.Cut(nektontest.Link{To: "n1"})
			times = append(times, testkit.Until(c.t, time.Minute, 100*ms, "n0 drops n1", func() bool { return c.nodes[0].listed() < size }))
		})
	}
	slices.Sort(times)
	return times[runs/2]
}

func pausesOften(name string) func(*cluster) {
	return func(c *cluster) {
		for range 20 {
			c.Pause(name)
			time.Sleep(3 * time.Second)
			c.Pause()
			time.Sleep(3 * time.Second)
		}
	}
}

func isSlow(links string) func(*cluster) {
	return func(c *cluster) { c.slow(links, 2*time.Second) }
}

func wasSlow(links string) func(*cluster) {
	return func(c *cluster) { time.AfterFunc(time.Minute, c.slow(links, 2*time.Second)) }
}

// A node notices a recovery within a minute, or later if other members stay slow. A delay of a few hundred milliseconds is not measured
// again out of turn. So it can postpone the detection of a host failure by about a second, for up to 2n protocol periods after it has
// ended.
func TestOnlyLinksThatAreStillSlowDelayDetection(t *testing.T) {
	if !isLong() {
		t.Skip("set NEKTON_LONG=1")
	}
	for _, api := range []string{"nekton", "gossip"} {
		healthy := detectionTime(t, api, func(*cluster) {})
		t.Logf("%s, healthy: %v", api, healthy)
		for _, test := range []struct {
			name     string
			history  func(*cluster)
			maxDelay time.Duration
		}{
			{"another member pauses", pausesOften("n3"), healthy / 20},
			{"the member pauses", pausesOften("n1"), healthy / 20},
			{"the member was slow", wasSlow("n1"), healthy / 20},
			{"all were slow", wasSlow("all"), healthy / 20},
			{"another member is slow", isSlow("n3"), 12 * time.Second},
			{"the member is slow", isSlow("n1"), 12 * time.Second},
			{"all are slow", isSlow("all"), 12 * time.Second},
		} {
			t.Run(api+"/"+test.name, func(t *testing.T) {
				took := detectionTime(t, api, test.history)
				t.Log(took)
				if took > healthy+test.maxDelay {
					t.Errorf("want at most %v", healthy+test.maxDelay)
				}
			})
		}
	}
}

// The minute needs UDP. In single runs, a minority lost quorum after 62 s among 11 nodes of which one had no UDP, and after 82 s among 21
// nodes without UDP.
func TestAMinorityOnASlowNetworkLosesQuorumWithinAMinute(t *testing.T) {
	roundTrips := []time.Duration{5 * time.Second}
	if isLong() {
		roundTrips = append(roundTrips, 3*time.Second, 4*time.Second, 6*time.Second, 7*time.Second)
	}
	for _, roundTrip := range roundTrips {
		for size := 1; size <= 3; size++ {
			t.Run(fmt.Sprintf("%v/%d of 7", roundTrip, size), func(t *testing.T) {
				play(t, "gossip", 7, func(c *cluster) {
					c.slow("all", roundTrip)
					time.Sleep(time.Minute + time.Duration(size)*phaseStep)
					c.Split([]string{"n0", "n1", "n2"}[:size])
					noneIsUp := func() bool { return !slices.ContainsFunc(c.nodes[:size], func(n node) bool { return n.hasQuorum() }) }
					c.t.Log(testkit.Until(c.t, time.Minute, time.Second, "the minority loses quorum", noneIsUp))
				})
			})
		}
	}
}
