package lease

import (
	"context"
	"slices"
	"time"
)

// A flight is a request with renewals that is on its way to a voter. Only turn changes.
type flight struct {
	voters  []string
	holders []*holder
	began   time.Time
	ctx     context.Context // ends with the request
	end     context.CancelFunc

	// inquiry lasts while the outbox tests whether the path drops this request. It ends with the request, or earlier: see blackhole.go.
	inquiry    context.Context
	endInquiry context.CancelFunc
	timetable  timetable
	// overtaken receives the duration of a single renewal that was sent after this request, and answered before it. Its capacity is 1,
	// and a sender holds the lock of the outbox.
	overtaken chan time.Duration
	// turn counts the holders whose turn for a single renewal has come. The lock of the outbox guards it.
	turn int
}

func (o *outbox) newFlightLocked(ctx context.Context, holders []*holder) *flight {
	var timeout time.Duration
	for _, h := range holders {
		timeout = max(timeout, h.usable())
	}
	f := &flight{voters: o.voters, holders: holders, began: time.Now(), overtaken: make(chan time.Duration, 1)}
	f.ctx, f.end = context.WithTimeout(ctx, timeout)
	f.inquiry, f.endInquiry = context.WithCancel(f.ctx)
	f.timetable = o.timetableLocked(f.shortestTTL())
	return f
}

func (f *flight) shortestTTL() time.Duration {
	ttl := MaxTerm
	for _, h := range f.holders {
		ttl = min(ttl, h.ttl)
	}
	return ttl
}

// isAsLargeAs reports whether both the request and its response are at least as large as those of another flight.
func (f *flight) isAsLargeAs(other *flight) bool {
	return len(f.holders) >= len(other.holders) && f.nameBytes() >= other.nameBytes()
}

// nameBytes returns the total length of the names of the leases.
func (f *flight) nameBytes() (n int) {
	for _, h := range f.holders {
		n += len(h.name)
	}
	return n
}

// isObsolete reports whether all holders have stopped.
func (f *flight) isObsolete() bool {
	return !slices.ContainsFunc(f.holders, func(h *holder) bool { return h.held.Err() == nil })
}

// liveHolders returns the holders that have not stopped.
func (f *flight) liveHolders() []*holder {
	return slices.DeleteFunc(slices.Clone(f.holders), func(h *holder) bool { return h.held.Err() != nil })
}
