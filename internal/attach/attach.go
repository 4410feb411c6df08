// Package attach gives nekton's own packages what the public API of a node does not offer.
//
// A Point has no exported fields or methods. So an application, which cannot import this package, can do nothing with one.
package attach

import "sync"

// A Point is where packages attach to one node. Its copies refer to the same state. It is safe for concurrent use.
type Point struct{ state *state }

type state struct {
	once   sync.Once
	leases any
}

// New returns the Point of a new node.
func New() Point { return Point{&state{}} }

// Leases returns the node's state of package lease. The first call creates it, and concurrent calls wait for that.
func Leases[T any](p Point, create func() T) T {
	p.state.once.Do(func() { p.state.leases = create() })
	return p.state.leases.(T)
}
