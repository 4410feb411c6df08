package gossip_test

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/transport"
	"github.com/nekton-go/nekton/types"
)

const (
	serviceIP  = "10.96.0.10" // every host binds it
	management = "192.168.1.1/24"
)

// A routedHost has interfaces and routes that a test can change. It binds serviceIP, and forwards that to a backend.
type routedHost struct {
	nekton.Network
	transport.Resolver
	first, second string // the host's addresses in nektontest

	mu      sync.Mutex
	subnets []string
	source  string // the local address of outbound connections, unless it is empty
	target  string // the same for inbound connections
	backend string
}

func (s *sites) routedHost(name string) *routedHost {
	h := &routedHost{second: s.AddAddress(name).String(), first: s.resolve(name).Addr().String(), backend: "e1"}
	h.Network = s.Host(name)
	h.Resolver = h.Network.(transport.Resolver)
	h.subnets = []string{h.first + "/8", management, serviceIP + "/32"}
	return h
}

func (h *routedHost) locked(f func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f()
}

func (h *routedHost) InterfaceAddrs() (addrs []net.Addr, _ error) {
	h.locked(func() {
		for _, subnet := range h.subnets {
			p := netip.MustParsePrefix(subnet)
			addrs = append(addrs, &net.IPNet{IP: p.Addr().AsSlice(), Mask: net.CIDRMask(p.Bits(), 32)})
		}
	})
	return addrs, nil
}

func (h *routedHost) Dial(ctx context.Context, network, address string) (_ net.Conn, err error) {
	var c translatedConn
	h.locked(func() {
		c.local = h.source
		if address == serviceIP+":7946" { // a connection to a local address also comes from it
			address = h.backend + ":7946"
			c.local, c.remote = serviceIP, serviceIP
		}
	})
	if c.Conn, err = h.Network.Dial(ctx, network, address); err != nil {
		return nil, err
	}
	return c, nil
}

func (h *routedHost) Listen(network, address string) (net.Listener, error) {
	l, err := h.Network.Listen(network, address)
	return routedListener{l, h}, err
}

type routedListener struct {
	net.Listener
	host *routedHost
}

func (l routedListener) Accept() (_ net.Conn, err error) {
	var c translatedConn
	if c.Conn, err = l.Listener.Accept(); err != nil {
		return nil, err
	}
	l.host.locked(func() { c.local = l.host.target })
	return c, nil
}

// A translatedConn reports other IP addresses, where those are not empty.
type translatedConn struct {
	net.Conn
	local, remote string
}

func (c translatedConn) LocalAddr() net.Addr  { return withIP(c.Conn.LocalAddr(), c.local) }
func (c translatedConn) RemoteAddr() net.Addr { return withIP(c.Conn.RemoteAddr(), c.remote) }

func withIP(addr net.Addr, ip string) net.Addr {
	at := transport.AddrOf(addr)
	return &net.TCPAddr{IP: net.ParseIP(cmp.Or(ip, at.Addr().String())), Port: int(at.Port())}
}

// launchOn starts a node that listens on the wildcard address.
func (s *sites) launchOn(h *routedHost, name, seed string) *gossip.Node {
	c := s.config
	c.Name, c.Network = types.NodeId(name), h
	g, err := gossip.NewNode(c)
	s.must(err)
	s.nodes[h.first] = g
	g.UpdateCluster(s.cluster)
	s.must(g.Start(types.GossipStartConfiguration{Nodes: map[types.NodeId]types.GossipNodeConfiguration{"e1": {KnownUrl: seed}}}))
	return g
}

func (s *sites) expectAddr(g *gossip.Node, want string) {
	s.Helper()
	a, err := g.Inspect(s.Context(), "", report.Question{})
	s.must(err)
	if got := a.Addr.Addr().String(); got != want {
		s.Errorf("%s advertises %s, want %s", g.NodeId(), got, want)
	}
}

func (s *sites) expectListedAt(o *original, name, want string) {
	s.Helper()
	o.Read(func(_ time.Duration, n *node.Node) {
		if m := n.Core().View().Get(name + "v1"); !m.State.Live() || m.Addr.Addr().String() != want {
			s.Errorf("the original lists %s as %v at %v, want %s", name, m.State, m.Addr, want)
		}
	})
}

