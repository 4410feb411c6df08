package network

import (
	"io"
	"net/netip"
	"slices"
	"syscall"
	"time"
)

// A Handler receives the events of one end of a connection. Ended is called at most once, and not if this end closed or
// reset the connection itself.
type Handler interface {
	// Opened is called on the dialing side when the peer has accepted the connection.
	Opened()
	// Received is called with incoming data, in the chunks in which it was sent. It may retain b.
	Received(b []byte)
	// Ended is called when no more data will arrive. The error is io.EOF if the peer closed the connection,
	// syscall.ECONNREFUSED if it was refused, or syscall.ECONNRESET.
	Ended(err error)
}

// A Stream is one end of a TCP connection:
//
//	Dial ───────── SYN ─────────▶ Accept
//	Opened ◀─────────────────────
//	Send ───────────────────────▶ Received
//	Received ◀─────────────────── Send
//	Close ──────────────────────▶ Ended
type Stream struct {
	host    *Host          // the local host
	addr    netip.AddrPort // the remote address
	peer    *Stream        // the other end; nil until the connection is open
	handler Handler

	accepted bool   // the other end has dialed
	number   uint64 // the connection's number, from 1; zero until it is open

	unsent     [][]byte
	last       error // delivered to the peer after unsent; nil while more data may follow
	isInFlight bool  // data is in flight; the rest waits, which preserves order
	isDetached bool  // the handler receives no more events

	delayed []func() // arrivals at the other end that wait for Fault.Latency, in order
}

const (
	firstConnect = time.Second            // initial SYN retransmission timeout
	firstRetry   = 200 * time.Millisecond // initial timeout for other segments: the minimum on Linux
	segment      = 1400                   // the size of a segment, in bytes

	// window is how many segments a connection sends over a rate-limited link before the other connections get a turn.
	window = 2
)

// Dial opens a connection.
func (h *Host) Dial(to netip.AddrPort, handler Handler) *Stream {
	s := &Stream{host: h, addr: to, handler: handler}
	h.streams = append(h.streams, s)
	s.connect(firstConnect)
	return s
}

// connect sends a SYN, and retransmits it until there is a response.
func (s *Stream) connect(again time.Duration) {
	if s.isDetached {
		return
	}
	n := s.host.network
	to := n.hostAt(s.addr)
	syn := hop{from: s.host, to: to, what: Streams}
	reply := hop{from: to, to: s.host, what: Streams, reply: true}
	roundTrip := n.latency(syn) + n.latency(reply)
	if n.refuses(syn) {
		n.reportDial(s, n.Fastest, Refused)
		n.clock.After(n.Fastest+roundTrip, func() { s.end(syscall.ECONNREFUSED) })
		return
	}
	there, arrives := n.travel(syn)
	back, returns := n.travel(reply)
	if arrives == 0 || returns == 0 || n.dropsDial(s.host, to) {
		n.reportDial(s, 0, Lost)
		n.clock.After(again, func() { s.connect(2 * again) })
		return
	}
	fate := Arrives
	if to.server == nil {
		fate = Refused
	}
	n.reportDial(s, there+n.latency(syn), fate)
	n.clock.After(there+back+roundTrip, s.answered)
}

// answered is called when the remote OS has responded, whether or not a process listens.
func (s *Stream) answered() {
	to := s.host.network.hostAt(s.addr)
	switch {
	case s.isDetached:
		return
	case to.off:
		s.connect(firstConnect)
		return
	case to.server == nil:
		s.end(syscall.ECONNREFUSED)
		return
	}
	s.host.network.opened++
	s.number = s.host.network.opened
	s.peer = &Stream{host: to, addr: s.host.Addr, peer: s, accepted: true, number: s.number}
	to.streams = append(to.streams, s.peer)
	s.peer.handler = to.server.Accept(s.peer)
	s.handler.Opened()
}

// Addr returns the remote address.
func (s *Stream) Addr() netip.AddrPort { return s.addr }

// Peer returns the handler of the other end, or nil until the connection is established.
func (s *Stream) Peer() Handler {
	if s.peer == nil {
		return nil
	}
	return s.peer.handler
}

