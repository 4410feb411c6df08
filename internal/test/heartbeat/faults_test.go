package heartbeat_test

import (
	"slices"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/types"
)

// separateSites puts the sites e and w 10 ms apart, and the witness x 40 ms from both, one way.
func separateSites(c *cluster) {
	for _, link := range c.links("e", "w") {
		c.Delay(link, 10*time.Millisecond, 11*time.Millisecond)
	}
	for _, link := range append(c.links("e", "x"), c.links("w", "x")...) {
		c.Delay(link, 40*time.Millisecond, 44*time.Millisecond)
	}
}

func cutSites(c *cluster) {
	for _, link := range c.links("e", "w") {
		c.Cut(link)
	}
}

func freezeCollector(c *cluster) { c.Pause(c.names[0]) }

func deactivateCollector(c *cluster) {
	active := c.activeSites()
	active[c.site(0)] = types.CLUSTER_DOMAIN_STATE_INACTIVE
	for _, n := range c.nodes {
		c.check(n.gossiper.UpdateClusterDomainsActiveMap(active))
	}
}

func blockTCP(c *cluster) { c.Firewall(nektontest.Link{Only: nektontest.TCP}) }

// tunnel drops the datagrams that exceed the minimum MTU of IPv6.
func tunnel(c *cluster) { c.LimitMTU(nektontest.Link{Only: nektontest.UDP}, 1232) }

// A bound limits a percentile of the delays under a load, in three runs together, or 30 with NEKTON_LONG.
type bound struct {
	load
	percentile int
	delay      time.Duration
}

func (b bound) check(t *testing.T) {
	testkit.SkipIfShort(t)
	runs := 3
	if isLong() {
		runs = 30
	}
	var all result
	for range runs {
		all.delays = append(all.delays, b.measure(t).delays...)
	}
	slices.Sort(all.delays)
	got := all.delay(b.percentile)
	t.Logf("p%d is %v", b.percentile, got)
	if got > b.delay {
		t.Errorf("want at most %v", b.delay)
	}
}

func TestAValueThatFitsAPacketNeedsNoTCP(t *testing.T) {
	loss := func(c *cluster) {
		blockTCP(c)
		c.Lose(0.1)
	}
	outage := func(c *cluster) { // one node misses a version of each value
		blockTCP(c)
		time.AfterFunc(2500*time.Millisecond, c.Cut(nektontest.Link{To: c.names[2]}))
	}
	for name, l := range map[string]load{
		"nekton":          {api: "nekton", nodes: 5},
		"gossip":          {api: "gossip", nodes: 5},
		"gossip, batches": {api: "gossip", nodes: 6, period: time.Second},
	} {
		l.size = 1000
		l.fault = blockTCP
		t.Run(name, bound{l, 100, time.Second}.check)
		l.fault = loss
		t.Run(name+", loss", bound{l, 98, time.Second}.check)
		l.fault = outage
		t.Run(name+", outage", bound{l, 100, 8 * time.Second}.check)
	}
}

func TestAMemberThatAcceptsNoTCPPublishesUpTo32KiB(t *testing.T) {
	firewall := func(c *cluster) { c.Firewall(nektontest.Link{To: c.names[2], OneWay: true, Only: nektontest.TCP}) }
	for size, want := range map[int]bool{32_000: true, 33_000: false} {
		r := load{api: "nekton", nodes: 3, size: size, changed: size, period: 20 * time.Second, fault: firewall}.measure(t)
		if arrives := r.delay(100) < time.Minute; arrives != want {
			t.Errorf("%d bytes: %v", size, r)
		}
	}
}

func TestADifferenceOfAnyLengthPassesATunnel(t *testing.T) {
	testkit.SkipIfShort(t)
	for changed := 950; changed <= 1350; changed += 100 {
		r := load{api: "gossip", nodes: 4, size: 17_000, changed: changed, period: 20 * time.Second, fault: tunnel}.measure(t)
		if r.delay(100) > 1500*time.Millisecond {
			t.Errorf("%d changed bytes: %v", changed, r)
		}
	}
}

// The first letter is the site of the collector. Gossip alone takes up to half a second, or several seconds around a broken link.
func TestASmallClusterOutlastsFaultsOfItsCollector(t *testing.T) {
	for _, sites := range []string{"ewxewew", "xewewew"} {
		l := load{api: "gossip", nodes: len(sites), sites: sites, size: 1000, period: time.Second, window: 10 * time.Second}
		l.network = separateSites
		l.fault = deactivateCollector
		t.Run(sites+", deactivated", bound{l, 100, time.Second}.check)
		l.fault = cutSites
		t.Run(sites+", broken link", bound{l, 90, 2 * time.Second}.check)
		l.fault = freezeCollector
		l.isCutOff = true
		t.Run(sites+", frozen", bound{l, 100, 1500 * time.Millisecond}.check)
	}
}

func TestAChangeInAQuietClusterIsSentAtOnce(t *testing.T) {
	bound{load{api: "gossip", nodes: 8, size: 1216, period: 20 * time.Second}, 50, 5 * time.Millisecond}.check(t)
}

// In package gossip, rounds take at most 30 packets of 1,400 bytes a second. The round trips lie on each side of the limit for batches.
func TestBatchesFitTheUplinkOfGossip(t *testing.T) {
	testkit.SkipIfShort(t)
	const maxBytes = 1.5 * 30 * (1400 + udpHeaders) // probes carry values too, and repairs come on top
	for _, oneWay := range []time.Duration{35 * time.Millisecond, 45 * time.Millisecond, 280 * time.Millisecond} {
		for _, l := range []load{{size: 1000, changed: 1000, period: time.Second / 3}, {size: 2000, period: time.Second / 10}} {
			l.api, l.nodes, l.window = "gossip", 8, 6*time.Second
			l.network = func(c *cluster) { c.Delay(nektontest.Link{}, oneWay, oneWay) }
			l.fault = func(c *cluster) { c.Lose(0.02) }
			if r := l.measure(t); r.udpBytes > maxBytes {
				t.Errorf("%d bytes every %v, %v apart: %v", l.size, l.period, oneWay, r)
			}
		}
	}
}

// Gossip takes 2.5 to 2.8 kB/s of UDP here, and has a p99 of 0.6 s.
func TestMostlyEmptyBatchesFitTheUplinkOfGossip(t *testing.T) {
	l := load{api: "gossip", nodes: 9, size: 2000}
	l.network = func(c *cluster) { c.Delay(nektontest.Link{}, 30*time.Millisecond, 33*time.Millisecond) }
	l.fault = func(c *cluster) {
		c.Lose(0.02)
		c.limitUplinks(3500)
	}
	t.Run("distant", bound{l, 99, 1600 * time.Millisecond}.check)
	l.fault = nil
	if r := l.measure(t); r.udpBytes > 3500 {
		t.Errorf("without a limit: %v", r)
	}
}
