package transport

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// An exhaustedTransport has no file descriptors left to dial.
type exhaustedTransport struct {
	Transport
	acceptFailed func()
}

func (e *exhaustedTransport) OnExhausted(f func()) { e.acceptFailed = f }

func (*exhaustedTransport) Dial(context.Context, netip.AddrPort) (net.Conn, error) {
	return nil, syscall.EMFILE
}

func TestIdleConnectionsGiveWayWhenDescriptorsRunOut(t *testing.T) {
	for _, inDial := range []bool{true, false} {
		t.Run(fmt.Sprint("inDial=", inDial), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := NewNetwork()
				exhausted := &exhaustedTransport{Transport: listenIn(t, n, "10.0.0.2:7")}
				p := &pair{n, NewStreams(listenIn(t, n, "10.0.0.1:7"), StreamsConfig{}), NewStreams(exhausted, StreamsConfig{})}
				defer p.close()
				kept := make(chan bool, 1)
				go p.b.Serve(func(s *Stream) error {
					kept <- s.Keep(s.EndIdleRead)
					return linger(s)
				})
				connect := func(wantKept bool) <-chan error {
					ended := p.begin(linger)
					testkit.Expect(t, "the connection is kept", <-kept, wantKept)
					synctest.Wait()
					return ended
				}

				idle := connect(true)
				time.Sleep(idleAfter)
				recent := connect(true)
				if inDial {
					expectError(t, "Open", p.b.Open(t.Context(), ap("10.0.0.1:7"), linger), syscall.EMFILE)
				} else {
					exhausted.acceptFailed()
				}
				synctest.Wait()
				testkit.Expect(t, "the idle connection has ended", len(idle) > 0, true)
				testkit.Expect(t, "the recent connection has ended", len(recent) > 0, false)

				connect(false)
				time.Sleep(exhaustionPause)
				connect(true)
			})
		})
	}
}
