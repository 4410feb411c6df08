package lease

import (
	"errors"
	"maps"
	"sync"
	"time"
)

// headStarts has the leases for which this node has just woken a waiter: see release.go. A new call on this node would beat every waiter
// that is further from the voters. So it only polls until the woken node has the lease, and then waits like any other candidate.
//
// The zero value is ready for use, and it is safe for concurrent use.
//
// Turns cost throughput. If one contender is beside the voters and one is 20 to 150 ms away, jobs of 50 ms run 25 to 45 % less often than
// if the near one could keep the lease. A waiter that can be woken, but reaches no quorum, halves the holder's rate while that lasts.
type headStarts struct {
	mu      sync.Mutex // guards byLease
	byLease map[string]headStart
}

type headStart struct {
	until     time.Time     // the woken node has given up if the lease is still free by then
	roundTrip time.Duration // to that node
}

var errHeadStart = errors.New("the lease is being handed over to another node")

// begin gives a woken node a head start, in place of any earlier one.
func (hs *headStarts) begin(lease string, length, roundTrip time.Duration) {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	if hs.byLease == nil {
		hs.byLease = map[string]headStart{}
	}
	now := time.Now()
	maps.DeleteFunc(hs.byLease, func(_ string, h headStart) bool { return now.After(h.until) })
	hs.byLease[lease] = headStart{now.Add(length), roundTrip}
}

func (hs *headStarts) end(lease string) {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	delete(hs.byLease, lease)
}

// minPollPause spaces the polls if the woken node is very near, or its distance is unknown.
const minPollPause = time.Millisecond

// pause returns how long to wait before the next poll, or zero if no node has a head start. The woken node holds the lease for at least
// two of its rounds, so a poll gets this node listed in time for the next release.
func (hs *headStarts) pause(lease string) time.Duration {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	h, ok := hs.byLease[lease]
	if !ok {
		return 0
	}
	remaining := max(time.Until(h.until), 0)
	return min(remaining, max(h.roundTrip/2, minPollPause))
}
