package main

import (
	"context"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/nekton-go/nekton"
)

// latency is how long a packet takes in memory.
const latency = 500 * time.Microsecond

// headers are those of IP and UDP, which the network carries, too. Bytes.
const headers = 20 + 8

// A host is a network in memory as one member sees it. It counts what the member sends.
type host struct {
	nekton.Network
	firewall       *firewall
	addr           string       // where it listens
	packets, bytes atomic.Int64 // bytes with the headers of packets, and those of streams without
	dials          atomic.Int64 // TCP connections that it has tried to open
	accepts        atomic.Int64 // and those that it has accepted
	delay          atomic.Int64 // each packet is late by a random time up to this. Nanoseconds

	mu      sync.Mutex // guards what follows
	crashed bool
	sockets []io.Closer
}

// crash ends the process of the member: the system closes all its sockets, and nobody says goodbye.
func (h *host) crash() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.crashed = true
	for _, s := range h.sockets {
		_ = s.Close()
	}
}

// keep notes a socket that the member has opened. It is closed at once if the member has crashed.
func (h *host) keep(s io.Closer) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.sockets = append(h.sockets, s); h.crashed {
		_ = s.Close()
	}
}

// forgetConnections releases the connections that were kept for a crash, so that closed ones do not count as the member's heap.
func (h *host) forgetConnections() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.sockets = slices.DeleteFunc(h.sockets, func(s io.Closer) bool {
		_, isConnection := s.(net.Conn)
		return isConnection
	})
}

func (h *host) Listen(network, address string) (net.Listener, error) {
	l, err := h.Network.Listen(network, address)
	if err != nil {
		return nil, err
	}
	h.keep(l)
	h.addr = l.Addr().String()
	return &listener{l, h}, nil
}

type listener struct {
	net.Listener
	host *host
}

func (l *listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err == nil {
		l.host.keep(c)
		l.host.accepts.Add(1)
	}
	return c, err
}

func (h *host) ListenPacket(network, address string) (net.PacketConn, error) {
	c, err := h.Network.ListenPacket(network, address)
	if err != nil {
		return nil, err
	}
	h.keep(c)
	return &packets{c, h}, nil
}

func (h *host) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	h.dials.Add(1)
	if err := h.firewall.checkDial(ctx, h, address); err != nil {
		return nil, err
	}
	c, err := h.Network.Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	h.keep(c)
	return &stream{c, h}, nil
}

type packets struct {
	net.PacketConn
	host *host
}

func (p *packets) WriteTo(b []byte, to net.Addr) (int, error) {
	p.host.packets.Add(1)
	p.host.bytes.Add(int64(len(b)) + headers)
	b = append([]byte(nil), b...)
	time.AfterFunc(latency+time.Duration(rand.Int64N(p.host.delay.Load()+1)), func() { _, _ = p.PacketConn.WriteTo(b, to) })
	return len(b), nil
}

// A stream counts both ways, at the end that has dialled.
type stream struct {
	net.Conn
	host *host
}

func (s *stream) Read(b []byte) (int, error) {
	n, err := s.Conn.Read(b)
	s.host.bytes.Add(int64(n))
	return n, err
}

func (s *stream) Write(b []byte) (int, error) {
	s.host.bytes.Add(int64(len(b)))
	return s.Conn.Write(b)
}

// A carrier lets memberlist use a host.
type carrier struct {
	host     *host
	listener net.Listener
	socket   net.PacketConn
	packets  chan *memberlist.Packet
	streams  chan net.Conn
	closed   chan struct{} // by Shutdown, after which memberlist stops reading the other two
}

func newCarrier(h *host) (*carrier, error) {
	c := &carrier{host: h, packets: make(chan *memberlist.Packet), streams: make(chan net.Conn), closed: make(chan struct{})}
	var err error
	if c.listener, err = h.Listen("tcp", ":7946"); err != nil {
		return nil, err
	}
	if c.socket, err = h.ListenPacket("udp", c.listener.Addr().String()); err != nil {
		return nil, err
	}
	go c.read()
	go c.accept()
	return c, nil
}

func (c *carrier) read() {
	b := make([]byte, 1<<16)
	for {
		n, from, err := c.socket.ReadFrom(b)
		if err != nil {
			return
		}
		select {
		case c.packets <- &memberlist.Packet{Buf: slices.Clone(b[:n]), From: from, Timestamp: time.Now()}:
		case <-c.closed:
			return
		}
	}
}

func (c *carrier) accept() {
	for {
		conn, err := c.listener.Accept()
		if err != nil {
			return
		}
		select {
		case c.streams <- conn:
		case <-c.closed:
			return
		}
	}
}

func (c *carrier) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	at := netip.MustParseAddrPort(c.listener.Addr().String())
	return at.Addr().AsSlice(), int(at.Port()), nil
}

func (c *carrier) WriteTo(b []byte, addr string) (time.Time, error) {
	to, err := netip.ParseAddrPort(addr)
	if err == nil {
		_, err = c.socket.WriteTo(b, net.UDPAddrFromAddrPort(to))
	}
	return time.Now(), err
}

func (c *carrier) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return c.host.Dial(ctx, "tcp", addr)
}

func (c *carrier) PacketCh() <-chan *memberlist.Packet { return c.packets }
func (c *carrier) StreamCh() <-chan net.Conn           { return c.streams }

// Shutdown is called once, by memberlist.
func (c *carrier) Shutdown() error {
	c.host.crash()
	close(c.closed)
	return nil
}
