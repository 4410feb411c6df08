package transport

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/transport/network"
)

func TestANetworkRejectsInvalidAddresses(t *testing.T) {
	n := NewNetwork()
	listenIn(t, n, "10.0.0.1:7")
	for _, tt := range []struct {
		addr string
		want string
	}{
		{"", notHostPort},
		{"10.0.0.2", notHostPort},
		{"10.0.0.2:x", badPort},
		{"localhost:7", badIP},
		{":7", badIP},
		{"0.0.0.0:7", unspecified},
		{"[::]:7", unspecified},
		{"10.0.0.1:7", cannotListen},
		{"[::ffff:10.0.0.1]:7", cannotListen},
	} {
		t.Run(tt.addr, func(t *testing.T) {
			if _, err := n.Listen(tt.addr); problemOf(err) != tt.want {
				t.Errorf("%q: got %v, want problem %q", tt.addr, err, tt.want)
			}
		})
	}
	if _, err := n.Listen("10.0.0.1:7"); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("an address that is taken: %v", err)
	}
}

func TestANetworkGivesOutPortsInOrderAndNoneTwice(t *testing.T) {
	n := NewNetwork()
	listenIn(t, n, "10.0.0.1:20001")
	for _, want := range []string{"10.0.0.1:20000", "10.0.0.1:20002", "10.0.0.1:20003"} {
		if got := listenIn(t, n, "10.0.0.1:0").LocalAddr(); got != ap(want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
	n.nextPort = 65535
	for _, want := range []string{"10.0.0.1:65535", "10.0.0.1:20004"} {
		if got := listenIn(t, n, "10.0.0.1:0").LocalAddr(); got != ap(want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}

func TestANodeCanBeRestartedAtItsAddress(t *testing.T) {
	n := NewNetwork()
	listenIn(t, n, "10.0.0.1:7").Close()
	listenIn(t, n, "10.0.0.1:7")
}

// arrives reports whether a packet from a gets to b.
func arrives(t *testing.T, a, b Transport) bool {
	t.Helper()
	before := len(b.(*memNode).packets())
	if err := a.WritePacket([]byte("x"), b.LocalAddr()); err != nil {
		t.Fatal(err)
	}
	return len(b.(*memNode).packets()) > before
}

func TestPacketsGetLostWhereTheRuleSaysAndStreamsDoNot(t *testing.T) {
	n := NewNetwork()
	a, b := listenIn(t, n, "10.0.0.1:7"), listenIn(t, n, "10.0.0.2:7")
	mend := n.Break(network.Fault{Lose: 1, Only: network.Packets, Between: func(from, to *network.Host) bool {
		return from.Addr == a.LocalAddr() && to.Addr == b.LocalAddr()
	}})
	if arrives(t, a, b) {
		t.Error("a packet arrives against the rule")
	}
	if !arrives(t, b, a) {
		t.Error("the other direction is lost too")
	}
	conn, err := a.Dial(within(t), b.LocalAddr())
	if err != nil {
		t.Fatal(err)
	}
	conn.Close()
	mend()
	if !arrives(t, a, b) {
		t.Error("without a rule packets get lost")
	}
}

func TestACutLosesPacketsInItsDirectionAndHoldsUpStreamsInBoth(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := NewNetwork()
		a, b := listenIn(t, n, "10.0.0.1:7"), listenIn(t, n, "10.0.0.2:7")
		held := dialled(t, a, b)
		mend := n.Cut(func(from, to netip.AddrPort) bool { return from == b.LocalAddr() && to == a.LocalAddr() })
		if arrives(t, b, a) || !arrives(t, a, b) {
			t.Error("not exactly the packets from b to a get lost")
		}
		for _, link := range [][2]Transport{{a, b}, {b, a}} {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			begin := time.Now()
			if _, err := link[0].Dial(ctx, link[1].LocalAddr()); !errors.Is(err, context.DeadlineExceeded) || time.Since(begin) != time.Second {
				t.Errorf("dialling over the cut ends after %v with %v", time.Since(begin), err)
			}
			cancel()
		}
		if _, err := held[1].Write([]byte("late")); err != nil {
			t.Error(err)
		}
		time.AfterFunc(time.Second, mend)
		begin := time.Now()
		got := make([]byte, 4)
		if _, err := io.ReadFull(held[0], got); err != nil || string(got) != "late" || time.Since(begin) < time.Second ||
			time.Since(begin) > 3*time.Second {
			t.Errorf("what was written meanwhile arrives after %v as %q, %v", time.Since(begin), got, err)
		}
		dialled(t, b, a)
	})
}

// dialled is both ends of a stream from a to b.
func dialled(t *testing.T, a, b Transport) [2]net.Conn {
	t.Helper()
	one, err := a.Dial(context.Background(), b.LocalAddr())
	if err != nil {
		t.Fatal(err)
	}
	two, err := b.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		one.Close()
		two.Close()
	})
	return [2]net.Conn{one, two}
}

