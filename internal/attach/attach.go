// Package attach gives nekton's own packages what the public API of a node does not offer.
//
// A Point has no exported fields or methods. So an application, which cannot import this package, can do nothing with one.
package attach

import "sync"

// A Point is where packages attach to one node. Its copies refer to the same state. It is safe for concurrent use.
type Point struct{ state *state }

type state struct {
	register any // a func(string, H) func(), where H is nekton.Handler, which this package cannot import

	once   sync.Once
	leases any
}

// New returns the Point of a new node, given the function that registers its handlers.
func New[H any](register func(topic string, h H) (remove func())) Point {
	return Point{&state{register: register}}
}

// Handle registers h, which must be a valid nekton.Handler, in place of any previous handler of the topic.
//
// Calling remove ends the handler, and answers its queued requests as if the topic had none. It waits for running calls, so the handler
// must not call it. It may be called again, and never affects a later handler of the topic.
func Handle[H any](p Point, topic string, h H) (remove func()) {
	return p.state.register.(func(string, H) func())(topic, h)
}

// Leases returns the node's state of package lease. The first call creates it, and concurrent calls wait for that.
func Leases[T any](p Point, create func() T) T {
	p.state.once.Do(func() { p.state.leases = create() })
	return p.state.leases.(T)
}
