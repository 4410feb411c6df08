//go:build go1.25

package nekton_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/status"
)

// brittle is a network whose first connection breaks after the node has read a given number of bytes. If once is set, it opens no
// other connection, and those that it accepts break after its first reply.
type brittle struct {
	nekton.Network
	bytes  int
	once   bool
	dialed atomic.Bool
	broke  atomic.Bool
}

func (b *brittle) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	first := !b.dialed.Swap(true)
	if !first && b.once {
		return nil, io.ErrClosedPipe
	}
	conn, err := b.Network.Dial(ctx, network, address)
	if first && err == nil {
		conn = &brittleConn{conn, b}
	}
	return conn, err
}

func (b *brittle) Listen(network, address string) (net.Listener, error) {
	l, err := b.Network.Listen(network, address)
	if b.once {
		l = hangsUp{l}
	}
	return l, err
}

type hangsUp struct{ net.Listener }

func (l hangsUp) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return oneReply{conn}, err
}

type oneReply struct{ net.Conn }

func (c oneReply) Write(b []byte) (int, error) {
	defer c.Close()
	return c.Conn.Write(b)
}

type brittleConn struct {
	net.Conn
	network *brittle
}

func (c *brittleConn) Read(b []byte) (int, error) {
	if c.network.bytes == 0 {
		c.network.broke.Store(true)
		return 0, io.EOF
	}
	n, err := c.Conn.Read(b[:min(len(b), c.network.bytes)])
	c.network.bytes -= n
	return n, err
}

func (c *cluster) waitJoined(n *nekton.Node, limit time.Duration) {
	c.Helper()
	ctx, cancel := context.WithTimeout(c.Context(), limit)
	defer cancel()
	if err := n.WaitJoined(ctx); err != nil {
		c.Fatalf("%s lists %v: %v", n, n.Members(), err)
	}
	ready := httptest.NewRecorder()
	if status.Handler(n).ServeHTTP(ready, httptest.NewRequest("GET", "/ready", nil)); ready.Code != http.StatusOK {
		c.Fatalf("/ready of %s: %d %s", n, ready.Code, ready.Body)
	}
}

func TestWaitJoinedReturnsWhereverTheFirstConnectionBreaks(t *testing.T) {
	publish := func(config *nekton.Config) { config.Values = map[string]any{"role": "web"} }
	for _, size := range []int{1, 2} {
		for bytes, broke := 0, true; broke; bytes += 13 {
			virtual(t, size, publish, func(c *cluster) {
				time.Sleep(3 * time.Second) // gossip has nothing more to say
				network := &brittle{bytes: bytes}
				n := c.start(func(config *nekton.Config) {
					network.Network, config.Network, config.Join = config.Network, network, []string{"10.0.0.1"}
				})
				c.waitJoined(n, 5*time.Second)
				for _, other := range c.nodes[:size] {
					if role := read[string](n, other, "role"); role != "web" {
						c.Errorf("after a break at byte %d, WaitJoined returned before the value of %s was known", bytes, other)
					}
				}
				broke = network.broke.Load()
			})
		}
	}
}

// No push-pull completes. The two meet through a ping over TCP, and probes show that they have the same membership list.
func TestWaitJoinedNeedsNoSecondConnectionIfTheListsAgree(t *testing.T) {
	virtual(t, 1, nil, func(c *cluster) {
		c.waitJoined(c.start(func(config *nekton.Config) {
			config.Network, config.Join = &brittle{Network: config.Network, once: true}, []string{"10.0.0.1"}
		}), 5*time.Second)
	})
}

func TestWaitJoinedReturnsWhenNodesStartTogether(t *testing.T) {
	for range 40 {
		virtual(t, 0, nil, func(c *cluster) {
			for i := range 5 {
				if err := c.start(nil).Set("id", fmt.Sprint(i)); err != nil {
					c.Fatal(err)
				}
			}
			for _, n := range c.nodes {
				c.waitJoined(n, 5*time.Second)
			}
		})
	}
}

func TestANodeThatIsIsolatedLaterHasStillJoined(t *testing.T) {
	virtual(t, 2, nil, func(c *cluster) {
		time.Sleep(time.Second)
		c.Split([]string{"n0"})
		c.until(time.Minute, "each is alone", func() bool { return c.all(1) })
		c.waitJoined(c.nodes[1], time.Second)
	})
}

// trickle is a network on which the node reads 10 kB a second from the connections that it opens.
type trickle struct{ nekton.Network }

func (t trickle) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := t.Network.Dial(ctx, network, address)
	return trickleConn{conn}, err
}

type trickleConn struct{ net.Conn }

func (c trickleConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b[:min(len(b), 1000)])
	time.Sleep(time.Duration(n) * 100 * time.Microsecond)
	return n, err
}

func TestWaitJoinedBlamesASlowLinkAndNotAdvertise(t *testing.T) {
	virtual(t, 1, func(config *nekton.Config) { config.Values = map[string]any{"large": make([]byte, 50_000)} }, func(c *cluster) {
		n := c.start(func(config *nekton.Config) {
			config.Network, config.Join = trickle{config.Network}, []string{"10.0.0.1"}
		})
		ctx, cancel := context.WithTimeout(c.Context(), time.Second)
		defer cancel()
		if err := n.WaitJoined(ctx); err == nil || !strings.Contains(err.Error(), "the link may be slow") {
			c.Error(err)
		}
		c.waitJoined(n, 2*time.Second)
	})
}
