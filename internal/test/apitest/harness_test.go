package apitest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/leak"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/transport"
)

func TestMain(m *testing.M) { leak.Main(m) }

// virtual runs a test in virtual time with nodes that know each other. change may alter the
// Config of each node.
func virtual(t *testing.T, size int, change func(*nekton.Config), test func(*cluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{T: t}
		defer func() {
			for _, n := range c.nodes {
				n.Kill()
			}
		}()
		for range size {
			c.start(change)
		}
		c.until(10*time.Second, "all know each other", func() bool { return c.all(size) })
		test(c)
	})
}

// A cluster is a group of nodes on a network in memory, called n0, n1 and so on.
type cluster struct {
	*testing.T
	nektontest.Network
	nodes []*nekton.Node
	log   testkit.Log
}

// start starts one more node, which joins through the first.
func (c *cluster) start(change func(*nekton.Config)) *nekton.Node {
	c.Helper()
	name := fmt.Sprint("n", len(c.nodes))
	config := nekton.Config{
		Name: name, Join: []string{"n0"}, Network: c.Host(name),
		Logger: slog.New(slog.NewTextHandler(&c.log, nil)),
	}
	if change != nil {
		change(&config)
	}
	n, err := nekton.Start(config)
	if err != nil {
		c.Fatal(err)
	}
	c.nodes = append(c.nodes, n)
	return n
}

// all reports whether every node knows that many members.
func (c *cluster) all(members int) bool {
	for _, n := range c.nodes {
		if len(n.Members()) != members {
			return false
		}
	}
	return true
}

// until waits until something holds and all else of that instant has happened, such as logging. It returns how long that took.
func (c *cluster) until(limit time.Duration, what string, holds func() bool) time.Duration {
	c.Helper()
	took := testkit.Until(c, limit, time.Millisecond, what, holds)
	synctest.Wait()
	return took
}

// read returns a value of one node as another one knows it.
func read[T any](at, of *nekton.Node, key string) (value T) {
	m, _ := at.Member(of.Name())
	value, _ = nekton.Get[T](m, key)
	return value
}

// eventsOf returns what a node tells while something happens.
func eventsOf(c *cluster, n *nekton.Node, happens func()) (events []string) {
	ctx, cancel := context.WithCancel(c.Context())
	done := make(chan bool)
	go func() {
		defer close(done)
		for e := range n.Events(ctx) {
			events = append(events, e.String())
		}
	}()
	time.Sleep(time.Second)
	happens()
	time.Sleep(10 * time.Second)
	cancel()
	<-done
	return events
}

// A machine is a host with any number of interfaces, on which a node listens everywhere, as on the network of the
// system. Each network is a [transport.Network] of its own, since two of them may use the same addresses.
type machine struct {
	mu         sync.Mutex // guards what follows
	interfaces map[netip.Addr]*networkCard
	names      map[string]netip.Addr

	dialled atomic.Int32 // streams
	deaf    bool         // a filter lets no packets in
	packets chan datagram
	streams chan net.Conn
	closed  chan struct{}
	close   sync.Once
}

// A networkCard is where a machine is on one network: a name, and an address there.
type networkCard struct {
	transport.Transport
	network *transport.Network
	name    string
	at      netip.Addr
}

type datagram struct {
	text []byte
	from netip.AddrPort
}

func newMachine() *machine {
	return &machine{
		names: map[string]netip.Addr{}, interfaces: map[netip.Addr]*networkCard{}, packets: make(chan datagram, 1000),
		streams: make(chan net.Conn), closed: make(chan struct{}),
	}
}

// plug gives the machine an address on a network, as long as the node runs or until unplug.
func (m *machine) plug(to *transport.Network, name, addr string) *machine {
	t, err := to.Listen(net.JoinHostPort(addr, "7946"))
	if err != nil {
		panic(err)
	}
	card := &networkCard{t, to, name, netip.MustParseAddr(addr)}
	m.mu.Lock()
	m.interfaces[card.at] = card
	m.mu.Unlock()
	go func() {
		for b := make([]byte, transport.PacketBuffer); ; {
			n, from, err := t.ReadPacket(b)
			if err != nil {
				return
			}
			select {
			case m.packets <- datagram{append([]byte(nil), b[:n]...), card.zoned(from)}:
			default:
			}
		}
	}()
	go func() {
		for {
			conn, err := t.Accept()
			if err != nil {
				return
			}
			select {
			case m.streams <- connection{conn, card}:
			case <-m.closed:
				return
			}
		}
	}()
	return m
}

// unplug takes an address away. Nothing answers there, until another machine gets it.
func (m *machine) unplug(addr string) (free func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	card := m.interfaces[netip.MustParseAddr(addr)]
	delete(m.interfaces, card.at)
	_ = card.Close()
	return card.network.Cut(func(from, to netip.AddrPort) bool { return from.Addr() == card.at || to.Addr() == card.at })
}

// addresses are those of the machine, in order.
func (m *machine) addresses() []*networkCard {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.SortedFunc(maps.Values(m.interfaces), byAddress)
}

