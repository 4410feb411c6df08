package engine

import (
	"maps"
	"net/netip"
	"sync"
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

// A symptom suggests a fault of a network path. A pause, overload, a crash and a partition have the same symptoms, so only a path test
// can name the cause: see pathwatch.go.
type symptom struct {
	kind symptomKind
	addr netip.AddrPort // zero for noAcks, which concerns all members
}

type symptomKind int

const (
	stalled    symptomKind = iota // a connection has opened, and then timed out
	dialFailed                    // a connection for requests has not opened
	noAcks                        // no direct probe has been acked over UDP for a while
)

// forgetSymptomAfter is how long a symptom counts unless it recurs.
const forgetSymptomAfter = time.Minute

// A sighting is the latest occurrence of a symptom.
type sighting struct {
	at     time.Time
	target member.Member
	err    error
}

// An inquiry follows a symptom for as long as it recurs.
type inquiry struct {
	symptom
	latest sighting // guarded by the lock of symptoms

	// Only checkPaths uses these:
	tested    time.Time
	confirmed int // consecutive path tests that have found a cause
	isLogged  bool
}

// symptoms holds the open inquiries. The zero value is ready for use.
type symptoms struct {
	mu   sync.Mutex // guards open
	open map[symptom]*inquiry
}

// note records an occurrence of a symptom.
func (s *symptoms) note(what symptom, target member.Member, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open == nil {
		s.open = map[symptom]*inquiry{}
	}
	if s.open[what] == nil {
		s.open[what] = &inquiry{symptom: what}
	}
	s.open[what].latest = sighting{time.Now(), target, err}
}

// clear ends the inquiry into a symptom, because the path has worked.
func (s *symptoms) clear(what symptom) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.open, what)
}

func (s *symptoms) isOpen(q *inquiry) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.open[q.symptom] == q
}

// next returns the inquiry to test, or nil. Its symptom is unexplained, and has recurred since its last test. Inquiries take turns, but a
// first finding is checked again at once.
func (s *symptoms) next() (chosen *inquiry, latest sighting) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.open, func(_ symptom, q *inquiry) bool { return time.Since(q.latest.at) > forgetSymptomAfter })
	for _, q := range s.open {
		switch {
		case q.isLogged || !q.latest.at.After(q.tested):
		case q.confirmed == 1:
			return q, q.latest
		case chosen == nil || q.tested.Before(chosen.tested):
			chosen = q
			latest = q.latest
		}
	}
	return chosen, latest
}
