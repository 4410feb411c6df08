package chaos

import (
	"context"
	"math"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync/atomic"
	"syscall"

	"github.com/nekton-go/nekton"
)

// A host is the network of a process in nektontest.
type host interface {
	nekton.Network
	LookupNetIP(ctx context.Context, family, name string) ([]netip.Addr, error)
	InterfaceAddrs() ([]net.Addr, error)
}

// A breakingHost adds the one fault that nektontest lacks: connections that break at any byte.
type breakingHost struct {
	host
	breaking *atomic.Bool
}

func (h breakingHost) Dial(ctx context.Context, protocol, address string) (net.Conn, error) {
	return h.wrap(h.host.Dial(ctx, protocol, address))
}

func (h breakingHost) Listen(protocol, address string) (net.Listener, error) {
	l, err := h.host.Listen(protocol, address)
	return breakingListener{l, h}, err
}

// wrap gives a connection a number of bytes after which it breaks, if connections are breaking then.
func (h breakingHost) wrap(c net.Conn, err error) (net.Conn, error) {
	if err != nil {
		return nil, err
	}
	wrapped := &breakingConn{Conn: c, breaking: h.breaking}
	wrapped.left.Store(int64(math.Exp2(13 * rand.Float64())))
	return wrapped, nil
}

type breakingListener struct {
	net.Listener
	host breakingHost
}

func (l breakingListener) Accept() (net.Conn, error) { return l.host.wrap(l.Listener.Accept()) }

type breakingConn struct {
	net.Conn
	breaking *atomic.Bool
	left     atomic.Int64 // bytes that can still be written
}

func (c *breakingConn) Write(b []byte) (int, error) {
	left := c.left.Add(-int64(len(b)))
	if left >= 0 || !c.breaking.Load() {
		return c.Conn.Write(b)
	}
	n, _ := c.Conn.Write(b[:max(0, int64(len(b))+left)])
	_ = c.Close()
	return n, syscall.ECONNRESET
}
