package lease

import (
	"errors"
	"time"
)

// stallAfter is how long attempts must fail before the log says why. It outlasts the voters' quiet period.
const stallAfter = MaxTerm + MaxTerm/4

// A stall tells a Hold that cannot succeed from one that waits for the current holder. The zero value has seen no failure.
type stall struct {
	failing     bool
	first, last time.Duration // the times of the first and the last failure for a reason other than a held lease
}

// note records a failed attempt, and reports whether the log should explain it. A single refusal of a held lease does not end a stall,
// because it may be caused by another candidate that fails as well.
func (s *stall) note(now time.Duration, err error) bool {
	if isHeld(err) {
		s.failing = s.failing && now-s.last < MaxTerm
		return false
	}
	if !s.failing {
		s.failing = true
		s.first = now
	}
	s.last = now
	return now-s.first >= stallAfter
}

// warnOfStall logs why a lease cannot be acquired, once a minute for all leases together.
func (l *Leases) warnOfStall(name string, err error) {
	isDue := l.pace.Due("stall")
	switch {
	case !isDue:
	case errors.Is(err, ErrUnhealthy):
		l.node.Logger().Warn("nekton: not standing for a lease until this node's Check passes", "lease", name, "error", err)
	default:
		l.node.Logger().Warn("nekton: cannot acquire a lease, retrying; a quorum of voters must be reachable and have called lease.New",
			"lease", name, "error", err)
	}
}
