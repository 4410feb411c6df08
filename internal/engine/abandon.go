package engine

import (
	"context"
	"errors"
	"net"
	"os"
	"time"

	"github.com/nekton-go/nekton/transport"
)

// A receiver learns in two ways that a caller no longer waits. A request carries the caller's remaining time. And a caller that cancels
// or exits closes the connection.

// A budget is the timing of a request. It travels in the frame's fingerprint, which releases up to 0.4 leave zero and do not read.
type budget struct {
	remaining time.Duration // until the caller's deadline
	transit   time.Duration // how much of that the network may take, in both directions together
}

// maxRemaining is the budget of a caller that states none. It outlasts every call of Ask, so that the caller times out first.
const maxRemaining = transport.DefaultStreamTimeout + time.Second

// encodeBudget returns the fingerprint of a request that is sent now. It rounds up, so the receiver's deadline is never the earlier one.
func encodeBudget(ctx context.Context, transit time.Duration) uint64 {
	deadline, ok := ctx.Deadline()
	if !ok {
		return 0
	}
	return microseconds(time.Until(deadline))<<32 | microseconds(transit)
}

type waitKey struct{}

// WithWait returns the context of a request that has waited for its turn at the caller. The wait travels in the frame's sequence number,
// which releases up to 0.6 leave zero and ignore. Without it, the receiver would see a request with a short timeout.
func WithWait(ctx context.Context, wait time.Duration) context.Context {
	if wait < time.Millisecond { // so no request has the sequence number of a hello
		return ctx
	}
	return context.WithValue(ctx, waitKey{}, wait)
}

func encodeWait(ctx context.Context) uint32 {
	wait, _ := ctx.Value(waitKey{}).(time.Duration)
	return uint32(wait.Microseconds())
}

func decodeWait(seq uint32) time.Duration {
	return min(time.Duration(seq)*time.Microsecond, maxRemaining)
}

func microseconds(d time.Duration) uint64 {
	d = min(max(d, time.Microsecond), maxRemaining)
	return uint64((d + time.Microsecond - 1) / time.Microsecond)
}

func decodeBudget(fingerprint uint64) budget {
	if fingerprint == 0 {
		return budget{remaining: maxRemaining}
	}
	return budget{
		remaining: min(time.Duration(fingerprint>>32)*time.Microsecond, maxRemaining),
		transit:   time.Duration(uint32(fingerprint)) * time.Microsecond,
	}
}

// cancelGrace is how long the response to a canceled request may be overdue before the caller closes the connection. Most responses
// arrive by then, and their connections are reused.
const cancelGrace = 250 * time.Millisecond

// hangUpLater closes a connection unless its pending request, if any, is answered within cancelGrace.
func (p *pool) hangUpLater(c *keptConn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !c.isPending {
		return
	}
	written := c.written
	time.AfterFunc(max(time.Until(c.due), 0)+cancelGrace, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		isUnanswered := c.isPending && c.written.Equal(written)
		if !isUnanswered || !c.abandoned.Load() {
			return
		}
		c.isPending = false
		if c.began.After(c.peer.broken) {
			c.peer.broken = c.began // the same connections stay discredited, and no others
		}
		c.end(errRetired)
	})
}

// watchAfter is how long a request is at its receiver before a goroutine watches its connection. Quick requests are spared that cost.
const watchAfter = 50 * time.Millisecond

// watchCaller calls hungUp if a connection ends, or carries data out of turn, before stop is called. Afterwards the connection needs a
// new read deadline.
func watchCaller(conn net.Conn, hungUp func()) (stop func()) {
	done := make(chan struct{})
	timer := time.AfterFunc(watchAfter, func() {
		defer close(done)
		_, err := conn.Read(make([]byte, 1))
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			hungUp()
		}
	})
	return func() {
		if !timer.Stop() {
			_ = conn.SetReadDeadline(time.Now())
			<-done
		}
	}
}
