package apitest

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
)

// A zonedCluster has latency, and counts the traffic between its zones.
type zonedCluster struct {
	*cluster
	zoneAt          sync.Map     // by address
	bytes, crossing atomic.Int64 // over UDP
	dials, farDials atomic.Int64
	largeCrossings  atomic.Int64 // packets with a broadcast
	handled         atomic.Int64 // broadcasts, by all nodes
	version         int
}

const zonedBroadcastSize = 1000

// inZones runs a test with one node for each letter of the layout, which is its zone.
func inZones(t *testing.T, layout string, test func(*zonedCluster)) {
	virtual(t, 0, nil, func(plain *cluster) {
		c := &zonedCluster{cluster: plain}
		c.Delay(nektontest.Link{}, time.Millisecond, time.Millisecond)
		for _, zone := range layout {
			c.startIn(string(zone))
		}
		c.settle()
		test(c)
	})
}

func (c *zonedCluster) startIn(zone string) *nekton.Node { return c.start(c.placeIn(zone)) }

func (c *zonedCluster) placeIn(zone string) func(*nekton.Config) {
	count := func(nekton.Message) ([]byte, error) { c.handled.Add(1); return nil, nil }
	return func(config *nekton.Config) {
		config.Zone = zone
		config.Network = zonedHost{c.Host(config.Name), c, zone}
		config.Values = map[string]any{"version": 0}
		config.Handlers = map[string]nekton.Handler{"news": {Func: count}}
	}
}

// restartIn restarts a node other than the seed in another zone.
func (c *zonedCluster) restartIn(i int, zone string) {
	_ = c.nodes[i].Close()
	c.nodes[i] = c.start(func(config *nekton.Config) {
		config.Name = c.nodes[i].Name()
		c.placeIn(zone)(config)
	})
	c.nodes = c.nodes[:len(c.nodes)-1]
	c.until(10*time.Second, "all know each other", func() bool { return c.all(len(c.nodes)) })
}

// settle waits until joins are no longer gossiped.
func (c *zonedCluster) settle() {
	c.until(10*time.Second, "all know each other", func() bool { return c.all(len(c.nodes)) })
	time.Sleep(6 * time.Second)
}

// broadcast sends a message, which all others must handle within a limit. It returns how often the message has crossed zones.
func (c *zonedCluster) broadcast(from *nekton.Node, limit time.Duration) (crossings int) {
	c.Helper()
	c.handled.Store(0)
	c.largeCrossings.Store(0)
	if err := from.Broadcast("news", make([]byte, zonedBroadcastSize)); err != nil {
		c.Fatal(err)
	}
	c.until(limit, "all have the broadcast of "+from.Name(), func() bool { return int(c.handled.Load()) == len(c.nodes)-1 })
	return int(c.largeCrossings.Load())
}

// change sets a value, which all must see within a limit.
func (c *zonedCluster) change(of *nekton.Node, limit time.Duration) {
	c.Helper()
	c.version++
	if err := of.Set("version", c.version); err != nil {
		c.Fatal(err)
	}
	isStale := func(n *nekton.Node) bool { return read[int](n, of, "version") != c.version }
	c.until(limit, "all have the value of "+of.Name(), func() bool { return !slices.ContainsFunc(c.nodes, isStale) })
}

type zonedHost struct {
	nekton.Network
	cluster *zonedCluster
	zone    string
}

func (h zonedHost) ListenPacket(network, address string) (net.PacketConn, error) {
	socket, err := h.Network.ListenPacket(network, address)
	if err != nil {
		return nil, err
	}
	h.cluster.zoneAt.Store(socket.LocalAddr().String(), h.zone)
	return zonedSocket{socket, h}, nil
}

func (h zonedHost) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	h.cluster.dials.Add(1)
	if zone, _ := h.cluster.zoneAt.Load(address); zone != h.zone {
		h.cluster.farDials.Add(1)
	}
	return h.Network.Dial(ctx, network, address)
}

type zonedSocket struct {
	net.PacketConn
	zonedHost
}

