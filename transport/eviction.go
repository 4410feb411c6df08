package transport

import (
	"math"
	"net/netip"
	"time"
)

// admit gives an inbound connection a slot, unless Close was called or no slot is available.
func (s *Streams) admit(stream *Stream) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for until := time.Now().Add(slotWait); !s.closed; {
		full, victim := s.findRoom()
		if victim != nil && time.Since(victim.conn.idleSince()) < slotWait && time.Now().Before(until) {
			s.awaitFreeSlot(until)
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

// awaitFreeSlot releases the lock until a slot becomes free, or until the given time.
func (s *Streams) awaitFreeSlot(until time.Time) {
	s.mu.Unlock()
	defer s.mu.Lock()
	select {
	case <-s.slotFreed:
	case <-time.After(time.Until(until)):
	}
}

func (s *Streams) signalFreeSlot() {
	select {
	case s.slotFreed <- struct{}{}:
	default:
	}
}

// findRoom reports whether a new connection needs the slot of another and, if so, which connection can be evicted. It is called with the
// lock held.
func (s *Streams) findRoom() (full bool, victim *Stream) {
	if len(s.served) <= nonMemberSlots {
		return false, nil
	}
	var all ranking[*Stream]
	for o := range s.served {
		if !o.exempt.Load() {
			all.add(o, o.conn.evictionRank())
		}
	}

	// A process with few file descriptors would run out of them before it runs out of slots.
	isScarce := all.count >= maxIncoming || uint64(all.count) >= descriptorLimit()/keptShare
	if !isScarce {
		return false, nil
	}
	if victim := s.findSurplus(); victim != nil {
		return true, victim
	}
	if all.count < maxIncoming {
		return false, nil
	}
	return true, all.victimBelow(busyRank)
}

// findSurplus returns the connection to evict first among those of the hosts that have no member, and hold more than nonMemberSlots. It
// returns nil if there is none. It is called with the lock held.
func (s *Streams) findSurplus() *Stream {
	hosts := map[netip.Prefix]*ranking[*Stream]{}
	for o := range s.served {
		if o.exempt.Load() {
			continue
		}
		prefix := hostPrefix(o.peer.Addr())
		host := hosts[prefix]
		if host == nil {
			host = new(ranking[*Stream])
			hosts[prefix] = host
		}
		host.add(o, o.conn.evictionRank())
	}

	var surplus ranking[*Stream]
	for _, host := range hosts {
		if host.count > nonMemberSlots && !s.isMemberHost(host.lowest.peer.Addr()) {
			surplus.add(host.lowest, host.rank)
		}
	}
	return surplus.victimBelow(busyRank)
}

// busyRank is the rank of a connection that is never evicted.
const busyRank = math.MaxInt64

// A ranking counts connections, and finds the one to evict first. Streams and message channels share it.
type ranking[C any] struct {
	count  int
	lowest C
	rank   int64 // the rank of lowest
}

func (r *ranking[C]) add(conn C, rank int64) {
	if r.count == 0 || rank < r.rank {
		r.lowest = conn
		r.rank = rank
	}
	r.count++
}

// victimBelow returns the connection of the lowest rank if that is below a limit, and otherwise the zero value.
func (r *ranking[C]) victimBelow(limit int64) (victim C) {
	if r.rank < limit {
		return r.lowest
	}
	return victim
}

// hostPrefix returns the prefix that counts as one host: a /32 for IPv4, and a /64 for IPv6.
func hostPrefix(host netip.Addr) netip.Prefix {
	p, _ := host.Prefix(min(host.BitLen(), 64))
	return p
}

func (s *Streams) isMemberHost(host netip.Addr) bool {
	return s.cfg.Member == nil || s.cfg.Member(host)
}

// release closes an inbound connection. It frees the slot before the peer sees the close.
func (s *Streams) release(stream *Stream) {
	stream.Prove()
	s.unauthBytes.Add(-stream.conn.expanded)
	s.mu.Lock()
	delete(s.served, stream)
	delete(s.kept, stream)
	s.mu.Unlock()
	s.signalFreeSlot()
	_ = stream.conn.Close()
}
