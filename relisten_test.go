//go:build go1.25

package nekton_test

import (
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
)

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
			if c.log.count("listening again has failed") != 1 || c.log.count("ulimit") > 0 {
				c.Errorf("%v: the log does not say once that the listener is lost, or blames ulimit", cause)
			}
			fragile.taken.Store(false)
			c.start(nil)
			c.until(2*time.Second, "a new node joins through it", func() bool { return c.all(3) })
		})
	}
}
