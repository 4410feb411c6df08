package histories

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/nekton-go/nekton/transport"
)

// Both libraries define their Packet and their Address as these structs.
type (
	packet = struct {
		Buf       []byte
		From      net.Addr
		Timestamp time.Time
	}
	address = struct{ Addr, Name string }
)

// backlog is the number of packets, and of connections, that can wait for a node.
const backlog = 1024

// A wire is a NodeAwareTransport of either library on the in-memory network.
type wire[P ~packet, A ~address] struct {
	check   func(to address, law string) // is called with every destination
	socket  transport.Transport
	packets chan *P
	streams chan net.Conn
}

func newWire[P ~packet, A ~address](socket transport.Transport, check func(address, string)) *wire[P, A] {
	w := &wire[P, A]{check, socket, make(chan *P, backlog), make(chan net.Conn, backlog)}
	go w.readPackets()
	go w.acceptStreams()
	return w
}

func (w *wire[P, A]) readPackets() {
	for buffer := make([]byte, 1<<16); ; {
		size, from, err := w.socket.ReadPacket(buffer)
		if err != nil {
			return
		}
		w.packets <- &P{slices.Clone(buffer[:size]), net.UDPAddrFromAddrPort(from), time.Now()}
	}
}

func (w *wire[P, A]) acceptStreams() {
	for {
		conn, err := w.socket.Accept()
		if err != nil {
			return
		}
		w.streams <- conn
	}
}

func (w *wire[P, A]) PacketCh() <-chan *P       { return w.packets }
func (w *wire[P, A]) StreamCh() <-chan net.Conn { return w.streams }
func (w *wire[P, A]) Shutdown() error           { return w.socket.Close() }

func (w *wire[P, A]) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	at := w.socket.LocalAddr()
	return at.Addr().AsSlice(), int(at.Port()), nil
}

func (w *wire[P, A]) WriteTo(b []byte, to string) (time.Time, error) {
	return w.WriteToAddress(b, A{Addr: to})
}

func (w *wire[P, A]) DialTimeout(to string, timeout time.Duration) (net.Conn, error) {
	return w.DialAddressTimeout(A{Addr: to}, timeout)
}

func (w *wire[P, A]) WriteToAddress(b []byte, to A) (time.Time, error) {
	w.check(address(to), "WriteToAddress gets a name that belongs to the address")
	return time.Now(), w.socket.WritePacket(b, netip.MustParseAddrPort(address(to).Addr))
}

func (w *wire[P, A]) DialAddressTimeout(to A, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	w.check(address(to), dialsHaveNames)
	return w.socket.Dial(ctx, netip.MustParseAddrPort(address(to).Addr))
}
