package shard

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

// MaxKeys is the highest number of keys in a call of [Group.Run].
const MaxKeys = 100_000

// gatherTime is how long a member waits for canceled calls before it publishes their keys.
const gatherTime = 20 * time.Millisecond

// Run offers this node as an owner, and calls f in a goroutine for each of the keys that it owns. All members should pass the same keys,
// since a key runs only if its owner has passed it. Repeated keys count once.
//
// The node owns a key from the call of f until the context of f ends. That happens when the key moves, when the node is cut off from the
// voters, and when Run ends. f then has to stop all work on the key before it returns. A call that is slow to return delays only its own
// key, unless the node is cut off: see the package's documentation. The token is a fencing token for the key, and is below 2^53.
//
// [context.Cause] tells f why its context has ended: [ErrMoved], [ErrLost], or the reason why Run ends. It is the first cause, so a node
// can still be cut off after ErrMoved.
//
// If f returns nil early, the key stays with this node, and f is not called for it again until the key has been lost and regained. If f
// returns an error early, Run ends with that error. What f returns after its context has ended is ignored.
//
// Run returns when all calls have returned. The error is never nil, and wraps that of f, that of ctx, [net.ErrClosed] if the group or the
// node is closed, or [ErrConfig]. A Group runs one Run at a time.
func (g *Group) Run(ctx context.Context, keys []string, f func(ctx context.Context, key string, token int64) error) error {
	running, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	s, done := &session{Group: g, id: rand.Uint64() | 1, changed: make(chan struct{}, 1)}, make(chan struct{})
	defer close(done)
	if err := g.begin(s.id, len(keys), f != nil, func() { stop(net.ErrClosed); <-done }); err != nil {
		return fmt.Errorf("shard: run %q: %w", g.config.Name, err)
	}
	defer context.AfterFunc(g.ctx, func() { stop(net.ErrClosed) })()
	keeping, stopKeeping := context.WithCancel(context.Background())
	var keeper sync.WaitGroup
	spawn(&keeper, func() { s.keep(keeping, running) })
	r := &runner{session: s, f: f, fail: stop, calls: map[string]*call{}}
	r.keys = slices.Compact(slices.Sorted(slices.Values(keys)))
	r.loop(running)
	stopKeeping()
	keeper.Wait()
	g.publish(func(own *status) { own.Term, own.Busy, g.stats.Owned, g.stats.Running = term{}, nil, 0, 0 })
	err := context.Cause(running)
	if errors.Is(err, context.Cause(ctx)) && !errors.Is(err, ctx.Err()) {
		err = fmt.Errorf("%w: %w", ctx.Err(), err)
	}
	return fmt.Errorf("shard: run %q: %w", g.config.Name, err)
}

// begin registers a session, unless its arguments are invalid.
func (g *Group) begin(id uint64, keys int, hasFunc bool, end func()) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case !hasFunc:
		return fmt.Errorf("%w: the function is nil", ErrConfig)
	case keys > MaxKeys:
		return fmt.Errorf("%w: there are %d keys, the limit is %d", ErrConfig, keys, MaxKeys)
	case g.isEnded || g.ctx.Err() != nil:
		return net.ErrClosed
	case g.own.Term.Session != 0:
		return fmt.Errorf("%w: another Run has not returned", ErrConfig)
	}
	g.own.Term.Session, g.endRun = id, end
	return nil
}

// A runner starts and stops the calls of a session. docs/shard-safety.md rests on its rules M1 and M2.
type runner struct {
	*session
	keys []string
	f    func(context.Context, string, int64) error
	fail func(error)

	calls  map[string]*call // by key, until a call is both canceled and has returned
	roster roster           // the latest that it has applied
	term   term             // likewise
	owned  map[string]bool  // by that roster
}

type call struct {
	key         string
	token       int64
	tenure      *tenure
	cancel      context.CancelCauseFunc
	isCanceled  bool
	hasReturned atomic.Bool
}

// A keyError is the error of a call, which ends Run.
type keyError struct {
	key string
	err error
}

func (e *keyError) Error() string { return fmt.Sprintf("key %q: %v", e.key, e.err) }
func (e *keyError) Unwrap() error { return e.err }

