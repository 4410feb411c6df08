package main

import (
	"context"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync/atomic"

	"github.com/nekton-go/nekton/transport"
)

const (
	packetHeader = 28 // bytes of IPv4 and UDP
	synSize      = 60 // bytes that a connection attempt costs, even if it fails
)

// A countedSocket is a node's socket on the in-memory network. It counts what the node sends.
type countedSocket struct {
	transport.Transport
	writer writer

	frozen atomic.Bool // as after SIGSTOP: the kernel accepts connections, and nothing reads them
	bytes  atomic.Int64
	dials  atomic.Int64
}

func (s *countedSocket) ReadPacket(buffer []byte) (int, netip.AddrPort, error) {
	for {
		size, from, err := s.Transport.ReadPacket(buffer)
		if err != nil || !s.frozen.Load() {
			return size, from, err
		}
	}
}

func (s *countedSocket) Accept() (net.Conn, error) {
	for {
		conn, err := s.Transport.Accept()
		if err != nil {
			return nil, err
		}
		if !s.frozen.Load() {
			return countedConn{conn, s}, nil
		}
	}
}

func (s *countedSocket) WritePacket(packet []byte, to netip.AddrPort) error {
	if s.frozen.Load() {
		return nil
	}
	packet = slices.Clone(packet)
	s.writer(to, func() {
		s.bytes.Add(int64(packetHeader + len(packet)))
		_ = s.Transport.WritePacket(packet, to) // it fails only after Shutdown
	})
	return nil
}

func (s *countedSocket) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	if s.frozen.Load() {
		<-ctx.Done()
		return nil, os.ErrDeadlineExceeded
	}
	s.dials.Add(1)
	s.bytes.Add(synSize)
	conn, err := s.Transport.Dial(ctx, to)
	if err != nil {
		return nil, err
	}
	return countedConn{conn, s}, nil
}

type countedConn struct {
	net.Conn
	socket *countedSocket
}

func (c countedConn) Write(b []byte) (int, error) {
	c.socket.bytes.Add(int64(len(b)))
	return c.Conn.Write(b)
}
