// Package wire connects a node of memberlist, or of the drop-in, to the in-memory network.
package wire

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/nekton-go/nekton/transport"
)

// Packet is the struct as which both libraries define their Packet.
type Packet = struct {
	Buf       []byte
	From      net.Addr
	Timestamp time.Time
}

// backlog is the number of packets, and of connections, that can wait for a node. Further ones are dropped, as by a kernel.
const backlog = 1024

// A Wire is a Transport of the library whose Packet is P.
type Wire[P ~Packet] struct {
	socket  transport.Transport
	packets chan *P
	streams chan net.Conn
}

// New returns a Wire that reads from socket until Shutdown.
func New[P ~Packet](socket transport.Transport) *Wire[P] {
	w := &Wire[P]{socket, make(chan *P, backlog), make(chan net.Conn, backlog)}
	go w.readPackets()
	go w.acceptStreams()
	return w
}

func (w *Wire[P]) readPackets() {
	buffer := make([]byte, 1<<16)
	for {
		size, from, err := w.socket.ReadPacket(buffer)
		if err != nil {
			return
		}
		if len(w.packets) < backlog {
			w.packets <- &P{slices.Clone(buffer[:size]), net.UDPAddrFromAddrPort(from), time.Now()}
		}
	}
}

func (w *Wire[P]) acceptStreams() {
	for {
		conn, err := w.socket.Accept()
		if err != nil {
			return
		}
		if len(w.streams) < backlog {
			w.streams <- conn
		}
	}
}

// PacketCh returns the packets that arrive.
func (w *Wire[P]) PacketCh() <-chan *P { return w.packets }

// StreamCh returns the connections that peers open.
func (w *Wire[P]) StreamCh() <-chan net.Conn { return w.streams }

// Shutdown closes the socket.
func (w *Wire[P]) Shutdown() error { return w.socket.Close() }

// FinalAdvertiseAddr returns the address of the socket.
func (w *Wire[P]) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	at := w.socket.LocalAddr()
	return at.Addr().AsSlice(), int(at.Port()), nil
}

// WriteTo sends a packet.
func (w *Wire[P]) WriteTo(packet []byte, addr string) (time.Time, error) {
	to, err := netip.ParseAddrPort(addr)
	if err == nil {
		err = w.socket.WritePacket(packet, to)
	}
	return time.Now(), err
}

// DialTimeout opens a connection. As in package net, a zero timeout is none.
func (w *Wire[P]) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	to, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, err
	}
	if timeout == 0 {
		return w.socket.Dial(context.Background(), to)
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return w.socket.Dial(ctx, to)
}
