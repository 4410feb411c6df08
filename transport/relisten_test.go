//go:build go1.25

package transport

import (
	"errors"
	"net"
	"testing"
)

func TestASocketListensAgainOnItsPort(t *testing.T) {
	s, err := Listen(t.Context(), nil, "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	kept := s.tcp.(*keptListener)
	lost, _ := kept.state()
	_ = lost.Close()
	for range lostAfter {
		_, err = kept.Accept()
	}
	if !errors.Is(err, ErrListenerLost) {
		t.Fatalf("Accept returns %v, want ErrListenerLost", err)
	}
	conn, err := net.Dial("tcp", s.LocalAddr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	accepted, err := s.Accept()
	if err != nil {
		t.Fatal(err)
	}
	_ = accepted.Close()
}
