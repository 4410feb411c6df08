//go:build go1.25

package chaos

import (
	"bytes"
	"context"
	"math"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/nekton-go/nekton"
)

// links are the faults that nektontest lacks: latency, and connections that break at any byte.
type links struct {
	latency  time.Duration // the most that a packet or a write takes
	breaking atomic.Bool
}

func (l *links) delay() time.Duration {
	if l.latency == 0 {
		return 0
	}
	return rand.N(l.latency)
}

// wrap gives a connection a number of bytes after which it breaks, if connections are breaking then.
func (l *links) wrap(c net.Conn, err error) (net.Conn, error) {
	if err != nil {
		return nil, err
	}
	wrapped := &conn{Conn: c, links: l}
	wrapped.left.Store(int64(math.Exp2(13 * rand.Float64())))
	return wrapped, nil
}

// A network is a host of nektontest behind the links.
type network struct {
	nekton.Network
	*links
}

func (n network) LookupNetIP(ctx context.Context, family, host string) ([]netip.Addr, error) {
	return n.Network.(interface {
		LookupNetIP(context.Context, string, string) ([]netip.Addr, error)
	}).LookupNetIP(ctx, family, host)
}

func (n network) Dial(ctx context.Context, protocol, address string) (net.Conn, error) {
	return n.wrap(n.Network.Dial(ctx, protocol, address))
}

func (n network) Listen(protocol, address string) (net.Listener, error) {
	l, err := n.Network.Listen(protocol, address)
	return listener{l, n.links}, err
}

func (n network) ListenPacket(protocol, address string) (net.PacketConn, error) {
	p, err := n.Network.ListenPacket(protocol, address)
	return packetConn{p, n.links}, err
}

type listener struct {
	net.Listener
	*links
}

func (l listener) Accept() (net.Conn, error) { return l.wrap(l.Listener.Accept()) }

type packetConn struct {
	net.PacketConn
	*links
}

func (p packetConn) WriteTo(b []byte, to net.Addr) (int, error) {
	if p.latency == 0 {
		return p.PacketConn.WriteTo(b, to)
	}
	packet := bytes.Clone(b)
	time.AfterFunc(p.delay(), func() { _, _ = p.PacketConn.WriteTo(packet, to) })
	return len(b), nil
}

type conn struct {
	net.Conn
	*links
	left atomic.Int64 // bytes that can still be written
}

func (c *conn) Write(b []byte) (int, error) {
	time.Sleep(c.delay())
	left := c.left.Add(-int64(len(b)))
	if left >= 0 || !c.breaking.Load() {
		return c.Conn.Write(b)
	}
	n, _ := c.Conn.Write(b[:max(0, int64(len(b))+left)])
	_ = c.Close()
	return n, syscall.ECONNRESET
}
