package nektontest

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/nekton-go/nekton/transport"
)

// A host is the network as one process sees it.
type host struct {
	network *Network
	name    string
	addr    netip.Addr
	dialer  transport.Transport
	ended   chan struct{} // closed when the process has crashed

	mu    sync.Mutex // guards what follows
	nodes map[string]*socket
	open  map[io.Closer]struct{} // sockets and connections
}

// crash closes all sockets and connections of the process, as the kernel would.
func (h *host) crash() {
	h.mu.Lock()
	if !h.hasCrashed() {
		close(h.ended)
	}
	open := h.open
	h.open = nil
	h.mu.Unlock()
	for c := range open {
		_ = c.Close()
	}
}

// hasCrashed reports whether the process has crashed. Its goroutines still run, and see its connections close one by one, so they
// must not be able to send on the others.
func (h *host) hasCrashed() bool {
	select {
	case <-h.ended:
		return true
	default:
		return false
	}
}

// keep registers a socket or connection of the process. If the process has crashed, it closes c instead.
func (h *host) keep(c io.Closer) error {
	h.mu.Lock()
	dead := h.open == nil
	if !dead {
		h.open[c] = struct{}{}
	}
	h.mu.Unlock()
	if dead {
		_ = c.Close()
		return net.ErrClosed
	}
	return nil
}

func (h *host) forget(c io.Closer) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.open, c)
}

// wait blocks while the host is paused, or until closed is closed or the process crashes.
func (h *host) wait(closed <-chan struct{}) {
	for resumed := h.network.pause(h.name); resumed != nil; resumed = h.network.pause(h.name) {
		select {
		case <-resumed:
		case <-closed:
			return
		case <-h.ended:
			return
		}
	}
}

// LookupNetIP resolves the names of the network's hosts.
func (h *host) LookupNetIP(_ context.Context, _, name string) ([]netip.Addr, error) {
	h.network.mu.Lock()
	defer h.network.mu.Unlock()
	if t := h.network.hosts[name]; t != nil {
		return []netip.Addr{t.LocalAddr().Addr()}, nil
	}
	return nil, &net.DNSError{Err: "no such host", Name: name, IsNotFound: true}
}

// InterfaceAddrs lists the addresses of a host that has two.
func (h *host) InterfaceAddrs() (addrs []net.Addr, err error) {
	if second, ok := h.secondAddr(); ok {
		for _, ip := range []netip.Addr{h.addr, second} {
			addrs = append(addrs, &net.IPNet{IP: ip.AsSlice(), Mask: net.CIDRMask(9, 32)})
		}
	}
	return addrs, nil
}

func (h *host) secondAddr() (netip.Addr, bool) {
	h.network.mu.Lock()
	defer h.network.mu.Unlock()
	addr, ok := h.network.second[h.name]
	return addr, ok
}

// Listen implements [nekton.Network].
func (h *host) Listen(_, address string) (net.Listener, error) {
	name, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, opError("listen", "tcp", err)
	}
	ip := h.addr
	second, hasTwo := h.secondAddr()
	if hasTwo && name == second.String() {
		ip = second
	}
	t, err := h.network.links.Listen(net.JoinHostPort(ip.String(), port))
	if err != nil {
		return nil, opError("listen", "tcp", err)
	}
	s := &socket{Transport: t, host: h, addr: t.LocalAddr(), closed: make(chan struct{})}
	if hasTwo && (name == "" || net.ParseIP(name).IsUnspecified()) {
		if err := h.network.links.ListenAlso(t, second); err != nil {
			return nil, errors.Join(err, t.Close())
		}
		s.addr = netip.AddrPortFrom(netip.IPv4Unspecified(), s.addr.Port())
	}
	if err := h.keep(s); err != nil {
		return nil, err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.nodes[s.addr.String()] = s
	return &listener{s}, nil
}

// ListenPacket implements [nekton.Network]. The address must be that of a listener.
func (h *host) ListenPacket(_, address string) (net.PacketConn, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if s := h.nodes[address]; s != nil {
		return &packets{s}, nil
	}
	return nil, &net.AddrError{Err: "nektontest: no listener at this address", Addr: address}
}

