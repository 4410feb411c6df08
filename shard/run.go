package shard

import (
	"context"
	"errors"
	"fmt"
	"net"
)

// Run offers this node as an owner, and calls f in a goroutine for each of the keys that it owns. All members should pass the same keys,
// since a key runs only if its owner has passed it. Repeated keys count once.
//
// Run is for members that keep their keys through a restart, for example because of local data. Others should call [Group.Serve]. A group
// can mix both, so members can switch in a rolling deployment. Run hands no keys over, so call [Group.Drain] before a scale-down. A key
// whose call ends Run with an error moves on, and can end the Run of each member in turn.
//
// The node owns a key from the call of f until the context of f ends. That happens when the key moves, when the node is cut off from the
// voters, and when Run ends. f then has to stop all work on the key before it returns. A call that is slow to return delays only its own
// key, unless the node is cut off: see the package's documentation. The token is a fencing token for the key, and is below 2^53.
//
// [context.Cause] tells f why its context has ended: [ErrMoved], [ErrLost], or the reason why Run ends. It is the first cause, so f is not
// told if the node is cut off after ErrMoved. The key then starts elsewhere, and only the token protects a flush. The Err method of
// the context reads the clock, as in [Group.Serve].
//
// If f returns nil early, the key stays with this node, and f is not called for it again until the key has been lost and regained. If f
// returns an error early, Run ends with that error. What f returns after its context has ended is ignored.
//
// Run returns when all calls have returned. The error is never nil, and wraps that of f, that of ctx, [net.ErrClosed] if the group or the
// node is closed, or [ErrConfig]. A Group runs one Run or Serve at a time.
func (g *Group) Run(ctx context.Context, keys []string, f func(ctx context.Context, key string, token int64) error) error {
	return fmt.Errorf("shard: run %q: %w", g.config.Name, g.run(ctx, keys, f))
}

func (g *Group) run(ctx context.Context, keys []string, f keyFunc) error {
	list, err := newKeyList(keys)
	if err != nil {
		return err
	}
	running, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	r := g.newRunner(f, func() { stop(net.ErrClosed) })
	r.wantedKeys.Store(list)
	r.onError = func(key string, err error) { stop(&keyError{key, err}) }
	if err := g.begin(r); err != nil {
		return err
	}
	defer g.end(r)
	defer context.AfterFunc(g.ctx, r.stop)()
	r.run(running)

	err = context.Cause(running)
	hidesContextError := errors.Is(err, context.Cause(ctx)) && !errors.Is(err, ctx.Err())
	if hidesContextError {
		return fmt.Errorf("%w: %w", ctx.Err(), err)
	}
	return err
}

// A keyError is the error of a call, which ends Run.
type keyError struct {
	key string
	err error
}

func (e *keyError) Error() string { return fmt.Sprintf("key %q: %v", e.key, e.err) }
func (e *keyError) Unwrap() error { return e.err }
