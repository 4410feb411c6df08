package lease

import (
	"errors"
	"fmt"
	"time"
)

// ErrUnhealthy means that this node's [nekton.Config.Check] fails or hangs. With [Leases.WhileHealthy], the error of a Hold that has
// lost its lease for that reason wraps it, and so does that of one whose context ended while it waited for the Check to pass.
var ErrUnhealthy = errors.New("this node is unhealthy")

// WhileHealthy returns a view of l whose [Leases.Hold] and [Leases.Campaign] lead only while the node's [nekton.Config.Check] passes:
//
//	err := leases.WhileHealthy().Campaign(ctx, "scheduler", 5*time.Second, schedule)
//
// The node does not stand for election while it has a [nekton.Member.Problem]. When a holder has had one for a TTL, it cancels its
// function with [ErrLost] and [ErrUnhealthy], and stops renewing. Another node then takes over, even if the function never returns.
//
// If all candidates are unhealthy, the lease has no holder until one of them recovers. A node without a Check is always healthy. Calls on
// l itself are not affected.
func (l *Leases) WhileHealthy() *Leases {
	view := *l
	view.needsHealth = true
	return &view
}

// checkHealth returns nil if the node's health allows it to lead.
func (l *Leases) checkHealth() error {
	if !l.needsHealth {
		return nil
	}
	self, _ := l.node.Member(l.node.Name())
	if problem := self.Problem(); problem != "" {
		return fmt.Errorf("%w: %s", ErrUnhealthy, problem)
	}
	return nil
}

// An illness is a run of failed health checks. The zero value is that of a healthy node.
type illness struct {
	isIll bool
	since time.Duration
}

// note records the result of checkHealth, and returns for how long the check has been failing.
func (i *illness) note(now time.Duration, err error) time.Duration {
	if err == nil || !i.isIll {
		*i = illness{isIll: err != nil, since: now}
	}
	return now - i.since
}
