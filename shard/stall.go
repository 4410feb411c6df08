package shard

import (
	"log/slog"
	"sync"
	"time"
)

const (
	stallAfter = 3 * ttl // longer than the voters' quiet period
	stallEvery = time.Minute
)

// A stall logs why an operation keeps failing.
type stall struct {
	log     *slog.Logger
	message string

	mu     sync.Mutex // guards warnAt
	warnAt time.Time  // zero after a success
}

// note records a result, and reports whether it has logged it.
func (s *stall) note(err error) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch now := time.Now(); {
	case err == nil:
		s.warnAt = time.Time{}
	case s.warnAt.IsZero():
		s.warnAt = now.Add(stallAfter)
	case now.After(s.warnAt):
		s.warnAt = now.Add(stallEvery)
		s.log.Warn(s.message, "error", err)
		return true
	}
	return false
}
