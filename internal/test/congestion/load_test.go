package congestion

import (
	"fmt"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
)

func TestLateAcksAddNoLoad(t *testing.T) {
	for _, api := range []string{"nekton", "WAN", "gossip"} {
		for _, links := range []string{"all", "halves", "n3"} {
			checkLoad(t, api, 12, links, 3*time.Second)
			if !isLong() {
				continue
			}
			checkLoad(t, api, 48, links, 3*time.Second)
			for _, roundTrip := range []time.Duration{105 * ms, 210 * ms, 350 * ms, 525 * ms, 800 * ms, 2000 * ms} {
				checkLoad(t, api, 12, links, roundTrip)
			}
		}
	}
}

func checkLoad(t *testing.T, api string, size int, links string, roundTrip time.Duration) {
	t.Run(fmt.Sprintf("%s/%d/%s/%v", api, size, links, roundTrip), func(t *testing.T) {
		play(t, api, size, func(c *cluster) {
			healthy, _ := c.measure()
			c.slow(links, roundTrip)
			time.Sleep(time.Minute + time.Duration(size)*c.period)
			bytes, dials := c.measure()
			c.t.Logf("%.1f times the healthy bytes, and %.2f connections per node and second", bytes/healthy, dials)
			if bytes > 2*healthy || dials > 0.1 {
				c.t.Error("want at most twice the bytes, and 0.1 connections")
			}
			if c.log.Count("responds to probes but") > 0 {
				c.t.Errorf("a node blames TCP:\n%s", &c.log)
			}
			for i, n := range c.nodes {
				if listed := n.listed(); listed != size {
					c.t.Errorf("%s lists %d of %d members", name(i), listed, size)
				}
			}
		})
	})
}

func TestBlockedUDPIsLoggedAlsoAfterCongestion(t *testing.T) {
	limits := map[time.Duration]time.Duration{0: time.Minute, 2 * time.Second: time.Minute, 6 * time.Second: 2 * time.Minute}
	for _, api := range []string{"nekton", "gossip"} {
		for roundTrip, limit := range limits {
			t.Run(fmt.Sprint(api, "/", roundTrip), func(t *testing.T) {
				play(t, api, 4, func(c *cluster) {
					heal := c.slow("all", roundTrip)
					time.Sleep(3 * time.Minute)
					heal()
					c.log.Take()
					c.Cut(nektontest.Link{Only: nektontest.UDP})
					allHaveWarned := func() bool { return c.log.Count("over TCP but not UDP") >= len(c.nodes) }
					c.t.Log(testkit.Until(c.t, limit, time.Second, "all nodes log blocked UDP", allHaveWarned))
				})
			})
		}
	}
}
