package logs

import (
	"fmt"
	"sync"
	"time"
)

const (
	// pause is the least time between two warnings with the same key.
	pause = time.Minute
	// CheckInterval is the time between two checks for lasting conditions.
	CheckInterval = 5 * time.Second
)

// A Pace limits how often a warning is logged. Its keys are constants, or come from a small set. The zero value is ready for use, and it
// is safe for concurrent use.
type Pace struct {
	mu      sync.Mutex // guards records
	records map[string]*record
}

type record struct {
	logged time.Time

	// Only for a lasting condition:
	held  time.Time // at the latest check
	attrs string    // as logged; empty if the condition has not been logged since it began
}

// Due reports whether to log an event now, which is at most once a minute.
func (p *Pace) Due(key string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.recordLocked(key).takeTurn()
}

// DueLasting is like Due for a condition that the caller reports at every CheckInterval while it holds. The condition is due only when it
// has begun, or its attributes have changed.
func (p *Pace) DueLasting(key string, attrs ...any) bool {
	text := fmt.Sprintln(attrs...)
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.recordLocked(key)
	hasMissedCheck := time.Since(r.held) >= 2*CheckInterval
	if hasMissedCheck {
		r.attrs = ""
	}
	r.held = time.Now()
	if r.attrs == text {
		return false
	}
	isDue := r.takeTurn()
	if isDue {
		r.attrs = text
	}
	return isDue
}

func (p *Pace) recordLocked(key string) *record {
	if p.records == nil {
		p.records = map[string]*record{}
	}
	if p.records[key] == nil {
		p.records[key] = new(record)
	}
	return p.records[key]
}

func (r *record) takeTurn() bool {
	if time.Since(r.logged) < pause {
		return false
	}
	r.logged = time.Now()
	return true
}
