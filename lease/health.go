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
// The node does not stand for election while it has a [nekton.Member.Problem], which a new node has until its Check has passed. It still
// votes. A leader that hangs is replaced in three steps:
//
//  1. The node calls Check every 5 s. It has a Problem once a call has failed, or has hung for 5.5 s.
//  2. When the Problem has lasted for a TTL, the holder logs a warning, stops renewing, and cancels its function with [ErrLost] and
//     [ErrUnhealthy]. With a TTL of 5 s or less, one failed call can be enough.
//  3. Another node takes over when the function returns, or within 1.5 TTL even if it never does.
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
