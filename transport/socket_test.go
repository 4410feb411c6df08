package transport

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"runtime"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestABadListenAddressIsAnErrorAndNeverAnotherAddress(t *testing.T) {
	taken := listen(t, "127.0.0.1:0")
	for _, tt := range []struct {
		addr string
		want string
	}{
		{"", notHostPort},
		{"nonsense", notHostPort},
		{"127.0.0.1", notHostPort},
		{"127.0.0.1:x", badPort},
		{"127.0.0.1:70000", badPort},
		{"127.0.0.300:0", badIP},
		{"unknown.example:0", unknownHost},
		{"192.0.2.1:0", cannotListen}, // a documentation address, on no machine
		{taken.LocalAddr().String(), cannotListen},
	} {
		t.Run(tt.addr, func(t *testing.T) {
			s, err := Listen(within(t), names{}, tt.addr)
			if problemOf(err) != tt.want {
				t.Errorf("got %v, want problem %q", err, tt.want)
			}
			if s != nil {
				t.Errorf("listens on %v", s.LocalAddr())
				s.Close()
			}
		})
	}
}

func TestListeningOnAllInterfacesIsReachableOnLoopback(t *testing.T) {
	v6 := len(hosts(t)) > 1
	for _, tt := range []struct {
		addr      string
		bound     string
		reachable []string
		not       []string
		needs6    bool
	}{
		{addr: "0.0.0.0:0", bound: "0.0.0.0", reachable: []string{"127.0.0.1"}, not: []string{"::1"}},
		{addr: ":0", bound: "::", reachable: []string{"::1", "127.0.0.1"}, needs6: true},
		{addr: "[::]:0", bound: "::", reachable: []string{"::1", "127.0.0.1"}, needs6: true},
		{addr: "loopback.example:0", bound: "127.0.0.1", reachable: []string{"127.0.0.1"}},
	} {
		t.Run(tt.addr, func(t *testing.T) {
			if tt.needs6 && !v6 {
				t.Skip("no IPv6 on this machine")
			}
			r := names{"loopback.example": {"127.0.0.1"}}
			s, err := Listen(within(t), r, tt.addr)
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			if got := s.LocalAddr().Addr().String(); got != tt.bound {
				t.Errorf("bound to %v, want %s", s.LocalAddr(), tt.bound)
			}
			in := inbox(t, s, PacketBuffer)
			for _, host := range tt.reachable {
				peer := listen(t, net.JoinHostPort(host, "0"))
				to := netip.AddrPortFrom(netip.MustParseAddr(host), s.LocalAddr().Port())
				if err := peer.WritePacket([]byte("hello"), to); err != nil {
					t.Fatal(err)
				}
				if got, want := receives(t, "a packet", in), peer.LocalAddr().String()+" hello"; got != want {
					t.Errorf("got %q, want %q", got, want)
				}
				// And back to the address it came from.
				back := inbox(t, peer, PacketBuffer)
				if err := s.WritePacket([]byte("you too"), peer.LocalAddr()); err != nil {
					t.Fatal(err)
				}
				receives(t, "an answer", back)
				conn, err := peer.Dial(within(t), to)
				if err != nil {
					t.Fatal(err)
				}
				conn.Close()
			}
			for _, host := range tt.not {
				peer := listen(t, "127.0.0.1:0")
				to := netip.AddrPortFrom(netip.MustParseAddr(host), s.LocalAddr().Port())
				if conn, err := peer.Dial(within(t), to); err == nil {
					conn.Close()
					t.Errorf("%s is reachable at %v", tt.addr, to)
				}
			}
		})
	}
}

func TestAnEphemeralPortIsTheSameForPacketsAndStreams(t *testing.T) {
	var open []*Socket
	for range 50 {
		s := listen(t, "127.0.0.1:0")
		open = append(open, s)
		if s.LocalAddr().Port() == 0 || AddrOf(s.tcp.Addr()) != s.LocalAddr() {
			t.Fatalf("packets on %v, streams on %v", s.LocalAddr(), s.tcp.Addr())
		}
	}
	for _, s := range open {
		s.Close()
	}
}

// A fakeListener has a port, and counts itself in open until it is closed.
type fakeListener struct {
	net.Listener
	port uint16
	open *int
}

func (l fakeListener) Addr() net.Addr { return &net.TCPAddr{Port: int(l.port)} }
func (l fakeListener) Close() error   { *l.open--; return nil }

