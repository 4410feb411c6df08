// Package carrier adapts a network that the application supplies, such as Tailscale or TLS, to [transport.Transport]. If the network does
// not support UDP, packets are tunneled over TCP. It also checks and resolves the addresses on such a network.
package carrier

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/nekton-go/nekton/transport"
)

// Network mirrors nekton.Network, which documents the methods. In this package, nil stands for the operating system's network.
type Network interface {
	Listen(network, address string) (net.Listener, error)
	ListenPacket(network, address string) (net.PacketConn, error)
	Dial(ctx context.Context, network, address string) (net.Conn, error)
}

// Listen listens on addr for TCP connections and, if the network supports them, UDP packets.
func Listen(network Network, addr string) (transport.Transport, error) {
	if network == nil {
		return transport.Listen(context.Background(), nil, addr)
	}
	streams, err := network.Listen("tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("listen: %w", err)
	}
	at := transport.AddrOf(streams.Addr())
	c := &carrier{network: network, addr: at}
	c.streams = transport.KeepListening(streams, c.listenAgain)

	packets, err := network.ListenPacket("udp", at.String())
	if errors.Is(err, errors.ErrUnsupported) {
		return newTunnel(c), nil
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("listen: %w", err), streams.Close())
	}
	c.packets = packets
	return c, nil
}

// listenAgain reopens the TCP listener after it has failed. If the UDP socket is closed too, the application has shut its network down.
func (c *carrier) listenAgain() (net.Listener, error) {
	if c.shutDown.Load() {
		return nil, net.ErrClosed
	}
	return c.network.Listen("tcp", c.addr.String())
}

// HasPackets reports whether t sends packets over UDP. If it tunnels them over TCP, any fault that breaks connections also stops packets.
func HasPackets(t transport.Transport) bool {
	_, tunneled := t.(*tunnel)
	return !tunneled
}

// A carrier implements [transport.Transport] on a Network.
type carrier struct {
	network Network
	streams net.Listener
	packets net.PacketConn
	addr    netip.AddrPort

	exhausted atomic.Pointer[func()] // see OnExhausted

	in, out, bytesIn, bytesOut, refused, failed atomic.Uint64
	failure                                     atomic.Pointer[error] // the latest Accept error
	closed                                      atomic.Bool
	shutDown                                    atomic.Bool // the UDP socket is closed
}

func (c *carrier) LocalAddr() netip.AddrPort { return c.addr }

func (c *carrier) ReadPacket(b []byte) (int, netip.AddrPort, error) {
	for {
		n, from, err := c.packets.ReadFrom(b)
		if err == nil {
			c.in.Add(1)
			c.bytesIn.Add(uint64(n))
			return n, transport.AddrOf(from), nil
		}
		if err := c.backOff(err); err != nil {
			c.shutDown.Store(true)
			return 0, netip.AddrPort{}, err
		}
	}
}

func (c *carrier) WritePacket(b []byte, to netip.AddrPort) error {
	c.out.Add(1)
	c.bytesOut.Add(uint64(len(b)))
	_, err := c.packets.WriteTo(b, net.UDPAddrFromAddrPort(to))
	return err
}

func (c *carrier) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	return c.network.Dial(ctx, "tcp", to.String())
}

func (c *carrier) Accept() (net.Conn, error) {
	for {
		conn, err := c.streams.Accept()
		if err == nil {
			return conn, nil
		}

		if err != net.ErrClosed { // ErrClosed is expected after Close
			c.failure.Store(&err)
			c.failed.Add(1)
		}
		if f := c.exhausted.Load(); f != nil && transport.IsExhausted(err) {
			(*f)()
		}
		if err := c.backOff(err); err != nil {
			return nil, err
		}
	}
}

// OnExhausted sets a function to call when Accept runs out of file descriptors. See [transport.Socket.OnExhausted].
func (c *carrier) OnExhausted(f func()) { c.exhausted.Store(&f) }

// errorPause keeps a lasting error from causing a busy loop.
const errorPause = 10 * time.Millisecond

// backOff sleeps briefly after a temporary error, such as running out of file descriptors. It returns [net.ErrClosed] after Close.
func (c *carrier) backOff(err error) error {
	if c.closed.Load() || errors.Is(err, net.ErrClosed) {
		return net.ErrClosed
	}
	time.Sleep(errorPause)
	return nil
}

func (c *carrier) Close() error {
	c.closed.Store(true)
	if c.packets == nil {
		return c.streams.Close()
	}
	return errors.Join(c.streams.Close(), c.packets.Close())
}

func (c *carrier) Stats() transport.Stats {
	s := transport.Stats{
		PacketsIn: c.in.Load(), PacketBytesIn: c.bytesIn.Load(), PacketsOut: c.out.Load(), PacketBytesOut: c.bytesOut.Load(),
		StreamsRefused: c.refused.Load(), StreamsFailed: c.failed.Load(),
	}
	if failure := c.failure.Load(); failure != nil {
		s.Failure = *failure
	}
	return s
}
