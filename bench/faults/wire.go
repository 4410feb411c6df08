package main

import (
	"context"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/nekton-go/nekton/transport"
)

const (
	packetHeader = 28 // bytes of IPv4 and UDP
	synSize      = 60 // bytes that a connection attempt costs, even if it fails
	backlog      = 1024
)

// A wire is a memberlist.Transport on the in-memory network. It counts what its node sends.
type wire struct {
	socket  transport.Transport
	writer  writer
	packets chan *memberlist.Packet
	streams chan net.Conn

	frozen atomic.Bool // as after SIGSTOP: the kernel accepts connections, and nothing reads them
	bytes  atomic.Int64
	dials  atomic.Int64
}

func newWire(socket transport.Transport, writer writer) *wire {
	w := &wire{socket: socket, writer: writer, packets: make(chan *memberlist.Packet, backlog), streams: make(chan net.Conn, backlog)}
	go w.readPackets()
	go w.acceptStreams()
	return w
}

func (w *wire) readPackets() {
	buffer := make([]byte, 1<<16)
	for {
		size, from, err := w.socket.ReadPacket(buffer)
		if err != nil {
			return
		}
		if !w.frozen.Load() && len(w.packets) < backlog {
			w.packets <- &memberlist.Packet{Buf: slices.Clone(buffer[:size]), From: net.UDPAddrFromAddrPort(from), Timestamp: time.Now()}
		}
	}
}

func (w *wire) acceptStreams() {
	for {
		conn, err := w.socket.Accept()
		if err != nil {
			return
		}
		if !w.frozen.Load() && len(w.streams) < backlog {
			w.streams <- countedConn{conn, w}
		}
	}
}

func (w *wire) PacketCh() <-chan *memberlist.Packet { return w.packets }
func (w *wire) StreamCh() <-chan net.Conn           { return w.streams }
func (w *wire) Shutdown() error                     { return w.socket.Close() }

func (w *wire) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	at := w.socket.LocalAddr()
	return at.Addr().AsSlice(), int(at.Port()), nil
}

func (w *wire) WriteTo(packet []byte, addr string) (time.Time, error) {
	to := netip.MustParseAddrPort(addr)
	if w.frozen.Load() {
		return time.Now(), nil
	}
	packet = slices.Clone(packet)
	w.writer(to, func() {
		w.bytes.Add(int64(packetHeader + len(packet)))
		_ = w.socket.WritePacket(packet, to) // it fails only after Shutdown
	})
	return time.Now(), nil
}

func (w *wire) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	if w.frozen.Load() {
		time.Sleep(timeout)
		return nil, os.ErrDeadlineExceeded
	}
	w.dials.Add(1)
	w.bytes.Add(synSize)
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	conn, err := w.socket.Dial(ctx, netip.MustParseAddrPort(addr))
	if err != nil {
		return nil, err
	}
	return countedConn{conn, w}, nil
}

type countedConn struct {
	net.Conn
	wire *wire
}

func (c countedConn) Write(b []byte) (int, error) {
	c.wire.bytes.Add(int64(len(b)))
	return c.Conn.Write(b)
}
