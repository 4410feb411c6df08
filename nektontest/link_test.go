package nektontest_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/transport"
	"github.com/nekton-go/nekton/transport/network"
)

// A site has the hosts a, b and c. Each echoes what it reads from a connection, and queues the datagrams that it receives.
type site struct {
	*testing.T
	nektontest.Network
	hosts map[string]*echo
}

type echo struct {
	nekton.Network
	packets  net.PacketConn
	received chan []byte
}

// onSite calls before while no host exists, and test when all three listen.
func onSite(t *testing.T, before, test func(*site)) {
	synctest.Test(t, func(t *testing.T) {
		s := &site{T: t, hosts: map[string]*echo{}}
		t.Cleanup(func() { s.Heal(); time.Sleep(time.Hour) }) // until every FIN has arrived
		before(s)
		for _, name := range []string{"a", "b", "c"} {
			s.listen(name)
		}
		test(s)
	})
}

func (s *site) listen(name string) {
	e := &echo{Network: s.Host(name), received: make(chan []byte, 100)}
	l, err := e.Listen("tcp", ":7")
	if err != nil {
		s.Fatal(err)
	}
	s.Cleanup(func() { _ = l.Close() })
	if e.packets, err = e.ListenPacket("udp", l.Addr().String()); err != nil {
		s.Fatal(err)
	}
	s.hosts[name] = e
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go func() { _, _ = io.Copy(conn, conn); _ = conn.Close() }()
		}
	}()
	go func() {
		b := make([]byte, 2000)
		for n, _, err := e.packets.ReadFrom(b); err == nil; n, _, err = e.packets.ReadFrom(b) {
			e.received <- slices.Clone(b[:n])
		}
	}()
}

func (s *site) send(from, to string, packet []byte) {
	addrs, err := transport.Resolve(s.Context(), s.hosts[from].Network.(transport.Resolver), to+":7")
	if err == nil {
		_, err = s.hosts[from].packets.WriteTo(packet, net.UDPAddrFromAddrPort(addrs[0]))
	}
	if err != nil {
		s.Fatal(err)
	}
}

// gets reports whether a datagram arrives at a host within a second.
func (s *site) gets(name string) bool {
	select {
	case <-s.hosts[name].received:
		return true
	case <-time.After(time.Second):
		return false
	}
}

func (s *site) dial(from, to string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(s.Context(), time.Second/2)
	defer cancel()
	conn, err := s.hosts[from].Dial(ctx, "tcp", to+":7")
	if err == nil {
		s.Cleanup(func() { _ = conn.Close() })
	}
	return conn, err
}

func (s *site) mustDial(from, to string) net.Conn {
	conn, err := s.dial(from, to)
	if err != nil {
		s.Fatal(err)
	}
	return conn
}

func roundTrip(conn net.Conn, size int) error {
	_ = conn.SetDeadline(time.Now().Add(time.Second))
	_, err := conn.Write(make([]byte, size))
	if err == nil {
		_, err = io.ReadFull(conn, make([]byte, size))
	}
	return err
}

// broken lists the paths on which size bytes do not get through: "udp:ab" for a datagram, "tcp:ab" for a new connection.
func (s *site) broken(size int) string {
	var udp, tcp []string
	for _, pair := range []string{"ab", "ac", "ba", "bc", "ca", "cb", "aa"} {
		from, to := pair[:1], pair[1:]
		if s.send(from, to, make([]byte, size)); !s.gets(to) {
			udp = append(udp, "udp:"+pair)
		}
		if conn, err := s.dial(from, to); err != nil || roundTrip(conn, size) != nil {
			tcp = append(tcp, "tcp:"+pair)
		}
	}
	return strings.Join(append(udp, tcp...), " ")
}

func (s *site) expectBroken(size int, want string) {
	s.Helper()
	if got := s.broken(size); got != want {
		s.Errorf("broken for %d bytes: %q, want %q", size, got, want)
	}
}

type link = nektontest.Link

