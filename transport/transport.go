package transport

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"sync/atomic"
	"syscall"
)

const (
	// MaxPacket is the size in bytes of the largest datagram that every transport can carry: the maximum UDP payload
	// over IPv4. The protocol sends much smaller packets.
	MaxPacket = 65535 - 20 - 8

	// PacketBuffer is a buffer size in bytes that is larger than any datagram; see [Transport.ReadPacket].
	PacketBuffer = 65536
)

// ErrTruncated is returned by [Transport.ReadPacket] when a datagram was dropped because it did not fit in the buffer.
var ErrTruncated = errors.New("transport: datagram too large for the buffer")

// A Transport carries the datagrams and connections of one node, at a single address for both. It knows nothing about
// membership.
//
// All methods are safe for concurrent use. Returned addresses are never IPv4-mapped IPv6 addresses, and arguments may
// use either form. The caller is responsible for closing the connections that a Transport returns.
type Transport interface {
	// LocalAddr returns the bound address, with the actual port if port 0 was requested. The host may be a wildcard
	// (0.0.0.0 or ::); [Advertise] chooses the address to announce to peers.
	LocalAddr() netip.AddrPort

	// ReadPacket waits for a datagram and copies it into b. A datagram that fills b completely may have been truncated,
	// so it is dropped and counted, and the error is [ErrTruncated]. A buffer of [PacketBuffer] bytes is always large
	// enough. The only other error is [net.ErrClosed], after Close. ReadPacket does not allocate.
	ReadPacket(b []byte) (n int, from netip.AddrPort, err error)

	// WritePacket sends one datagram, and does not retain b. An error applies only to this datagram, and a nil error
	// does not guarantee delivery. WritePacket allocates only for errors.
	WritePacket(b []byte, to netip.AddrPort) error

	// Dial opens a connection. It blocks until the connection is established or fails, ctx is done, or the transport is
	// closed ([net.ErrClosed]).
	Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error)

	// Accept waits for an inbound connection. The only error is [net.ErrClosed], after Close.
	Accept() (net.Conn, error)

	// Stats returns the transport's counters.
	Stats() Stats

	// Close releases the address and unblocks all pending calls. Calling it again has no effect.
	Close() error
}

// Stats holds the counters of a [Transport]. Byte counts cover payloads only, without IP, UDP or TCP headers.
type Stats struct {
	PacketsIn, PacketBytesIn       uint64
	PacketsOut, PacketBytesOut     uint64
	PacketsDropped                 uint64 // received but too large for the buffer, or not read in time
	StreamsDialed, StreamsAccepted uint64
	StreamsRefused                 uint64 // connections rejected or evicted for lack of slots
	StreamsFailed                  uint64 // accepts and dials that failed locally, such as for lack of file descriptors
	Failure                        error  // the latest error counted in StreamsFailed
}

// counters is the atomic form of Stats.
type counters struct {
	packetsIn, packetBytesIn, packetsOut, packetBytesOut, packetsDropped, streamsDialed, streamsAccepted, streamsFailed atomic.Uint64
	failure                                                                                                             atomic.Pointer[error]
}

// streamFailed records a local failure to accept or dial.
func (c *counters) streamFailed(err error) {
	c.failure.Store(&err)
	c.streamsFailed.Add(1)
}

func (c *counters) packetIn(n int) {
	c.packetsIn.Add(1)
	c.packetBytesIn.Add(uint64(n))
}

func (c *counters) packetOut(n int) {
	c.packetsOut.Add(1)
	c.packetBytesOut.Add(uint64(n))
}

func (c *counters) snapshot() Stats {
	s := Stats{
		PacketsIn: c.packetsIn.Load(), PacketBytesIn: c.packetBytesIn.Load(), PacketsOut: c.packetsOut.Load(),
		PacketBytesOut: c.packetBytesOut.Load(),
		PacketsDropped: c.packetsDropped.Load(), StreamsDialed: c.streamsDialed.Load(), StreamsAccepted: c.streamsAccepted.Load(),
		StreamsFailed: c.streamsFailed.Load(),
	}
	if failure := c.failure.Load(); failure != nil {
		s.Failure = *failure
	}
	return s
}

// IsRefused reports whether err means "connection refused", which normally indicates that the host is up but nothing
// listens on the port.
func IsRefused(err error) bool {
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, errRefused)
}

// IsHangUp reports whether err means that the peer closed or reset the connection.
func IsHangUp(err error) bool {
	for _, sign := range []error{io.EOF, io.ErrUnexpectedEOF, syscall.ECONNRESET, syscall.EPIPE, io.ErrClosedPipe, errReset, errAborted} {
		if errors.Is(err, sign) {
			return true
		}
	}
	return false
}

// AddrOf converts a to the form that transports return, which is never IPv4-mapped. It returns the zero AddrPort if a
// is nil, or is not an IP address and port.
func AddrOf(a net.Addr) netip.AddrPort {
	if a == nil {
		return netip.AddrPort{}
	}
	withAddrPort, ok := a.(interface{ AddrPort() netip.AddrPort })
	if !ok {
		addr, _ := netip.ParseAddrPort(a.String()) // a third-party net.Addr
		return unmapped(addr)
	}
	return unmapped(withAddrPort.AddrPort())
}

// unmapped converts an IPv4-mapped IPv6 address to IPv4. Other addresses are returned unchanged, including their zone.
func unmapped(a netip.AddrPort) netip.AddrPort {
	if !a.Addr().Is4In6() {
		return a
	}
	return netip.AddrPortFrom(a.Addr().Unmap(), a.Port())
}
