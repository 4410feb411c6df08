package transport

import (
	"math"
	"net/netip"
	"time"
)

// enter admits an inbound connection, unless Close was called or no slot is available.
func (s *Streams) enter(stream *Stream) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for until := time.Now().Add(grace); !s.closed; {
		full, victim := s.findRoom(stream.peer.Addr())
		if victim != nil && time.Since(victim.conn.idleSince()) < grace && time.Now().Before(until) {
			s.awaitLeave(until)
			continue
		}
		if full {
			s.rejected.Add(1)
			if victim == nil {
				return false
			}
			_ = victim.conn.Close()
			delete(s.served, victim)
		}
		s.served[stream] = struct{}{}
		s.group.Add(1)
		return true
	}
	return false
}

// awaitLeave releases the lock until a slot becomes free, or until the given time.
func (s *Streams) awaitLeave(until time.Time) {
	s.mu.Unlock()
	defer s.mu.Lock()
	select {
	case <-s.left:
	case <-time.After(time.Until(until)):
	}
}

func (s *Streams) signalLeave() {
	select {
	case s.left <- struct{}{}:
	default:
	}
}

// findRoom reports whether all slots available to a host are in use and, if so, which connection can be evicted. It is
// called with the lock held.
func (s *Streams) findRoom(host netip.Addr) (full bool, victim *Stream) {
	taken, same := 0, 0
	var least, silent *Stream // the candidates among all connections, and among this host's
	worth, since := int64(math.MaxInt64), time.Now().Add(-silence).UnixNano()
	for o := range s.served {
		if o.exempt.Load() {
			continue
		}
		taken++
		if place(o.peer.Addr()) == place(host) {
			same++
			if w := o.conn.waits.Load(); w != 0 && w < since {
				silent, since = o, w
			}
		}
		if w := o.conn.worth(); w < worth {
			least, worth = o, w
		}
	}
	switch {
	case same >= maxIncoming/strangersShare && !s.member(host):
		return true, silent
	case taken < maxIncoming:
		return false, nil
	}
	return true, least
}

// place returns the prefix that counts as one host: a /32 for IPv4, and a /64 for IPv6.
func place(host netip.Addr) netip.Prefix {
	p, _ := host.Prefix(min(host.BitLen(), 64))
	return p
}

func (s *Streams) member(host netip.Addr) bool { return s.cfg.Member == nil || s.cfg.Member(host) }

// leave closes an inbound connection. It frees the slot before the peer sees the close.
func (s *Streams) leave(stream *Stream) {
	stream.Prove()
	s.strange.Add(-stream.conn.expanded)
	s.mu.Lock()
	delete(s.served, stream)
	delete(s.kept, stream)
	s.mu.Unlock()
	s.signalLeave()
	_ = stream.conn.Close()
}
