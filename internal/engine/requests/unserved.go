package requests

import (
	"strings"
	"sync"
	"time"

	"github.com/nekton-go/nekton/internal/attach"
)

const (
	// A node is reported once it has refused lease requests for minUnserved, which allows for a slow start, and until unservedLifetime
	// after the last one.
	minUnserved      = 15 * time.Second
	unservedLifetime = 10 * time.Minute
)

// unservedLeases notices that other members ask this node for leases, although it has not called lease.New. The zero value is ready for
// use.
type unservedLeases struct {
	mu          sync.Mutex // guards what follows
	first, last time.Time  // of the requests that have found no handler; zero once one has
}

func (u *unservedLeases) noteRequest(topic string, hasHandler bool) {
	if !strings.HasPrefix(topic, attach.LeaseTopic) { // a holder sends only renewals, which have topics of their own
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if hasHandler {
		u.first, u.last = time.Time{}, time.Time{}
		return
	}
	u.last = time.Now()
	if u.first.IsZero() {
		u.first = u.last
	}
}

// RefusesLeases returns the value of report.Answer.RefusesLeases.
func (s *Server) RefusesLeases() bool {
	u := &s.unserved
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.last.Sub(u.first) >= minUnserved && time.Since(u.last) < unservedLifetime
}
