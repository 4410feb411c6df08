package transport

import (
	"io"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/transport/network"
)

// twoNodes runs a test in virtual time on a network with two nodes.
func twoNodes(t *testing.T, test func(t *testing.T, n *Network, a, b Transport)) {
	synctest.Test(t, func(t *testing.T) {
		n := NewNetwork()
		test(t, n, listenIn(t, n, "10.0.0.1:7"), listenIn(t, n, "10.0.0.2:7"))
	})
}

func TestASecondAddressWorksUntilItsNodeCloses(t *testing.T) {
	twoNodes(t, func(t *testing.T, n *Network, a, b Transport) {
		second := ap("10.0.1.2:7")
		expectError(t, "ListenAlso", n.ListenAlso(b, second.Addr()), nil)
		expectError(t, "ListenAlso by another node", n.ListenAlso(a, second.Addr()), syscall.EADDRINUSE)
		_, err := a.Dial(t.Context(), second)
		expectError(t, "Dial", err, nil)
		b.Close()
		_, err = a.Dial(t.Context(), second)
		testkit.Expect(t, "Dial is refused after Close", IsRefused(err), true)
		testkit.Expect(t, "ListenAlso after Close", problemOf(n.ListenAlso(b, second.Addr())), cannotListen)
	})
}

func TestLatencyDelaysAConnectionAndLimitsItsThroughput(t *testing.T) {
	twoNodes(t, func(t *testing.T, n *Network, a, b Transport) {
		n.Break(network.Fault{Latency: time.Second})
		began := time.Now()
		ends := dialled(t, a, b)
		testkit.Expect(t, "the time to connect", time.Since(began), 2*time.Second)
		go ends[0].Write(make([]byte, 3*pipeBuffer))
		_, err := io.CopyN(io.Discard, ends[1], 3*pipeBuffer)
		expectError(t, "the transfer", err, nil)
		testkit.Expect(t, "the time until three windows have arrived", time.Since(began), 5*time.Second)
	})
}

func TestCloseAbandonsAPendingDial(t *testing.T) {
	twoNodes(t, func(t *testing.T, n *Network, a, b Transport) {
		n.Break(network.Fault{Latency: time.Second})
		began := time.Now()
		time.AfterFunc(time.Second, func() { a.Close() })
		_, err := a.Dial(t.Context(), b.LocalAddr())
		testkit.Expect(t, "the error of Dial", err, net.ErrClosed)
		testkit.Expect(t, "its duration", time.Since(began), time.Second)

		time.AfterFunc(time.Minute, func() { b.Close() })
		_, err = b.Accept()
		expectError(t, "Accept at the other node", err, net.ErrClosed)
	})
}

func TestAClosedNodeDeliversNoQueuedPacket(t *testing.T) {
	twoNodes(t, func(t *testing.T, _ *Network, a, b Transport) {
		expectError(t, "WritePacket", a.WritePacket([]byte("x"), b.LocalAddr()), nil)
		b.Close()
		for range 20 {
			_, _, err := b.ReadPacket(make([]byte, 2))
			expectError(t, "ReadPacket", err, net.ErrClosed)
		}
	})
}

func TestAFullBacklogResetsFurtherConnections(t *testing.T) {
	twoNodes(t, func(t *testing.T, _ *Network, a, b Transport) {
		var last net.Conn
		for range networkQueue + 1 {
			last, _ = a.Dial(t.Context(), b.LocalAddr())
		}
		_, err := last.Read(make([]byte, 1))
		expectError(t, "Read", err, syscall.ECONNRESET)
		testkit.Expect(t, "it counts as a hang-up", IsHangUp(err), true)
	})
}