// The system hands out consecutive TCP ports from 50000, as Windows does.
func TestPortZeroFindsAPortForBothProtocols(t *testing.T) {
	errTCP, errUDP := errors.New("TCP port is taken"), errors.New("UDP port is taken")
	for _, c := range []struct {
		name          string
		port          uint16
		udpTakenBelow int // from 50000
		tcpFails      func(try int) bool
		want          error
		least, most   int
	}{
		{name: "the first port is free", least: 1, most: 1},
		{name: "two ports are taken", udpTakenBelow: 50002, least: 3, most: 3},
		{name: "a block is reserved", udpTakenBelow: 50500, least: systemTries + 1, most: portTries},
		{name: "random ports are taken for TCP", udpTakenBelow: 50500, least: 11, most: portTries,
			tcpFails: func(try int) bool { return try > systemTries && try <= 10 }},
		{name: "no port is found", udpTakenBelow: 50500, want: errUDP, least: portTries, most: portTries,
			tcpFails: func(try int) bool { return try > systemTries }},
		{name: "the address is unusable", want: errTCP, least: 1, most: 1, tcpFails: func(int) bool { return true }},
		{name: "a given port is not replaced", port: 50000, udpTakenBelow: 50001, want: errUDP, least: 1, most: 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			tries, open := 0, 0
			tcp := func(port uint16) (net.Listener, error) {
				if tries++; c.tcpFails != nil && c.tcpFails(tries) {
					return nil, errTCP
				}
				open++
				return fakeListener{port: cmp.Or(port, uint16(49999+tries)), open: &open}, nil
			}
			var bound uint16
			l, _, err := onOnePort(c.port, tcp, func(port uint16) (*net.UDPConn, error) {
				if port >= 50000 && int(port) < c.udpTakenBelow {
					return nil, errUDP
				}
				bound = port
				return new(net.UDPConn), nil
			})
			if err == nil && AddrOf(l.Addr()).Port() == bound && bound >= firstDynamicPort {
				l.Close()
			}
			if !errors.Is(err, c.want) || tries < c.least || tries > c.most || open != 0 {
				t.Errorf("%v after %d tries, with UDP on port %d and %d other listeners open", err, tries, bound, open)
			}
		})
	}
}

func TestAPortTakenForPacketsAloneIsAnErrorThatLeavesNothingBound(t *testing.T) {
	free := listen(t, "127.0.0.1:0")
	at := free.LocalAddr().String()
	free.Close()
	udp, err := net.ListenPacket("udp4", at)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Listen(within(t), nil, at); problemOf(err) != cannotListen {
		t.Fatalf("got %v", err)
	}
	udp.Close()
	listenAgain(t, at)
}

// A flakyListener fails a number of times before each connection.
type flakyListener struct {
	net.Listener
	mu       sync.Mutex
	failures int
}

func (l *flakyListener) Accept() (net.Conn, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.failures > 0 {
		l.failures--
		return nil, errors.New("too many open files")
	}
	conn, other := net.Pipe()
	other.Close()
	return conn, nil
}

// 127.255.255.255 reaches all of the loopback network, where packages that allow it send packets to all sockets of a port.
func TestPacketsGoToOneHost(t *testing.T) {
	s, err := Listen(t.Context(), nil, "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := s.WritePacket([]byte("x"), netip.MustParseAddrPort("127.255.255.255:9")); !errors.Is(err, syscall.EACCES) &&
		runtime.GOOS == "linux" {
		t.Errorf("a packet to all hosts: %v", err)
	}
}

func TestAcceptOutlivesErrorsOfTheSystem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &flakyListener{failures: 100}
		failed := 0
		count := func(error) { failed++ }
		conn, err := accept(t.Context(), l, count)
		if err != nil {
			t.Fatal(err)
		}
		conn.Close()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		l.failures = 1 << 30
		if _, err := accept(ctx, l, count); !errors.Is(err, net.ErrClosed) {
			t.Errorf("closed during a pause: %v", err)
		}
		if spent := 1<<30 - l.failures; spent > 20 || failed != 100+spent {
			t.Errorf("%d attempts in a second, and %d errors are told", spent, failed)
		}
	})
}

func TestConcurrentPacketsAndCloseAreSafe(t *testing.T) {
	a, b := listen(t, "127.0.0.1:0"), listen(t, "127.0.0.1:0")
	in := inbox(t, b, PacketBuffer)
	var senders sync.WaitGroup
	for range 4 {
		senders.Go(func() {
			for range 200 {
				if err := a.WritePacket([]byte("x"), b.LocalAddr()); err != nil {
					if !errors.Is(err, net.ErrClosed) {
						t.Error(err)
					}
					return
				}
			}
		})
	}
	receives(t, "a packet", in)
	for range 2 {
		senders.Go(func() { a.Close() })
	}
	senders.Wait()
}

func TestThePacketPathDoesNotAllocate(t *testing.T) {
	a, b := listen(t, "127.0.0.1:0"), listen(t, "127.0.0.1:0")
	payload, buf := make([]byte, 1400), make([]byte, PacketBuffer)
	allocs := testing.AllocsPerRun(200, func() {
		if err := a.WritePacket(payload, b.LocalAddr()); err != nil {
			t.Error(err)
		}
		if n, from, err := b.ReadPacket(buf); n != len(payload) || from != a.LocalAddr() || err != nil {
			t.Errorf("got %d bytes from %v, %v", n, from, err)
		}
	})
	if allocs != 0 {
		t.Errorf("%v allocations to send and receive a packet", allocs)
	}
}

func BenchmarkPacket(b *testing.B) {
	payload, buf := make([]byte, 1400), make([]byte, PacketBuffer)
	roundTrip := func(b *testing.B, one, two Transport) {
		b.ReportAllocs()
		b.SetBytes(int64(len(payload)))
		for b.Loop() {
			if err := one.WritePacket(payload, two.LocalAddr()); err != nil {
				b.Fatal(err)
			}
			if _, _, err := two.ReadPacket(buf); err != nil {
				b.Fatal(err)
			}
		}
	}
	// One full packet over loopback, sent and received by one goroutine: the cost
	// of two system calls, without any waking up.
	b.Run("medium=socket", func(b *testing.B) {
		roundTrip(b, listen(b, "127.0.0.1:0"), listen(b, "127.0.0.1:0"))
	})
	b.Run("medium=memory", func(b *testing.B) {
		n := NewNetwork()
		roundTrip(b, listenIn(b, n, "10.0.0.1:7"), listenIn(b, n, "10.0.0.2:7"))
	})
}
