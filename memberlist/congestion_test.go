package memberlist

import (
	"fmt"
	"io"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/transport"
	"github.com/nekton-go/nekton/transport/network"
)

// An idleCluster has twelve nodes whose traffic can be measured.
type idleCluster struct {
	*transport.Network
	nodes   []*Memberlist
	sockets []transport.Transport
}

func startIdleCluster(t *testing.T, defaults func() *Config) *idleCluster {
	c := &idleCluster{Network: transport.NewNetwork()}
	c.Break(network.Fault{Delay: time.Millisecond})
	for i := range 12 {
		config := defaults()
		config.Name = fmt.Sprint("n", i)
		config.LogOutput = io.Discard
		m, err := create(config, func(*Config) (transport.Transport, netip.AddrPort, error) {
			socket, err := c.Listen(hostAddr(i))
			c.sockets = append(c.sockets, socket)
			return socket, netip.MustParseAddrPort(hostAddr(i)), err
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = m.Shutdown() })
		if i > 0 {
			join(t, m, c.nodes[0])
		}
		c.nodes = append(c.nodes, m)
	}
	time.Sleep(time.Minute)
	return c
}

// sent returns the totals of all nodes. The bytes include an estimate for headers, and a connection counts as one that carries a ping.
func (c *idleCluster) sent() (bytes, dials uint64) {
	const perPacket, perConnection = 28, 600
	for _, socket := range c.sockets {
		s := socket.Stats()
		bytes += s.PacketBytesOut + perPacket*s.PacketsOut + perConnection*s.StreamsDialed
		dials += s.StreamsDialed
	}
	return bytes, dials
}

// measure returns the bytes and connections per node and second in the next minute, after which each node has to list all members.
func (c *idleCluster) measure(t *testing.T) (bytes, dials float64) {
	bytesBefore, dialsBefore := c.sent()
	time.Sleep(time.Minute)
	bytesAfter, dialsAfter := c.sent()
	for _, m := range c.nodes {
		if listed := m.NumMembers(); listed != len(c.nodes) {
			t.Errorf("%s lists %d of %d members", m.LocalNode(), listed, len(c.nodes))
		}
	}
	nodeSeconds := float64(60 * len(c.nodes))
	return float64(bytesAfter-bytesBefore) / nodeSeconds, float64(dialsAfter-dialsBefore) / nodeSeconds
}

func TestLateAcksAddNoLoadToTheDropIn(t *testing.T) {
	skipIfShort(t)
	number := func(h *network.Host) byte { return h.Addr.Addr().As4()[3] }
	for timing, defaults := range map[string]func() *Config{"LAN": DefaultLANConfig, "WAN": DefaultWANConfig} {
		for links, between := range map[string]func(from, to *network.Host) bool{
			"all":    nil,
			"halves": func(from, to *network.Host) bool { return number(from)%2 != number(to)%2 },
			"one":    func(from, to *network.Host) bool { return number(from) == 4 || number(to) == 4 },
		} {
			t.Run(timing+"/"+links, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := startIdleCluster(t, defaults)
					healthy, _ := c.measure(t)
					c.Break(network.Fault{Between: between, Latency: 1350 * time.Millisecond, Delay: 150 * time.Millisecond})
					time.Sleep(time.Minute + time.Duration(len(c.nodes))*defaults().ProbeInterval)
					if bytes, dials := c.measure(t); bytes > 2*healthy || dials > 0.1 {
						t.Errorf("%.1f times the healthy bytes and %.2f connections per node and second, want at most 2 and 0.1", bytes/healthy, dials)
					}
				})
			})
		}
	}
}

// memberlist opens a connection for each probe, and one for a push-pull every 30 s.
func TestWithoutUDPAProbeOpensOneConnection(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		c := startIdleCluster(t, DefaultLANConfig)
		c.Break(network.Fault{Only: network.Packets, Lose: 1})
		time.Sleep(10 * time.Second)
		if _, dials := c.measure(t); dials < 1 || dials > 1.05 {
			t.Errorf("%.2f connections per node and second, want 1.03", dials)
		}
	})
}