func TestAFullQueueDropsPacketsAndCountsThem(t *testing.T) {
	n := NewNetwork()
	a, b := listenIn(t, n, "10.0.0.1:7"), listenIn(t, n, "10.0.0.2:7")
	for range networkQueue + 3 {
		if err := a.WritePacket([]byte("x"), b.LocalAddr()); err != nil {
			t.Fatal(err)
		}
	}
	if got := b.Stats().PacketsDropped; got != 3 {
		t.Errorf("%d packets dropped, want 3", got)
	}
}

func TestAPacketIsACopy(t *testing.T) {
	n := NewNetwork()
	a, b := listenIn(t, n, "10.0.0.1:7"), listenIn(t, n, "10.0.0.2:7")
	sent := []byte("before")
	if err := a.WritePacket(sent, b.LocalAddr()); err != nil {
		t.Fatal(err)
	}
	copy(sent, "after!")
	got := make([]byte, 100)
	size, _, err := b.ReadPacket(got)
	if err != nil || string(got[:size]) != "before" {
		t.Errorf("got %q, %v", got[:size], err)
	}
}

func TestAStreamThatNobodyHasAcceptedIsResetWhenTheNodeCloses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := NewNetwork()
		a, b := listenIn(t, n, "10.0.0.1:7"), listenIn(t, n, "10.0.0.2:7")
		conn, err := a.Dial(context.Background(), b.LocalAddr())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		b.Close()
		if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("a stream that was never accepted: %v", err)
		}
		if _, err := a.Dial(context.Background(), b.LocalAddr()); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("dialling who has closed: %v", err)
		}
	})
}

func TestAStreamInMemoryEndsLikeOneOfTCP(t *testing.T) {
	one, two := conns(t)
	if _, err := one.Write([]byte("last words")); err != nil {
		t.Fatal(err)
	}
	one.Close()
	heard, err := io.ReadAll(two)
	if err != nil || string(heard) != "last words" {
		t.Errorf("what was written before closing arrives as %q, %v", heard, err)
	}
	if _, err := two.Write([]byte("x")); !errors.Is(err, syscall.EPIPE) {
		t.Errorf("writing to who closed: %v", err)
	}
	two.Close()
	if _, err := two.Read(make([]byte, 1)); !errors.Is(err, net.ErrClosed) {
		t.Errorf("reading what we closed: %v", err)
	}
	if two.LocalAddr().String() != one.RemoteAddr().String() || two.RemoteAddr().String() != one.LocalAddr().String() {
		t.Error("the two ends disagree about their addresses")
	}
}

func TestANewDeadlineAppliesToAPendingCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		one, two := conns(t)
		defer two.Close()
		defer one.Close()
		begin := time.Now()
		one.SetWriteDeadline(begin.Add(2 * time.Second))
		n, err := one.Write(make([]byte, 2*pipeBuffer))
		if n != pipeBuffer || time.Since(begin) != 2*time.Second || err == nil {
			t.Errorf("wrote %d bytes in %v, %v", n, time.Since(begin), err)
		}
		two.SetReadDeadline(time.Now().Add(time.Hour))
		one.SetReadDeadline(time.Now().Add(time.Hour))
		time.AfterFunc(time.Second, func() { one.SetReadDeadline(time.Now()) })
		begin = time.Now()
		if _, err := one.Read(make([]byte, 1)); err == nil || time.Since(begin) != time.Second {
			t.Errorf("a deadline that is moved forward ends reading after %v, %v", time.Since(begin), err)
		}
	})
}

// conns is a stream in memory, both ends.
func conns(t testing.TB) (dialled, accepted net.Conn) {
	t.Helper()
	n := NewNetwork()
	a, b := listenIn(t, n, "10.0.0.1:7"), listenIn(t, n, "10.0.0.2:7")
	dialled, err := a.Dial(context.Background(), b.LocalAddr())
	if err != nil {
		t.Fatal(err)
	}
	if accepted, err = b.Accept(); err != nil {
		t.Fatal(err)
	}
	return dialled, accepted
}