// Send sends b as one chunk on an established connection. It does not retain b.
func (s *Stream) Send(b []byte) {
	if s.last == nil {
		s.unsent = append(s.unsent, slices.Clone(b))
		s.flush()
	}
}

// Close closes the connection gracefully, after the pending data. Data that arrives afterward is ignored.
func (s *Stream) Close() { s.finish(io.EOF) }

// Reset aborts the connection, and discards unsent data.
func (s *Stream) Reset() {
	s.unsent = nil
	s.finish(syscall.ECONNRESET)
}

func (s *Stream) finish(last error) {
	if s.last == nil {
		s.last = last
		s.removeFromHost()
		s.flush()
	}
}

// removeFromHost removes this end from the streams of its host.
func (s *Stream) removeFromHost() {
	s.isDetached = true
	if i := slices.Index(s.host.streams, s); i >= 0 {
		s.host.streams = slices.Delete(s.host.streams, i, i+1)
	}
}

// flush sends the pending data, unless data is already in flight.
func (s *Stream) flush() {
	if s.isInFlight || s.peer == nil || (len(s.unsent) == 0 && s.last == nil) {
		return
	}
	s.isInFlight = true
	pieces := s.unsent
	s.unsent = nil
	size := 0
	for _, b := range pieces {
		size += len(b)
	}
	s.carry(pieces, s.last, 1+size/segment, min(size, segment), firstRetry)
}

// carry delivers chunks to the other end as the given number of segments, followed by last. Lost segments are
// retransmitted.
func (s *Stream) carry(pieces [][]byte, last error, segments, size int, again time.Duration) {
	n := s.host.network
	part := min(segments, window)
	took := n.reserveLinks(s.hop(0), part*size)
	lost := 0
	if took > 0 && part < segments {
		n.clock.After(took, func() {
			switch {
			case s.last == syscall.ECONNRESET:
				s.peer.end(s.last)
			case s.peer.isDetached:
				s.end(syscall.ECONNRESET)
			default:
				s.carry(pieces, last, segments-part, size, again)
			}
		})
		return
	}
	for range segments {
		t, copies := n.travel(s.hop(size))
		if took = max(took, t); copies == 0 {
			lost++
		}
	}
	if n.Observe != nil && len(pieces) > 0 {
		n.Observe(Passage{s.host, s.addr, Streams, took + n.latency(s.hop(size)), Arrives, pieces}.orLost(lost > 0))
	}
	if lost > 0 {
		n.clock.After(again, func() { s.carry(pieces, last, lost, size, 2*again) })
		return
	}
	n.clock.After(took, func() {
		s.afterLatency(size, func() { s.peer.arrive(pieces, last) })
		if s.isInFlight = last != nil; last == nil {
			s.flush()
		}
	})
}

// hop describes a segment from this end to the other.
func (s *Stream) hop(size int) hop {
	return hop{from: s.host, to: s.peer.host, what: Streams, size: size, reply: s.accepted, stream: s.number}
}

// afterLatency calls arrive once the fixed latency of a segment has passed. Later segments follow without waiting for it, and
// stay in order if the latency changes.
func (s *Stream) afterLatency(size int, arrive func()) {
	n := s.host.network
	latency := n.latency(s.hop(size))
	if latency == 0 && len(s.delayed) == 0 {
		arrive()
		return
	}
	s.delayed = append(s.delayed, arrive)
	n.clock.After(latency, func() {
		first := s.delayed[0]
		s.delayed = s.delayed[1:]
		first()
	})
}

func (s *Stream) isSending() bool { return s.isInFlight || len(s.delayed) > 0 }

// arrive passes chunks to the handler. If this end is closed, the sender gets a reset.
func (s *Stream) arrive(pieces [][]byte, last error) {
	for _, b := range pieces {
		if s.isDetached {
			s.afterLatency(0, func() { s.peer.end(syscall.ECONNRESET) })
			return
		}
		s.handler.Received(b)
	}
	if last != nil {
		s.end(last)
	}
}

// end reports the end of the connection to the handler.
func (s *Stream) end(err error) {
	if !s.isDetached {
		s.removeFromHost()
		s.handler.Ended(err)
	}
}