func (s zonedSocket) WriteTo(b []byte, to net.Addr) (int, error) {
	c := s.cluster
	c.bytes.Add(int64(len(b)))
	if zone, _ := c.zoneAt.Load(to.String()); zone != s.zone {
		c.crossing.Add(int64(len(b)))
		if len(b) > zonedBroadcastSize {
			c.largeCrossings.Add(1)
		}
	}
	return s.PacketConn.WriteTo(b, to)
}

// noRepair is shorter than any repair or retransmission takes.
const noRepair = 90 * time.Millisecond

func TestABroadcastEntersEachZoneOnce(t *testing.T) {
	for layout, zones := range map[string]int{"aaaa": 1, "abbbbbbb": 2, "aaaaaabbbc": 3, "aabbcdefghijkk": 11} {
		t.Run(layout, func(t *testing.T) {
			inZones(t, layout, func(c *zonedCluster) {
				for _, n := range c.nodes {
					if crossings := c.broadcast(n, noRepair); crossings != zones-1 {
						c.Errorf("the broadcast of %v has crossed %d times", n, crossings)
					}
					c.change(n, noRepair)
				}
			})
		})
	}
}

func TestMetadataStaysMostlyInItsZone(t *testing.T) {
	testkit.SkipIfShort(t)
	inZones(t, strings.Repeat("ab", 12), func(c *zonedCluster) {
		c.bytes.Store(0)
		c.crossing.Store(0)
		for _, n := range c.nodes {
			c.change(n, noRepair)
		}
		if share := float64(c.crossing.Load()) / float64(c.bytes.Load()); share > 0.15 {
			c.Errorf("%.2f of the bytes cross; without zones, half do", share)
		}
	})
}

// Each member changes a value once a second. A copy is late if it still lacks a change when the next one is made. From 100 members on,
// a change is repeated least often.
func TestSteadyChangesCrossZonesDespiteLoss(t *testing.T) {
	testkit.SkipIfShort(t)
	const seconds = 3
	inZones(t, strings.Repeat("abc", 34), func(c *zonedCluster) {
		staleCopies := func(of *nekton.Node, version int) (count int) {
			for _, n := range c.nodes {
				if read[int](n, of, "version") != version {
					count++
				}
			}
			return count
		}
		for _, test := range []struct{ loss, maxLate float64 }{{0.05, 0.002}, {0.2, 0.02}} {
			heal := c.Drop(nektontest.Link{}, test.loss)
			late := 0
			for range 1 + seconds { // the first finds no copy late
				c.version++
				for _, n := range c.nodes {
					late += staleCopies(n, c.version-1)
					if err := n.Set("version", c.version); err != nil {
						c.Fatal(err)
					}
					time.Sleep(time.Second / time.Duration(len(c.nodes)))
				}
			}
			share := float64(late) / float64(seconds*len(c.nodes)*(len(c.nodes)-1))
			c.Logf("loss %v: %.4f of the copies are late", test.loss, share)
			if share > test.maxLate {
				c.Errorf("the limit is %v", test.maxLate)
			}
			for _, n := range c.nodes {
				c.until(30*time.Second, "all have the last value of "+n.Name(), func() bool { return staleCopies(n, c.version) == 0 })
			}
			heal()
		}
	})
}

// Between distant zones a fetch takes so long that the next change is already missing when it ends.
func TestLargeValuesAreMostlyFetchedWithinAZone(t *testing.T) {
	testkit.SkipIfShort(t)
	inZones(t, strings.Repeat("abc", 7), func(c *zonedCluster) {
		for i, a := range c.nodes {
			for j, b := range c.nodes[:i] {
				if i%3 != j%3 {
					c.Delay(nektontest.Link{From: a.Name(), To: b.Name()}, 50*time.Millisecond, 50*time.Millisecond)
				}
			}
		}
		c.dials.Store(0)
		c.farDials.Store(0)
		var record string
		for second := range 4 {
			record = strings.Repeat(fmt.Sprint(second), 5000)
			for _, n := range c.nodes {
				if err := n.Set("record", record); err != nil {
					c.Fatal(err)
				}
				time.Sleep(time.Second / time.Duration(len(c.nodes)))
			}
		}
		if far, all := c.farDials.Load(), c.dials.Load(); far > all*45/100 {
			c.Errorf("%d of %d connections cross; without zones, two thirds do", far, all)
		}
		time.Sleep(6 * time.Second)
		for _, of := range c.nodes {
			if slices.ContainsFunc(c.nodes, func(n *nekton.Node) bool { return read[string](n, of, "record") != record }) {
				c.Errorf("a copy of the record of %v is stale", of)
			}
		}
	})
}

