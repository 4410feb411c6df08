package main

import (
	"log/slog"
	"net"
	"net/netip"
	"testing"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/transport"
)

// An aliasedHost shows connections from 127.0.0.1, the default source on loopback, as those of an address that no member has.
type aliasedHost struct{ dialer }

func (*aliasedHost) ListenPacket(network, address string) (net.PacketConn, error) {
	return net.ListenPacket(network, address)
}

func (*aliasedHost) Listen(network, address string) (net.Listener, error) {
	l, err := net.Listen(network, address)
	return aliasedListener{l}, err
}

type aliasedListener struct{ net.Listener }

func (l aliasedListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err == nil && transport.AddrOf(conn.RemoteAddr()).Addr().String() == "127.0.0.1" {
		conn = strangerConn{conn}
	}
	return conn, err
}

type strangerConn struct{ net.Conn }

func (strangerConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 1} }

// .ci/doctor runs the whole commands on a real alias.
func TestCommandsConnectFromTheAddressOfALocalMember(t *testing.T) {
	n, err := nekton.Start(nekton.Config{Name: "a", Listen: "127.0.0.2:0", Network: new(aliasedHost), Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Skip("this system has no second loopback address:", err)
	}
	defer n.Kill()
	for own, isTrusted := range map[string]bool{"127.0.0.2/8": true, "127.0.0.3/8": false} {
		for _, q := range []report.Question{{}, {Summary: true}} {
			s := &source{cfg: nekton.Config{Join: []string{n.Report().Addr.String()}}}
			a, err := s.connect(t.Context(), q)
			if err != nil {
				t.Fatal(err)
			}
			if !a.Stranger {
				t.Skip("this system connects from the member's address by itself")
			}
			a = s.retryAsMemberHost(t.Context(), q, a, []netip.Prefix{netip.MustParsePrefix(own)})
			_, err = s.forget(t.Context(), []string{"b"})
			if a.Name != "a" || a.Stranger == isTrusted || (err == nil) != isTrusted {
				t.Errorf("on a host with %s: Stranger is %t in the answer of %q, and forget returns %v", own, a.Stranger, a.Name, err)
			}
		}
	}
}