func byAddress(a, b *networkCard) int { return a.at.Compare(b.at) }

// zoned adds the name of the interface to an address that means nothing without it.
func (c *networkCard) zoned(at netip.AddrPort) netip.AddrPort {
	if at.Addr().IsLinkLocalUnicast() && at.Addr().Is6() {
		return netip.AddrPortFrom(at.Addr().WithZone(c.name), at.Port())
	}
	return at
}

// toward returns the interface from which an address is reached: networks have 24 bits, or 64 of IPv6.
func (m *machine) toward(to netip.Addr) (*networkCard, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if card := m.interfaces[to]; card != nil {
		return card, nil
	}
	bits := 24
	if to.Is6() {
		bits = 64
	}
	for _, card := range slices.SortedFunc(maps.Values(m.interfaces), byAddress) {
		if netip.PrefixFrom(card.at, bits).Contains(to.WithZone("")) && (!to.IsLinkLocalUnicast() || to.Is4() || to.Zone() == card.name) {
			return card, nil
		}
	}
	return nil, &net.OpError{Op: "dial", Net: "tcp", Err: fmt.Errorf("%v: %w", to, syscall.ENETUNREACH)}
}

// A connection has zones in its addresses.
type connection struct {
	net.Conn
	card *networkCard
}

func (c connection) LocalAddr() net.Addr {
	return net.TCPAddrFromAddrPort(c.card.zoned(transport.AddrOf(c.Conn.LocalAddr())))
}

func (c connection) RemoteAddr() net.Addr {
	return net.TCPAddrFromAddrPort(c.card.zoned(transport.AddrOf(c.Conn.RemoteAddr())))
}

func (m *machine) Dial(ctx context.Context, _, address string) (net.Conn, error) {
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, err
	}
	card, err := m.toward(to.Addr())
	if err != nil {
		return nil, err
	}
	m.dialled.Add(1)
	conn, err := card.Dial(ctx, netip.AddrPortFrom(to.Addr().WithZone(""), to.Port()))
	if err != nil {
		return nil, err
	}
	return connection{conn, card}, nil
}

// call lets the machine know the address of a host name.
func (m *machine) call(name, addr string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.names[name] = netip.MustParseAddr(addr)
}

func (m *machine) LookupNetIP(_ context.Context, _, name string) ([]netip.Addr, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if addr := m.names[name]; addr.IsValid() {
		return []netip.Addr{addr}, nil
	}
	return nil, &net.DNSError{Err: "no such host", Name: name, IsNotFound: true}
}

// InterfaceAddrs does what its namesake in package net does.
func (m *machine) InterfaceAddrs() (addrs []net.Addr, err error) {
	for _, card := range m.addresses() {
		addrs = append(addrs, &net.IPNet{IP: card.at.AsSlice(), Mask: net.CIDRMask(card.at.BitLen()-8, card.at.BitLen())})
	}
	return addrs, nil
}

func (m *machine) Listen(_, address string) (net.Listener, error) { return m, everywhere(address) }

func (m *machine) ListenPacket(_, address string) (net.PacketConn, error) {
	return socket{m}, everywhere(address)
}

func (m *machine) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv6unspecified, Port: 7946} }

func everywhere(address string) error {
	if !strings.HasSuffix(address, ":7946") {
		return errors.New("a machine listens on port 7946 of all its addresses")
	}
	return nil
}

func (m *machine) Accept() (net.Conn, error) {
	select {
	case conn := <-m.streams:
		return conn, nil
	case <-m.closed:
		return nil, net.ErrClosed
	}
}

func (m *machine) Close() error {
	m.close.Do(func() {
		close(m.closed)
		m.mu.Lock()
		defer m.mu.Unlock()
		for _, card := range m.interfaces {
			_ = card.Close()
		}
	})
	return nil
}

// A socket sends and receives the packets of a machine.
type socket struct{ *machine }

func (s socket) ReadFrom(b []byte) (int, net.Addr, error) {
	for {
		select {
		case d := <-s.packets:
			if !s.deaf {
				return copy(b, d.text), net.UDPAddrFromAddrPort(d.from), nil
			}
		case <-s.closed:
			return 0, nil, net.ErrClosed
		}
	}
}

func (s socket) WriteTo(b []byte, to net.Addr) (int, error) {
	at := transport.AddrOf(to)
	card, err := s.toward(at.Addr())
	if err != nil {
		return 0, err
	}
	return len(b), card.WritePacket(b, netip.AddrPortFrom(at.Addr().WithZone(""), at.Port()))
}

func (s socket) LocalAddr() net.Addr { return &net.UDPAddr{IP: net.IPv6unspecified, Port: 7946} }

func (s socket) SetDeadline(time.Time) error { return errors.ErrUnsupported }

func (s socket) SetReadDeadline(time.Time) error { return errors.ErrUnsupported }

func (s socket) SetWriteDeadline(time.Time) error { return errors.ErrUnsupported }
