package shard

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"
)

const (
	// maxHandover limits the wait for a successor and for requests in progress. It outlasts the voters' quiet period and the longest
	// deferral of a move, and leaves the calls a third of the 30 s that Kubernetes gives a pod.
	maxHandover = 20 * time.Second
	// lastHandover limits the wait for a successor while there is no candidate, in case a replacement is just starting.
	lastHandover = 5 * time.Second

	handoverPoll = 25 * time.Millisecond
)

// Serve offers this node as an owner of the keys from [Group.SetKeys], and calls f in a goroutine for each key that it owns. The node gets
// no keys before the first SetKeys. Use [Group.Do] to run requests under a key's ownership.
//
// The node owns a key from the call of f until the context of f ends. f then has to stop all work on the key before it returns, and its
// result is ignored. [context.Cause] tells it why: [ErrMoved], [ErrRemoved], [ErrLost], or the reason why Serve ends. It is the first
// cause, so f is not told if the node is cut off afterward. The key then starts elsewhere, and only the token protects a flush.
//
// The Err method of that context reads the clock, so call it before each job: after a pause of the process, Done may not be closed yet.
// The Err of a derived context does not do that, and a pause can also follow the call, so only the token excludes a former owner.
//
// If f returns an error early, only that key is affected. Its requests are canceled, the error is logged and counted, and f is called again
// after a backoff that grows from 1 s to 30 s. If f returns nil early, the key stays with this node and accepts requests. A panic in f
// crashes the process, as in any goroutine. If all of this node's keys keep failing while those of another member work, they move.
//
// The token is a fencing token for the key, and is below 2^53. It never falls, and rises with each change of owner. A key that restarts on
// the same node waits until its previous call has returned, but may get the same token, which does not fence that call's late writes. A
// key that keeps failing gets a higher token within 65 s, so return an error when storage rejects one.
//
// When ctx ends or the group is closed, Serve hands its keys over, and runs them until they move. That usually takes 1 to 2 s, and no
// key starts here meanwhile. It waits for a successor while it has quorum, for at most 20 s, or 5 s if no other member could become one.
// Then it cancels the remaining calls.
//
// Serve returns when all calls and requests have returned. The error is nil if ctx has ended. Otherwise it wraps [net.ErrClosed] if the
// group or the node is closed, or [ErrConfig]. A Group runs one Serve or Run at a time.
func (g *Group) Serve(ctx context.Context, f func(ctx context.Context, key string, token int64) error) error {
	staying, leave := context.WithCancelCause(ctx)
	defer leave(nil)
	r := g.newRunner(f, func() { leave(net.ErrClosed) })
	r.serves = true
	r.onError = g.reportFailure
	if err := g.begin(r); err != nil {
		return fmt.Errorf("shard: serve %q: %w", g.config.Name, err)
	}
	defer g.end(r)
	g.hasCalledServe.Store(true)
	defer context.AfterFunc(g.ctx, r.stop)()
	if r.awaitKeys(staying) {
		r.serve(staying)
	}
	if ctx.Err() == nil {
		return fmt.Errorf("shard: serve %q: %w", g.config.Name, net.ErrClosed)
	}
	return nil
}

// awaitKeys waits for the first SetKeys, and reports whether ctx is still live. A member without a list would take keys, and not run them.
func (r *runner) awaitKeys(ctx context.Context) bool {
	overdue := time.After(stallAfter)
	for r.wantedKeys.Load() == nil && ctx.Err() == nil {
		select {
		case <-overdue:
			r.log.Warn("nekton: shard member runs no keys until SetKeys is called")
		case <-r.changed:
		case <-ctx.Done():
		}
	}
	return ctx.Err() == nil
}

// serve runs the session until staying has ended and the keys are handed over.
func (r *runner) serve(staying context.Context) {
	running, stop := context.WithCancelCause(context.WithoutCancel(staying))
	var session sync.WaitGroup
	session.Go(func() { r.run(running) })
	<-staying.Done()
	r.isLeaving.Store(true)
	cause := context.Cause(staying)

	handover, cancel := context.WithTimeout(r.Group.ctx, maxHandover)
	defer cancel()
	hasMoved := r.awaitSuccessor(handover)
	r.retirement.Store(&cause) // for the keys that have not moved
	r.wake()
	poll(handover, r.isIdle)
	stop(cause)
	session.Wait()

	// While the roster lists this session, no key starts without its acknowledgment. The next roster may also need this node as a voter.
	if hasMoved {
		poll(handover, func() bool { return !r.isListed() || !r.node.InMajority() })
	}
}

// awaitSuccessor asks the voters to move this node's keys, and waits for that.
func (r *runner) awaitSuccessor(ctx context.Context) (hasMoved bool) {
	r.publish(func(own *status) {
		own.Leaving = !own.Draining
		own.Draining = true
	})
	began := time.Now()
	poll(ctx, func() bool { return !r.shouldAwaitSuccessor(time.Since(began)) })
	hasMoved = !r.Placement().has(r.node.Name())
	if !hasMoved {
		r.log.Info("nekton: shard member stops without a successor", "waited", time.Since(began).Round(time.Second))
	}
	return hasMoved
}

func (r *runner) shouldAwaitSuccessor(waited time.Duration) bool {
	v := r.view.Load()
	hasKeys := v.placement.has(r.node.Name()) && r.tenure.Load().check()
	if !hasKeys || r.isSingleProcess() || !r.node.InMajority() { // without quorum, the rest of the tenure is better spent on flushing
		return false
	}
	for _, p := range v.peers {
		if p.Term.Session != 0 && !p.Draining {
			return true
		}
	}
	return waited < lastHandover
}

func (r *runner) isListed() bool {
	return slices.ContainsFunc(r.view.Load().Sessions, func(l listing) bool { return l.Term.Session == r.id })
}

func (r *runner) isIdle() bool {
	r.callsMu.RLock()
	defer r.callsMu.RUnlock()
	return len(r.calls) == 0
}

// poll waits until isDone or ctx ends.
func poll(ctx context.Context, isDone func() bool) {
	for ctx.Err() == nil && !isDone() {
		pause(ctx, handoverPoll)
	}
}
