package network

import (
	"io"
	"net/netip"
	"slices"
	"syscall"
	"time"
)

// A Handler hears what comes on a connection. It is told of the end at most once, and
// never of an end that its own side has made.
type Handler interface {
	// Opened is called when the other side has accepted, and only on the side that has dialled.
	Opened()
	// Received is given what arrives, in the pieces in which it was sent, and may keep the bytes.
	Received(b []byte)
	// Ended is called when nothing more comes. The error is io.EOF when the other side has closed,
	// syscall.ECONNREFUSED when no process is there, or syscall.ECONNRESET.
	Ended(err error)
}

// A Stream is one end of a connection:
//
//	Dial ──── first segment ────▶ Accept
//	Opened ◀─────────────────────
//	Send ───────────────────────▶ Received
//	Received ◀─────────────────── Send
//	Close ──────────────────────▶ Ended
type Stream struct {
	host    *Host          // whose end it is
	addr    netip.AddrPort // where the other end is
	peer    *Stream        // the other end; nil until the connection is open
	handler Handler

	accepted bool // the other end has dialed

	unsent [][]byte
	last   error // told to the other end after that; nil: more may follow
	flying bool  // something is on its way; the rest waits, so that all comes in order
	deaf   bool  // the handler hears nothing any more
}

const (
	firstConnect = time.Second            // before the first segment of a connection is sent again
	firstRetry   = 200 * time.Millisecond // before others are: the least that Linux waits
	segment      = 1400                   // bytes
	window       = 2                      // segments that a narrow link carries for one stream before it carries others
)

// Dial opens a connection.
func (h *Host) Dial(to netip.AddrPort, handler Handler) *Stream {
	s := &Stream{host: h, addr: to, handler: handler}
	h.streams = append(h.streams, s)
	s.connect(firstConnect)
	return s
}

// connect sends the first segment, and again when no answer comes.
func (s *Stream) connect(again time.Duration) {
	if s.deaf {
		return
	}
	n := s.host.network
	to := n.at(s.addr)
	if n.refuses(s.host, to) {
		n.opens(s, n.Fastest, Refused)
		n.clock.After(n.Fastest, func() { s.end(syscall.ECONNREFUSED) })
		return
	}
	there, arrives := n.travel(s.host, to, Streams, 0)
	back, returns := n.travel(to, s.host, Streams, 0)
	if arrives == 0 || returns == 0 || n.shuts(s.host, to) {
		n.opens(s, 0, Lost)
		n.clock.After(again, func() { s.connect(2 * again) })
		return
	}
	fate := Arrives
	if to.server == nil {
		fate = Refused
	}
	n.opens(s, there, fate)
	n.clock.After(there+back, s.answered)
}

// answered is called when the system at the other end has answered, with or without a process.
func (s *Stream) answered() {
	to := s.host.network.at(s.addr)
	switch {
	case s.deaf:
		return
	case to.off:
		s.connect(firstConnect)
		return
	case to.server == nil:
		s.end(syscall.ECONNREFUSED)
		return
	}
	s.peer = &Stream{host: to, addr: s.host.Addr, peer: s, accepted: true}
	to.streams = append(to.streams, s.peer)
	s.peer.handler = to.server.Accept(s.peer)
	s.handler.Opened()
}

// Addr is where the other end is.
func (s *Stream) Addr() netip.AddrPort { return s.addr }

// Peer returns the handler of the other end; nil until the connection is open.
func (s *Stream) Peer() Handler {
	if s.peer == nil {
		return nil
	}
	return s.peer.handler
}

// Send sends a piece, once the connection is open. The bytes stay the caller's.
func (s *Stream) Send(b []byte) {
	if s.last == nil {
		s.unsent = append(s.unsent, slices.Clone(b))
		s.flush()
	}
}

// Close tells the other end that nothing more follows. What arrives afterwards is ignored.
func (s *Stream) Close() { s.finish(io.EOF) }

// Reset ends the connection at once: what was not sent yet gets lost.
func (s *Stream) Reset() {
	s.unsent = nil
	s.finish(syscall.ECONNRESET)
}

func (s *Stream) finish(last error) {
	if s.last == nil {
		s.last = last
		s.leave()
		s.flush()
	}
}

// leave removes this end from the streams of its host.
func (s *Stream) leave() {
	s.deaf = true
	if i := slices.Index(s.host.streams, s); i >= 0 {
		s.host.streams = slices.Delete(s.host.streams, i, i+1)
	}
}

// flush sends what waits, if nothing is on its way.
func (s *Stream) flush() {
	if s.flying || s.peer == nil || len(s.unsent) == 0 && s.last == nil {
		return
	}
	s.flying = true
	pieces := s.unsent
	s.unsent = nil
	size := 0
	for _, b := range pieces {
		size += len(b)
	}
	s.carry(pieces, s.last, 1+size/segment, min(size, segment), firstRetry)
}

// carry brings pieces to the other end, as so many segments of a size, and the end of the stream after
// them. Lost segments are sent again.
func (s *Stream) carry(pieces [][]byte, last error, segments, size int, again time.Duration) {
	n := s.host.network
	part := min(segments, window)
	took, lost := n.book(s.host, s.peer.host, part*size), 0
	if took > 0 && part < segments {
		n.clock.After(took, func() {
			switch {
			case s.last == syscall.ECONNRESET:
				s.peer.end(s.last)
			case s.peer.deaf:
				s.end(syscall.ECONNRESET)
			default:
				s.carry(pieces, last, segments-part, size, again)
			}
		})
		return
	}
	for range segments {
		t, copies := n.travel(s.host, s.peer.host, Streams, size)
		if took = max(took, t); copies == 0 {
			lost++
		}
	}
	if n.Observe != nil && len(pieces) > 0 {
		n.Observe(Passage{s.host, s.addr, Streams, took, Arrives, pieces}.orLost(lost > 0))
	}
	if lost > 0 {
		n.clock.After(again, func() { s.carry(pieces, last, lost, size, 2*again) })
		return
	}
	n.clock.After(took, func() {
		s.peer.arrive(pieces, last)
		if s.flying = last != nil; last == nil {
			s.flush()
		}
	})
}

// arrive gives pieces to the handler. If it listens no longer, the other end is told so.
func (s *Stream) arrive(pieces [][]byte, last error) {
	for _, b := range pieces {
		if s.deaf {
			s.peer.end(syscall.ECONNRESET)
			return
		}
		s.handler.Received(b)
	}
	if last != nil {
		s.end(last)
	}
}

// end tells the handler that nothing more comes.
func (s *Stream) end(err error) {
	if !s.deaf {
		s.leave()
		s.handler.Ended(err)
	}
}