// loop runs until ctx has ended and all calls have returned.
func (r *runner) loop(ctx context.Context) {
	var gathered <-chan time.Time
	defer context.AfterFunc(ctx, r.wake)()
	for isGathered := false; ; {
		v, t := r.view.Load(), r.tenure.Load()
		busy := r.stopLost(v, t)
		if ctx.Err() != nil && len(r.calls) == 0 {
			return
		}
		r.startOwned(v, t)
		if len(busy) == 0 || isGathered {
			gathered, isGathered = nil, false
			r.publish(func(own *status) {
				own.Term, own.Seen, own.Busy = r.term, v.Number, busy
				r.stats.Owned, r.stats.Running = len(r.owned), len(r.calls)-len(busy)
			})
		} else if gathered == nil {
			gathered = time.After(gatherTime)
		}
		select {
		case <-gathered:
			isGathered = true
		case <-v.replaced:
		case <-r.changed:
		}
	}
}

// stopLost applies a view: it cancels the calls that the roster does not give to the tenure. It returns those that have not returned.
func (r *runner) stopLost(v *view, t *tenure) (busy []uint32) {
	had := r.term.Tenure
	if r.term = (term{Session: r.id}); t.check() {
		r.term.Tenure = t.number
	} else if had != 0 && t.left() <= 0 {
		r.log.Warn("nekton: shard keys stopped", "reason", "no quorum of voters accepted a check-in in time", "keys", len(r.owned))
	}
	if !slices.Equal(v.Members, r.roster.Members) {
		r.reassign(v)
	}
	r.roster = v.roster
	listing, isAdmitted := v.admission(r.term)
	for key, c := range r.calls {
		if cause := r.whyCancel(c, listing, isAdmitted); cause != nil {
			c.cancel(cause)
			c.isCanceled = true
		}
		if c.isCanceled && c.hasReturned.Load() {
			delete(r.calls, key)
		} else if c.isCanceled {
			busy = append(busy, uint32(member.Hash(key)))
		}
	}
	slices.Sort(busy)
	return busy
}

// whyCancel returns the reason to cancel a call, or nil. The listing is that of the current tenure.
func (r *runner) whyCancel(c *call, l listing, isAdmitted bool) error {
	switch {
	case c.tenure.ctx.Err() != nil:
		return context.Cause(c.tenure.ctx)
	case !isAdmitted:
		return ErrLost
	case c.token < l.From: // a roster has left the tenure out, which a process with frozen clocks does not notice otherwise
		return ErrLost
	case !r.owned[c.key]:
		return ErrMoved
	}
	return nil
}

// reassign finds the keys that a new placement gives to this node.
func (r *runner) reassign(v *view) {
	owned, gained := map[string]bool{}, 0
	for _, key := range r.keys {
		if v.placement.owner(key).Name == r.node.Name() {
			if owned[key] = true; !r.owned[key] {
				gained++
			}
		}
	}
	isFirst := r.roster.Number == 0 // a restarted member finds its keys where they were
	if lost := len(r.owned) + gained - len(owned); gained+lost > 0 && !isFirst {
		r.log.Info("nekton: shard keys moved", "gained", gained, "lost", lost, "reason", describeChange(r.roster, v.roster))
		r.publish(func(*status) { r.stats.Moves += uint64(gained + lost) })
	}
	r.owned = owned
}

// startOwned starts the keys of this node that no other session can be running.
func (r *runner) startOwned(v *view, t *tenure) {
	if _, isAdmitted := v.admission(r.term); !isAdmitted {
		return
	}
	isBusy := map[uint32]bool{}
	for _, l := range v.Sessions {
		if l.Term.Session == r.id {
			continue
		}
		if !v.hasAcknowledged(l) {
			return
		}
		for _, hash := range v.peers[l.Name].Busy {
			isBusy[hash] = true
		}
	}
	for key := range r.owned {
		if r.calls[key] == nil && !isBusy[uint32(member.Hash(key))] && t.check() {
			r.start(key, v.Number, t)
		}
	}
}

func (r *runner) start(key string, token int64, t *tenure) {
	ctx, cancel := context.WithCancelCause(t.ctx)
	c := &call{key: key, token: token, tenure: t, cancel: cancel}
	r.calls[key] = c
	go func() {
		defer r.wake()
		defer c.hasReturned.Store(true)
		if err := r.f(ctx, key, token); err != nil && ctx.Err() == nil {
			r.fail(&keyError{key, err})
		}
	}()
}
