package transport

import (
	"maps"
	"slices"
	"time"
)

const (
	// Connections that are kept open for later use may hold 1/keptShare of the process's file descriptors.
	keptShare = 4
	// exhaustionPause is how long no further connection is kept after the process has run out of file descriptors.
	exhaustionPause = 10 * time.Second
	// idleAfter is how long a read must have waited before EndIdleRead ends it. A peer reuses its most recently used connection first,
	// so a request is rarely in transit on one that has been idle this long.
	idleAfter = 200 * time.Millisecond
)

// An exhaustionReporter is a [Transport] that tells when it cannot accept a connection for lack of file descriptors.
type exhaustionReporter interface{ OnExhausted(func()) }

// Keep reports whether a connection may stay open for later use. It may not while such connections hold a quarter of the process's file
// descriptors, or shortly after those have run out. Whenever they run out, giveWay is called, and should end the connection if it is idle.
// It must not block.
func (s *Stream) Keep(giveWay func()) bool {
	pool := s.conn.pool
	limit := descriptorLimit() / keptShare
	pool.mu.Lock()
	defer pool.mu.Unlock()
	if uint64(len(pool.kept)) >= limit || time.Since(pool.exhaustedAt) < exhaustionPause {
		return false
	}
	pool.kept[s] = giveWay
	return true
}

// EndIdleRead makes a pending read time out if it has been waiting for a while. Pass it to [Stream.Keep] for a connection that is read only
// while it is idle.
func (s *Stream) EndIdleRead() {
	if since := s.conn.blockedSince.Load(); since != 0 && time.Since(time.Unix(0, since)) >= idleAfter {
		_ = s.conn.SetReadDeadline(time.Now())
	}
}

// freeDescriptors asks all kept connections to close if they are idle, because the process has run out of file descriptors.
func (s *Streams) freeDescriptors() {
	s.mu.Lock()
	s.exhaustedAt = time.Now()
	kept := slices.Collect(maps.Values(s.kept))
	s.mu.Unlock()
	for _, giveWay := range kept {
		giveWay()
	}
}

// forget undoes [Stream.Keep] for an outbound connection that has ended.
func (s *Streams) forget(stream *Stream) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.kept, stream)
}