func TestAFaultBreaksWhatItsLinkSelects(t *testing.T) {
	cut, firewall := (*nektontest.Network).Cut, (*nektontest.Network).Firewall
	for _, test := range []struct {
		fault      func(*nektontest.Network, link) func()
		link       link
		name, want string
	}{
		{cut, link{From: "a", To: "b"}, "a <-> b", "udp:ab udp:ba tcp:ab tcp:ba"},
		{cut, link{From: "a", To: "b", OneWay: true}, "a -> b", "udp:ab tcp:ab tcp:ba"},
		{cut, link{To: "a", Only: nektontest.TCP}, "TCP * <-> a", "tcp:ab tcp:ac tcp:ba tcp:ca"},
		{cut, link{To: "a", OneWay: true, Only: nektontest.UDP}, "UDP * -> a", "udp:ba udp:ca"},
		{cut, link{Only: nektontest.UDP}, "UDP * <-> *", "udp:ab udp:ac udp:ba udp:bc udp:ca udp:cb"},
		{firewall, link{To: "a", OneWay: true}, "* -> a", "udp:ba udp:ca tcp:ba tcp:ca"},
		{firewall, link{From: "a", OneWay: true, Only: nektontest.TCP}, "TCP a -> *", "tcp:ab tcp:ac"},
	} {
		t.Run(test.name, func(t *testing.T) {
			if got := test.link.String(); got != test.name {
				t.Errorf("the link is printed as %q", got)
			}
			var heal func()
			onSite(t, func(s *site) { heal = test.fault(&s.Network, test.link) }, func(s *site) {
				s.expectBroken(1, test.want)
				heal()
				s.expectBroken(1, "")
			})
		})
	}
}

func TestFaultsOverlapAndHealOneByOne(t *testing.T) {
	onSite(t, func(*site) {}, func(s *site) {
		first, second := s.Cut(link{From: "a", To: "b"}), s.Cut(link{To: "a", Only: nektontest.UDP})
		s.Cut(link{From: "b", To: "c", Only: nektontest.TCP})
		s.Split()
		s.Lose(0)
		second()
		second()
		s.expectBroken(1, "udp:ab udp:ba tcp:ab tcp:ba tcp:bc tcp:cb")
		s.Heal()
		first()
		s.expectBroken(1, "")
	})
}

func TestAFirewallAlsoStopsOpenConnectionsInItsDirection(t *testing.T) {
	onSite(t, func(*site) {}, func(s *site) {
		in, out := s.mustDial("b", "a"), s.mustDial("a", "b")
		s.Firewall(link{To: "a", OneWay: true})
		if in, out := roundTrip(in, 1), roundTrip(out, 1); in == nil || out != nil {
			s.Errorf("inbound: %v; outbound: %v", in, out)
		}
	})
}

func TestAnMTUBlackHoleDropsOnlyLargePackets(t *testing.T) {
	onSite(t, func(s *site) { s.LimitMTU(link{From: "a", To: "b"}, 1200) }, func(s *site) {
		s.expectBroken(1200, "")
		s.expectBroken(1201, "udp:ab udp:ba tcp:ab tcp:ba")
	})
}

func TestLossAtOneHost(t *testing.T) {
	onSite(t, func(s *site) { s.Drop(link{To: "a"}, 0.3) }, func(s *site) {
		for range 100 {
			s.send("b", "a", nil)
			s.send("b", "c", nil)
		}
		synctest.Wait()
		if a, c := len(s.hosts["a"].received), len(s.hosts["c"].received); a < 55 || a > 85 || c != 100 {
			s.Errorf("of 100 datagrams, a gets %d and c %d", a, c)
		}
	})
}

func TestSilencedConnectionsCarryNothingWhileNewOnesWork(t *testing.T) {
	onSite(t, func(*site) {}, func(s *site) {
		silent, other := s.mustDial("a", "b"), s.mustDial("a", "c")
		heal := s.Silence(link{To: "b"})
		if silent, other := roundTrip(silent, 1), roundTrip(other, 1); !errors.Is(silent, os.ErrDeadlineExceeded) || other != nil {
			s.Errorf("to b: %v; to c: %v", silent, other)
		}
		s.expectBroken(1, "")
		heal()
		time.Sleep(time.Minute)
		if err := roundTrip(silent, 1); err != nil {
			s.Errorf("after the fault: %v", err)
		}
	})
}