// Each member of a zone takes a turn, so the fault hits each carrier of metadata, and the member at which broadcasts enter.
func TestAZoneDependsOnNoSingleMember(t *testing.T) {
	testkit.SkipIfShort(t)
	const size = 6
	for broken := range size {
		inZones(t, strings.Repeat("a", size)+strings.Repeat("b", size), func(c *zonedCluster) {
			for _, far := range c.nodes[size:] {
				c.Cut(nektontest.Link{From: c.nodes[broken].Name(), To: far.Name(), Only: nektontest.UDP})
			}
			for _, n := range c.nodes[:size] {
				c.change(n, noRepair)
			}
			for _, n := range []*nekton.Node{c.nodes[broken], c.nodes[size]} {
				c.broadcast(n, 2*time.Second)
				c.change(n, 2*time.Second)
			}
		})
	}
}

func TestZonesAreRolledOutNodeByNode(t *testing.T) {
	inZones(t, "aabb", func(c *zonedCluster) {
		for range 3 {
			c.startIn("")
		}
		c.settle()
		c.broadcast(c.nodes[0], noRepair)
		for i, zone := range []string{"a", "b", "c"} {
			c.broadcast(c.nodes[0], 2*time.Second)
			c.change(c.nodes[0], time.Second)
			c.restartIn(4+i, zone)
		}
		c.restartIn(6, "b")
		c.settle()
		if crossings := c.broadcast(c.nodes[0], noRepair); crossings != 1 {
			c.Errorf("a broadcast has crossed %d times", crossings)
		}
		c.restartIn(6, "")
		c.broadcast(c.nodes[0], 2*time.Second)
		if m, _ := c.nodes[0].Member("n6"); m.Zone != "" {
			c.Errorf("a member without a zone has that of its predecessor, %q", m.Zone)
		}
	})
}

func TestANewcomerWithoutAZoneTurnsRoutingByZoneOff(t *testing.T) {
	inZones(t, "aabb", func(c *zonedCluster) {
		c.broadcast(c.nodes[0], noRepair)
		c.startIn("")
		c.settle()
		for _, n := range c.nodes {
			c.broadcast(n, noRepair)
		}
	})
}

func TestAMemberJoinsWithItsZone(t *testing.T) {
	zone := strings.Repeat("z", 63)
	for what, cut := range map[string]nektontest.Link{
		"without a direct link": {From: "n1", To: "n3"},
		"without UDP":           {To: "n3", Only: nektontest.UDP},
	} {
		t.Run(what, func(t *testing.T) {
			inZones(t, "aab", func(c *zonedCluster) {
				c.Cut(cut)
				c.startIn(zone)
				c.until(time.Minute, "all know each other", func() bool { return c.all(4) })
				there, _ := c.nodes[1].Member("n3")
				back, _ := c.nodes[3].Member("n1")
				if there.Zone != zone || back.Zone != "a" {
					c.Errorf("the zones are %q and %q", there.Zone, back.Zone)
				}
				if text, _ := json.Marshal(back); !strings.Contains(string(text), `"zone":"a"`) {
					c.Errorf("the JSON is %s", text)
				}
			})
		})
	}
}

func TestAnInvalidZoneIsRejected(t *testing.T) {
	var network nektontest.Network
	for _, zone := range []string{strings.Repeat("z", 64), "eu-west-1a\n", "\xff"} {
		_, err := nekton.Start(nekton.Config{Name: "a", Zone: zone, Network: network.Host("a")})
		if !strings.Contains(fmt.Sprint(err), "Zone") {
			t.Errorf("zone %q: the error is %v", zone, err)
		}
	}
}
