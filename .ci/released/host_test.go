package released

import (
	"bytes"
	"context"
	"net"
	"net/netip"
	"time"

	"github.com/nekton-go/nekton/transport"
)

// A host is the Transport of a node of module memberlist, on a network in memory. P is the type of packets
// in its release.
type host[P any] struct {
	transport.Transport
	packets chan *P
	streams chan net.Conn
	ended   context.Context
	end     context.CancelFunc
}

func newHost[P any](t transport.Transport, packet func(b []byte, from net.Addr) *P) *host[P] {
	h := &host[P]{Transport: t, packets: make(chan *P), streams: make(chan net.Conn)}
	h.ended, h.end = context.WithCancel(context.Background())
	go func() {
		b := make([]byte, transport.PacketBuffer)
		for {
			n, from, err := t.ReadPacket(b)
			if err != nil || !hand(h.ended, h.packets, packet(bytes.Clone(b[:n]), net.UDPAddrFromAddrPort(from))) {
				return
			}
		}
	}()
	go func() {
		for {
			conn, err := t.Accept()
			if err != nil || !hand(h.ended, h.streams, conn) {
				return
			}
		}
	}()
	return h
}

// hand gives something to the node, unless that has ended.
func hand[T any](ended context.Context, to chan T, what T) bool {
	select {
	case to <- what:
		return true
	case <-ended.Done():
		return false
	}
}

func (h *host[P]) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	at := h.LocalAddr()
	return at.Addr().AsSlice(), int(at.Port()), nil
}

func (h *host[P]) PacketCh() <-chan *P       { return h.packets }
func (h *host[P]) StreamCh() <-chan net.Conn { return h.streams }

func (h *host[P]) WriteTo(b []byte, addr string) (time.Time, error) {
	return time.Now(), h.WritePacket(b, netip.MustParseAddrPort(addr))
}

func (h *host[P]) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(h.ended, timeout)
	defer cancel()
	return h.Dial(ctx, netip.MustParseAddrPort(addr))
}

func (h *host[P]) Shutdown() error {
	h.end()
	return h.Close()
}
