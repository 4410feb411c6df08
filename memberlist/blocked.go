package memberlist

import (
	"math"
	"sync"
	"time"
)

// blockedAfter is how long a call of a delegate has to run for a warning.
const blockedAfter = 10 * time.Second

// runningCalls records the calls of delegates that have not returned yet. The zero value is ready for use.
type runningCalls struct {
	mu     sync.Mutex // guards what follows
	byID   map[uint64]runningCall
	lastID uint64
}

type runningCall struct {
	method string
	began  time.Time
}

// begin records a call, and returns the argument for end.
func (r *runningCalls) begin(method string) (id uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byID == nil {
		r.byID = map[uint64]runningCall{}
	}
	r.lastID++
	r.byID[r.lastID] = runningCall{method, time.Now()}
	return r.lastID
}

func (r *runningCalls) end(id uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.byID, id)
}

// oldest returns the call that has been running for the longest time, if there is any.
func (r *runningCalls) oldest() (call runningCall, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	first := uint64(math.MaxUint64)
	for id := range r.byID {
		first = min(first, id)
	}
	call, ok = r.byID[first]
	return call, ok
}

// warnOfBlockedCalls logs a call of a delegate that does not return, until Shutdown. It reports only the oldest call, and that only once,
// because later ones usually wait for the same lock of the application.
func (m *Memberlist) warnOfBlockedCalls() {
	var reported runningCall
	for {
		pause := blockedAfter
		call, isRunning := m.running.oldest()
		switch age := time.Since(call.began); {
		case !isRunning || call == reported:
		case age < blockedAfter:
			pause -= age
		case m.pace.Due(call.method):
			reported = call
			m.log.Warn("a delegate is blocked; events, messages and joins may be waiting for it", "call", call.method, "for", age.Round(time.Second))
		}

		select {
		case <-time.After(pause):
		case <-m.ended:
			return
		}
	}
}