// Dial implements [nekton.Network].
func (h *host) Dial(ctx context.Context, _, address string) (net.Conn, error) {
	h.wait(ctx.Done())
	if h.hasCrashed() {
		return nil, opError("dial", "tcp", net.ErrClosed)
	}
	if err := ctx.Err(); err != nil {
		return nil, opError("dial", "tcp", err)
	}
	addrs, err := transport.Resolve(ctx, h, address)
	if err != nil {
		return nil, opError("dial", "tcp", err)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	pending := &pendingDial{cancel}
	_ = h.keep(pending) // if the process has just crashed, that cancels the dial
	defer h.forget(pending)
	c, err := h.dialer.Dial(ctx, addrs[0])
	if err != nil && h.hasCrashed() {
		return nil, opError("dial", "tcp", net.ErrClosed)
	}
	if err != nil {
		return nil, err
	}
	return h.connect(c)
}

// A pendingDial ends with its process. Package net/http dials without a deadline, and would otherwise outlast the test.
type pendingDial struct{ cancel context.CancelFunc }

func (d *pendingDial) Close() error {
	d.cancel()
	return nil
}

// opError gives an error, unless it is nil, the type that package net returns.
func opError(op, network string, err error) error {
	if err == nil {
		return nil
	}
	return &net.OpError{Op: op, Net: network, Err: err}
}

// connect hands a connection to the process.
func (h *host) connect(c net.Conn) (net.Conn, error) {
	conn := &connection{Conn: c, host: h, closed: make(chan struct{})}
	if err := h.keep(conn); err != nil {
		return nil, err
	}
	return conn, nil
}

// A socket is a port on which the process listens for UDP and TCP.
type socket struct {
	transport.Transport
	host   *host
	addr   netip.AddrPort // the wildcard address if it listens on two
	once   sync.Once
	closed chan struct{}
}

func (s *socket) Close() error {
	s.once.Do(func() { close(s.closed); s.host.forget(s) })
	return s.Transport.Close()
}

type listener struct{ *socket }

func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.addr) }

func (l *listener) Accept() (net.Conn, error) {
	c, err := l.Transport.Accept()
	if err != nil {
		return nil, opError("accept", "tcp", err)
	}
	l.host.wait(l.closed)
	return l.host.connect(c)
}

type packets struct{ *socket }

func (p *packets) ReadFrom(b []byte) (int, net.Addr, error) {
	n, from, err := p.ReadPacket(b)
	p.host.wait(p.closed)
	return n, net.UDPAddrFromAddrPort(from), opError("read", "udp", err)
}

// WriteTo drops the packet while the host is paused, since a stopped process sends nothing.
func (p *packets) WriteTo(b []byte, to net.Addr) (int, error) {
	if p.host.hasCrashed() {
		return 0, opError("write", "udp", net.ErrClosed)
	}
	if p.host.network.pause(p.host.name) != nil {
		return len(b), nil
	}
	return len(b), opError("write", "udp", p.WritePacket(b, transport.AddrOf(to)))
}

func (p *packets) LocalAddr() net.Addr              { return net.UDPAddrFromAddrPort(p.addr) }
func (p *packets) SetDeadline(time.Time) error      { return errors.ErrUnsupported }
func (p *packets) SetReadDeadline(time.Time) error  { return errors.ErrUnsupported }
func (p *packets) SetWriteDeadline(time.Time) error { return errors.ErrUnsupported }

// A connection is a TCP connection of the process.
type connection struct {
	net.Conn
	host   *host
	once   sync.Once
	closed chan struct{}
}

func (c *connection) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.host.wait(c.closed)
	return n, err
}

func (c *connection) Write(b []byte) (int, error) {
	c.host.wait(c.closed)
	if c.host.hasCrashed() {
		return 0, opError("write", "tcp", net.ErrClosed)
	}
	return c.Conn.Write(b)
}

func (c *connection) Close() error {
	c.once.Do(func() { close(c.closed); c.host.forget(c) })
	return c.Conn.Close()
}
