package shard

import (
	"errors"
	"fmt"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/attach"
)

// ErrNotRunning means that [Group.Do] has not run a request, because the key does not run on this node. It is safe to retry.
var ErrNotRunning = errors.New("the key does not run on this node")

// A refusal is an ErrNotRunning that Do has returned, whether its own or that of its function. An outer Do recognizes it by this type.
type refusal struct{ error }

func (r *refusal) Unwrap() error { return r.error }

// refuse returns the error of Do for a key that does not run. Route recognizes its text, so the text is the same in all releases.
func refuse(key string) error {
	return &refusal{fmt.Errorf("shard: key %.200q: %w", key, ErrNotRunning)}
}

// isRefusalText reports whether a handler has returned a refusal unchanged. A longer text may quote that of a nested request.
func isRefusalText(text, key string) bool {
	return text == refuse(key).Error() || text == ErrNotRunning.Error()
}

// A nestedRefusal is the error of a request that has run, and has passed on the refusal of an inner operation. It has no Unwrap, because
// an owner that finds ErrNotRunning in it would tell the caller to retry.
type nestedRefusal struct{ inner error }

func (r *nestedRefusal) Error() string { return "in a nested request: " + r.inner.Error() }

func (r *nestedRefusal) Is(target error) bool {
	return target != ErrNotRunning && errors.Is(r.inner, target)
}

func (r *nestedRefusal) As(target any) bool {
	_, seeksRefusal := target.(**refusal)
	return !seeksRefusal && errors.As(r.inner, target)
}

// markRefusal wraps the error of a request's function, so that Route and an outer Do can tell a refusal of this request from that of a
// nested one.
func (g *Group) markRefusal(err error, key string) error {
	switch {
	case err == nil:
		return nil
	case errors.As(err, new(*refusal)):
		return &nestedRefusal{err}
	case errors.Is(err, ErrNotRunning): // the function itself says that the request has had no effect
		return &refusal{err}
	case g.isUnhandled(err, key), isRefusalText(err.Error(), key): // the error is about a request that the function has sent
		return &nestedRefusal{err}
	}
	return err
}

// isUnhandled reports whether an error of send shows that the request has had no effect.
func (g *Group) isUnhandled(err error, key string) bool {
	var answer *nekton.AnswerError
	switch {
	case err == nil:
		return false
	case errors.As(err, new(*nestedRefusal)): // the request has run, so only an ErrNotRunning that send has added counts
		return errors.Is(err, ErrNotRunning) && !errors.As(err, new(*refusal))
	case errors.Is(err, ErrNotRunning), errors.Is(err, nekton.ErrNoHandler):
		return true
	case errors.As(err, &answer):
		return isRefusalText(answer.Text, key)
	}
	return attach.IsUndelivered(g.node.AttachPoint(), err)
}
