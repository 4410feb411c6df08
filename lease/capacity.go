package lease

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/attach"
)

// All leases of a node share a few dozen slots for requests, and a request's timeout runs while it waits for one. Without the limits of
// this file, thousands of candidates would time out there, retry, and keep renewals waiting behind them.

const (
	// maxAttempts is how many candidates of a node may be in their poll or their rounds. That keeps the slots busy, and queues about one
	// round trip of requests.
	maxAttempts = 32
	// maxWaitingPolls is how many may be polling one voter for a held lease. They have a limit of their own, so that those which wait for
	// a silent voter do not delay attempts.
	maxWaitingPolls = 16
)

var (
	errQueued    = errors.New("still queued behind other calls on this node")
	errSaturated = errors.New("this node cannot renew more leases in time; hold fewer, or use a longer TTL")
)

// A semaphore admits as many callers as its capacity, in order of arrival.
type semaphore chan struct{}

// acquire returns errQueued if it has to wait, and ctx ends first.
func (s semaphore) acquire(ctx context.Context) error {
	select {
	case s <- struct{}{}:
		return nil
	default:
	}
	select {
	case s <- struct{}{}:
		return nil
	case <-ctx.Done():
		return errQueued
	}
}

func (s semaphore) release() { <-s }

// oneSlot is the load of renewals that keep one slot busy for each voter.
const oneSlot = 1_000_000

// setLoad records how long the candidate's requests take, or with zero that it sends no more. By Little's law, its renewals occupy that
// time divided by their interval, in slots.
//
// No request counts for longer than the poll took. Renewals that are due together wait for each other, and use no slot meanwhile.
func (c *candidate) setLoad(latency time.Duration) {
	load := int64(oneSlot * min(latency, c.latency) / c.renewalInterval())
	previous := c.load.Swap(load)
	c.totalLoad.Add(load - previous)
}

// checkLoad returns nil if the node can renew one more lease. It leaves a quarter of the slots for releases, package shard and jitter.
func (l *Leases) checkLoad(voters []string) error {
	peers := len(voters)
	if slices.Contains(voters, l.node.Name()) {
		peers--
	}
	slots := int64(attach.SlotsPerPeer(l.node.AttachPoint(), peers))
	if l.totalLoad.Load() > slots*oneSlot*3/4 {
		return errSaturated
	}
	return nil
}
