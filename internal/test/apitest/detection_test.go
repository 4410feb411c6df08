package apitest

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
)

func TestACrashIsDetectedAtOnce(t *testing.T) {
	for _, off := range []bool{false, true} {
		virtual(t, 8, func(c *nekton.Config) { c.Timing.NoIdleStreams = off }, func(c *cluster) {
			time.Sleep(5 * time.Second)
			c.nodes[3].Kill()
			c.nodes = append(c.nodes[:3], c.nodes[4:]...)
			took := c.until(10*time.Second, "all know of the crash", func() bool { return c.all(7) })
			if took > 150*time.Millisecond != off {
				c.Errorf("NoIdleStreams is %v, and all know of a crash after %v", off, took)
			}
		})
	}
}

// A proxy stands in front of a node, and carries all connections to it.
type proxy struct {
	mu    sync.Mutex // guards what follows
	down  bool
	conns []net.Conn
}

func (p *proxy) restart(pause time.Duration) {
	p.mu.Lock()
	p.down = true
	for _, conn := range p.conns {
		conn.Close()
	}
	p.conns = nil
	p.mu.Unlock()
	time.AfterFunc(pause, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.down = false
	})
}

// proxied is a network without packets, where each node is behind a proxy.
type proxied struct {
	withoutUDP
	proxies map[string]*proxy // by the address of the node behind it
}

func (n proxied) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := n.withoutUDP.Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	at, _ := netip.ParseAddrPort(conn.RemoteAddr().String())
	p := n.proxies[at.Addr().String()]
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.down {
		conn.Close()
		return nil, syscall.ECONNREFUSED
	}
	p.conns = append(p.conns, conn)
	return conn, nil
}

// Where all goes by TCP, a proxy that restarts ends all streams of a node that lives, and refuses others.
func TestAProxyThatRestartsKillsNobody(t *testing.T) {
	proxies := map[string]*proxy{}
	for i := range 20 {
		proxies[netip.AddrFrom4([4]byte{10, 0, 0, byte(i)}).String()] = new(proxy)
	}
	virtual(t, 8, func(c *nekton.Config) { c.Network = proxied{withoutUDP{c.Network}, proxies} }, func(c *cluster) {
		time.Sleep(10 * time.Second)
		for _, n := range c.nodes {
			self, _ := n.Member(n.Name())
			proxies[self.Addr.Addr().String()].restart(time.Second)
			time.Sleep(20*time.Second + 137*time.Millisecond)
		}
		for _, p := range proxies {
			p.restart(time.Second)
		}
		time.Sleep(20 * time.Second)
		for _, n := range c.nodes {
			if failed := n.Stats().Failed; failed > 0 {
				c.Errorf("%s has called %d live members dead", n.Name(), failed)
			}
		}
	})
}

func TestACrashDoesNotRaiseTheHealthScoreOfOthers(t *testing.T) {
	for _, tt := range []struct{ size, crash int }{{2, 1}, {3, 2}, {8, 1}, {8, 3}} {
		virtual(t, tt.size, nil, func(c *cluster) {
			time.Sleep(5 * time.Second)
			for _, n := range c.nodes[:tt.crash] {
				n.Kill()
			}
			c.nodes = c.nodes[tt.crash:]
			c.until(10*time.Second, "all know of the crash", func() bool {
				for _, n := range c.nodes {
					if score := n.Stats().HealthScore; score > 0 {
						c.Fatalf("%d of %d crash: %s has the health score %d", tt.crash, tt.size, n.Name(), score)
					}
				}
				return c.all(len(c.nodes))
			})
		})
	}
}

// A fragileNetwork has a TCP listener that can be destroyed while the node runs. Until the node listens again, connections are closed.
type fragileNetwork struct {
	nekton.Network
	inner   net.Listener
	once    sync.Once
	current atomic.Pointer[fragileListener]
	taken   atomic.Bool // another process has the port
}

type fragileListener struct {
	net.Listener
	lost atomic.Pointer[error]
}

func (f *fragileNetwork) Listen(network, address string) (_ net.Listener, err error) {
	f.once.Do(func() { f.inner, err = f.Network.Listen(network, address) })
	if f.taken.Load() {
		return nil, syscall.EADDRINUSE
	}
	l := &fragileListener{Listener: f.inner}
	f.current.Store(l)
	return l, err
}

func (l *fragileListener) Accept() (net.Conn, error) {
	if lost := l.lost.Load(); lost != nil {
		return nil, *lost
	}
	return l.Listener.Accept()
}

func (l *fragileListener) Close() error {
	if l.lost.Load() != nil {
		return nil // the in-memory listener shares its socket with UDP
	}
	return l.Listener.Close()
}

func TestANodeThatLosesItsListenerListensAgain(t *testing.T) {
	for _, cause := range []error{syscall.EINVAL, net.ErrClosed, errors.New("broken")} {
		fragile := new(fragileNetwork)
		virtual(t, 1, func(c *nekton.Config) {
			if fragile.Network == nil {
				fragile.Network, c.Network = c.Network, fragile
			}
		}, func(c *cluster) {
			fragile.taken.Store(true)
			fragile.current.Load().lost.Store(&cause)
			c.start(nil) // its connection ends the call of Accept that is waiting
			time.Sleep(5 * time.Second)
			if c.log.Count("listening again has failed") != 1 || c.log.Count("ulimit") > 0 {
				c.Errorf("%v: the log does not say once that the listener is lost, or blames ulimit", cause)
			}
			fragile.taken.Store(false)
			c.start(nil)
			c.until(2*time.Second, "a new node joins through it", func() bool { return c.all(3) })
		})
	}
}

// A node restarts, and announces an address at which nobody is. It still answers where the process before it has lived.
// Others must not take it for that one.
func TestAProcessDoesNotAnswerForTheOneBefore(t *testing.T) {
	run := func(name string) func(*nekton.Config) {
		return func(c *nekton.Config) { c.Values = map[string]any{"run": name} }
	}
	virtual(t, 3, run("first"), func(c *cluster) {
		time.Sleep(10 * time.Second)
		c.nodes[2].Kill()
		c.nodes = c.nodes[:2]
		next := c.start(func(c *nekton.Config) { run("second")(c); c.Advertise = "10.0.9.9" })
		c.until(3*time.Second, "all list the new process", func() bool {
			return read[string](c.nodes[0], next, "run") == "second" && read[string](c.nodes[1], next, "run") == "second"
		})
	})
}
