package lease

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"
)

// hold calls f, and renews the lease until f returns. If the lease ends first, lost says why.
func (c *candidate) hold(ctx context.Context, f func(context.Context, int64) error) (err, lost error) {
	ctx, endCall := context.WithCancelCause(ctx)
	renewing, stop := context.WithCancelCause(context.Background())
	renewals := make(chan renewal)
	watched := make(chan error, 1)
	announced := make(chan func(lost error), 1)
	var group sync.WaitGroup
	spawn(&group, func() { c.renew(renewing, stop, renewals) })
	spawn(&group, func() {
		lost := c.watch(renewing, renewals)
		endCall(lost)
		stop(nil)
		withdraw := <-announced // only now: an announcement waits for the node's lock, and must not delay the end of ctx
		withdraw(lost)
		watched <- lost
	})
	announced <- c.announce()
	defer func() { // also if f panics
		stop(nil)
		group.Wait()
		lost = <-watched
	}()
	return f(ctx, c.token), nil
}

// A renewal is one voter's extension of its grant.
type renewal struct {
	voters []string // the list in the request
	voter  string
	began  moment // when the request was sent

	quietFor time.Duration // see reply
}

// renew asks all voters four times per TTL, without waiting for slow ones, until ctx ends. It calls stop if the holder has to step
// down at once.
//
// A holder without quorum skips its renewals. If it can open connections but no peer can reach it, the voters would grant them forever.
func (c *candidate) renew(ctx context.Context, stop context.CancelCauseFunc, renewals chan<- renewal) {
	var group sync.WaitGroup
	defer group.Wait()
	var illness illness
	for ctx.Err() == nil {
		voters := c.node.VoterList()
		unhealthy := c.checkHealth()
		illFor := illness.note(c.clock().steady, unhealthy)
		switch {
		case c.node.CloseCause() != nil:
			stop(fmt.Errorf("%w: the node is closed", ErrLost))
		case voters.Conflict != nil:
			stop(fmt.Errorf("%w: %w", ErrLost, conflictError(voters)))
		case illFor >= c.ttl:
			stop(fmt.Errorf("%w: %w", ErrLost, unhealthy))
			c.warnOfStall(c.name, unhealthy)
		case c.node.InMajority():
			spawn(&group, func() { c.renewOnce(ctx, stop, voters.Names, renewals) })
		}
		select {
		case <-time.After(c.renewalInterval()):
		case <-ctx.Done():
		}
	}
}

func (c *candidate) renewOnce(ctx context.Context, stop context.CancelCauseFunc, voters []string, renewals chan<- renewal) {
	r := c.request(voters, c.ttl)
	r.Renewal = true
	granted := 0
	for v := range c.ask(ctx, r, voters) {
		lost := c.freeze.judge(c.clock(), voters, v)
		if lost != nil {
			stop(lost)
		}
		if v.err != nil {
			continue
		}
		granted++
		if granted == quorumOf(voters) {
			c.setLoad(c.clock().steady - v.sent.steady)
		}
		select {
		case renewals <- renewal{voters, v.voter, v.sent, v.quietFor}:
		case <-ctx.Done():
		}
	}
}

// watch extends the lease as renewals arrive. It returns [ErrLost] when the lease has ended, and nil if ctx ends for another reason.
func (c *candidate) watch(ctx context.Context, renewals <-chan renewal) error {
	timer := time.NewTimer(0)
	defer timer.Stop()
	var voters []string
	renewed := map[string]moment{} // by voter, for that list
	for {
		var r renewal
		select {
		case r = <-renewals:
		case <-timer.C: // at the expiry, and often enough to notice a leap of the wall clock
			timer.Reset(min(c.ttl/100, c.left()))
		case <-ctx.Done():
		}
		switch cause := context.Cause(ctx); {
		case c.expired(): // even if a renewal has just arrived: another candidate may have held the lease in between
			return ErrLost
		case errors.Is(cause, ErrLost):
			return cause
		case cause != nil:
			return nil
		case r.voter == "" || !c.counts(r, renewed):
			continue
		}
		if !slices.Equal(voters, r.voters) {
			voters = r.voters
			clear(renewed)
		}
		renewed[r.voter] = r.began.latest(renewed[r.voter])
		if since, ok := quorumSince(renewed, voters); ok {
			c.began = c.began.latest(since) // C3
		}
	}
}

// quorumSince returns the latest moment since which a quorum of the voters has renewed.
func quorumSince(renewed map[string]moment, voters []string) (since moment, ok bool) {
	all := slices.SortedFunc(maps.Values(renewed), byTime)
	if len(all) < quorumOf(voters) {
		return moment{}, false
	}
	return all[len(all)-quorumOf(voters)], true
}

// spawn runs f in a goroutine of a group.
func spawn(group *sync.WaitGroup, f func()) {
	group.Add(1)
	go func() {
		defer group.Done()
		f()
	}()
}