func TestAFixedLatencyIsExactAndKeepsTheOrder(t *testing.T) {
	const latency = 20 * time.Millisecond
	var heal func()
	onSite(t, func(s *site) { heal = s.Delay(link{}, latency, latency) }, func(s *site) {
		began := time.Now()
		expect := func(what string, want time.Duration) {
			if took := time.Since(began); took != want {
				s.Errorf("%s: %v, want %v", what, took, want)
			}
			began = time.Now()
		}
		for i := range 50 {
			s.send("a", "b", []byte{byte(i)})
		}
		for i := range 50 {
			if got := <-s.hosts["b"].received; got[0] != byte(i) {
				s.Fatalf("datagram %d arrives in place %d", got[0], i)
			}
		}
		expect("datagrams", latency)
		conn, got := s.mustDial("a", "b"), make([]byte, 4)
		expect("handshake", 2*latency)
		fmt.Fprint(conn, "ab")
		fmt.Fprint(conn, "cd")
		_, _ = io.ReadFull(conn, got)
		expect("two writes and their echo", 2*latency)
		fmt.Fprint(conn, "ef")
		heal()
		fmt.Fprint(conn, "gh")
		if _, _ = io.ReadFull(conn, got); string(got) != "efgh" {
			s.Errorf("when the latency ends, %q arrives", got)
		}
	})
}

func TestJitterStaysWithinItsBounds(t *testing.T) {
	onSite(t, func(s *site) { s.Delay(link{}, 10*time.Millisecond, 30*time.Millisecond) }, func(s *site) {
		var took []time.Duration
		for range 100 {
			began := time.Now()
			s.send("a", "b", nil)
			s.gets("b")
			took = append(took, time.Since(began).Round(10*time.Millisecond))
		}
		if least, most := slices.Min(took), slices.Max(took); least != 10*time.Millisecond || most != 30*time.Millisecond {
			s.Errorf("datagrams take %v to %v", least, most)
		}
	})
}

func TestBreakInjectsOtherFaults(t *testing.T) {
	onSite(t, func(s *site) { s.Break(link{To: "b", OneWay: true}, network.Fault{Refuse: true}) }, func(s *site) {
		if _, err := s.dial("a", "b"); !errors.Is(err, syscall.ECONNREFUSED) {
			s.Errorf("dial: %v", err)
		}
		s.expectBroken(1, "tcp:ab tcp:cb")
	})
}

func TestAHostAnswersAtBothOfItsAddresses(t *testing.T) {
	var second string
	onSite(t, func(s *site) { second = s.AddAddress("b").String() }, func(s *site) {
		answers := func() bool {
			s.send("a", second, nil)
			conn, err := s.dial("a", second)
			udp, tcp := s.gets("b"), err == nil && roundTrip(conn, 1) == nil
			if udp != tcp {
				s.Errorf("UDP works: %v; TCP works: %v", udp, tcp)
			}
			return udp
		}
		for what, fault := range map[string]func(){
			"a cut of the host":    func() { s.Cut(link{To: "b"}) },
			"a partition":          func() { s.Split([]string{"b"}) },
			"a cut of the address": func() { s.Cut(link{To: second}); s.expectBroken(1, "") },
		} {
			before := answers()
			if fault(); !before || answers() {
				s.Errorf("%s makes no difference; the second address answered before: %v", what, before)
			}
			s.Heal()
		}
	})
}

// The first address of b fails, so its peers use the second.
func TestANodeOffersItsSecondAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nektontest.NewCluster(t, nekton.Start, "a", "c")
		second := c.AddAddress("b")
		c.Start("b")
		c.WaitAgreed()
		b, _ := c.Running()["a"].Member("b")
		c.Firewall(link{To: b.Addr.Addr().String(), OneWay: true})
		time.Sleep(time.Minute)
		if b, ok := c.Running()["a"].Member("b"); !ok || b.Addr.Addr() != second {
			t.Errorf("a lists b: %v, at %v", ok, b.Addr)
		}
	})
}