func TestAReplacedProcessYieldsIfTheSeedIsAService(t *testing.T) {
	for name, findsItselfFirst := range map[string]bool{"the service leads to a peer": false, "it leads to the own host at first": true} {
		t.Run(name, func(t *testing.T) {
			playSites(t, func(s *sites) {
				s.name("e1", "e2", "e3")
				s.start("e1", "e2")
				launch := func(host string) *gossip.Node {
					h := s.routedHost(host)
					if findsItselfFirst {
						h.backend, h.target = host, serviceIP
					}
					g := s.launchOn(h, "e3", serviceIP)
					h.locked(func() { h.backend, h.target = "e1", "" })
					time.Sleep(time.Minute)
					s.expectAddr(g, h.first)
					return g
				}
				replaced, successor := launch("e3"), launch("spare")
				if was, is := replaced.GetSelfStatus(), successor.GetSelfStatus(); was != down || is != up {
					s.Errorf("the replaced process is %v, and its successor %v", was, is)
				}
			})
		})
	}
}

func TestANodeGivesUpAnAddressAtWhichAnotherProcessAnswers(t *testing.T) {
	playSites(t, func(s *sites) {
		s.name("e1")
		s.launch("e1")
		s.name("e2", "e3")
		s.start("e2")

		// The service brings a connection from e2, while the node's own connection through it is still on its way to e1.
		h := s.routedHost("e3")
		h.target = serviceIP
		s.Delay(nektontest.Link{From: "e3", To: "e1"}, time.Second, time.Second)
		g := s.launchOn(h, "e3", serviceIP)
		s.expectAddr(g, serviceIP)
		time.Sleep(time.Minute)
		s.expectAddr(g, h.first)
	})
}

func TestAnOriginalBehindAServiceGetsTheHostsAddress(t *testing.T) {
	playSites(t, func(s *sites) {
		s.name("e1")
		o := s.launchOriginal("e1")
		h := s.routedHost("e2")
		s.launchOn(h, "e2", serviceIP)
		time.Sleep(time.Minute)
		s.expectListedAt(o, "e2", h.first)
	})
}

func TestANodeThatIsItsOwnSeedAdvertisesThatAddress(t *testing.T) {
	playSites(t, func(s *sites) {
		h := s.routedHost("e1")
		h.subnets = []string{management, h.first + "/8"}
		s.expectAddr(s.launchOn(h, "e1", "e1"), h.first)
	})
}

// A host's own name resolves to two of its networks, and its first connections to itself arrive on the container bridge.
func TestAConnectionToItselfDoesNotChooseBetweenNetworks(t *testing.T) {
	playSites(t, func(s *sites) {
		s.name()
		h := s.routedHost("e1")
		h.subnets = []string{h.first + "/9", h.second + "/9"}
		h.Resolver = dnsClient{h.Network, &s.dns}
		h.target = h.second
		s.dns.set(dnsAnswer{extra: []netip.Addr{netip.MustParseAddr(h.second)}}, "e1")
		g := s.launchOn(h, "e1", "e1")
		h.locked(func() { h.target = "" })
		s.launchOn(s.routedHost("e2"), "e2", h.first)
		s.expectAddr(g, h.first)
	})
}

func TestANodeGivesUpAFloatingAddress(t *testing.T) {
	playSites(t, func(s *sites) {
		s.name("e1", "e2")
		h := s.routedHost("e1")
		h.subnets = []string{management, h.first + "/9", h.second + "/32"}
		g := s.launchOn(h, "e1", "")
		s.launchOn(s.routedHost("e2"), "e2", h.second)
		time.Sleep(time.Minute)
		s.expectAddr(g, h.second)

		h.locked(func() { h.subnets = h.subnets[:2] })
		s.Cut(nektontest.Link{To: h.second})
		time.Sleep(2 * time.Minute)
		s.expectAddr(g, h.first) // its connections have always come from that address
		s.allAreUp()
	})
}

func TestANodeThatLosesItsAddressStaysOnItsNetwork(t *testing.T) {
	testkit.SkipIfShort(t)
	for _, old := range []string{"", "e1", "e1 e2"} {
		t.Run("originals: "+old, func(t *testing.T) {
			playSites(t, func(s *sites) {
				s.name("e1", "e2", "e3")
				s.startMixed([]string{"e1", "e2"}, old)
				h := s.routedHost("e3")
				g := s.launchOn(h, "e3", "e1")
				time.Sleep(time.Minute)

				// A router connects the management network with the peers.
				h.locked(func() { h.subnets, h.source, h.target = []string{management}, "192.168.1.1", "192.168.1.1" })
				heal := s.Cut(nektontest.Link{To: "e3", OneWay: true, Only: nektontest.UDP})
				time.Sleep(5 * time.Minute)
				s.expectAddr(g, h.first)

				heal()
				h.locked(func() { h.subnets, h.source, h.target = []string{management, h.second + "/8"}, h.second, h.second })
				time.Sleep(time.Minute)
				s.expectAddr(g, h.second)
			})
		})
	}
}
