package diagnosis

import (
	"context"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/report"
)

// A hostNetwork is all that a host of package nektontest offers.
type hostNetwork interface {
	nekton.Network
	InterfaceAddrs() ([]net.Addr, error)
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
}

// A busyHost imitates a long run queue. A goroutine that has blocked on a socket waits for its turn, and then reads all that has arrived.
// So the process answers in bursts, and its sockets are served at different times. Nothing is lost.
type busyHost struct {
	hostNetwork
	wait atomic.Int64
}

// awaitTurn follows a call that began at the given time. In virtual time, only a call that blocks takes any.
func (h *busyHost) awaitTurn(began time.Time) {
	if time.Now().After(began) {
		time.Sleep(time.Duration(h.wait.Load()))
	}
}

func (h *busyHost) ListenPacket(network, address string) (net.PacketConn, error) {
	socket, err := h.hostNetwork.ListenPacket(network, address)
	return busySocket{socket, h}, err
}

func (h *busyHost) Listen(network, address string) (net.Listener, error) {
	listener, err := h.hostNetwork.Listen(network, address)
	return busyListener{listener, h}, err
}

type busySocket struct {
	net.PacketConn
	host *busyHost
}

func (s busySocket) ReadFrom(b []byte) (int, net.Addr, error) {
	defer s.host.awaitTurn(time.Now())
	return s.PacketConn.ReadFrom(b)
}

type busyListener struct {
	net.Listener
	host *busyHost
}

func (l busyListener) Accept() (net.Conn, error) {
	defer l.host.awaitTurn(time.Now())
	return l.Listener.Accept()
}

// starve restarts a node on a busy host. The shortage begins when the node has rejoined.
func (w *world) starve(name string, wait time.Duration) {
	host := &busyHost{hostNetwork: w.Host(name).(hostNetwork)}
	w.stop(name, true)
	w.start(name, settings{network: host})
	time.Sleep(10 * time.Second)
	host.wait.Store(int64(wait))
	w.waits[name] = wait
	w.mu.Lock()
	defer w.mu.Unlock()
	stop := w.stops[name]
	w.stops[name] = func(graceful bool) {
		host.wait.Store(0)
		stop(graceful)
	}
}

// measured is a source whose nodes report their waits, which they cannot measure in virtual time.
type measured struct {
	report.Source
	waits map[string]time.Duration
}

func (s measured) Inspect(ctx context.Context, address string, q report.Question) (report.Answer, error) {
	a, err := s.Source.Inspect(ctx, address, q)
	a.Late = s.waits[a.Name]
	return a, err
}
