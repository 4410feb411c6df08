// Package attach gives nekton's own packages what the public API of a node does not offer.
//
// A Point has no exported fields or methods. So an application, which cannot import this package, can do nothing with one.
package attach

import "sync"

// A Point is where packages attach to one node. Its copies refer to the same state. It is safe for concurrent use.
type Point struct{ state *state }

type state struct {
	Node

	once   sync.Once
	leases any
}

// A Node is what a node provides for the functions of this package.
type Node struct {
	Register      any // a func(string, H) func(), where H is nekton.Handler, which this package cannot import
	SingleProcess bool
	MayVoteFor    func(sender string) error
}

// New returns the Point of a new node.
func New(n Node) Point { return Point{&state{Node: n}} }

// IsSingleProcess reports whether the node has Config.SingleProcess. Such a voter has no quiet period.
func IsSingleProcess(p Point) bool { return p.state.SingleProcess }

// MayVoteFor returns the refusal for a request to this node as a voter, or nil. Only a node with Config.SingleProcess refuses: all
// requests of peers, and its own once its voter list has changed.
func MayVoteFor(p Point, sender string) error { return p.state.MayVoteFor(sender) }

// Handle registers h, which must be a valid nekton.Handler, in place of any previous handler of the topic.
//
// Calling remove ends the handler, and answers its queued requests as if the topic had none. It waits for running calls, so the handler
// must not call it. It may be called again, and never affects a later handler of the topic.
func Handle[H any](p Point, topic string, h H) (remove func()) {
	return p.state.Register.(func(string, H) func())(topic, h)
}

// Leases returns the node's state of package lease. The first call creates it, and concurrent calls wait for that.
func Leases[T any](p Point, create func() T) T {
	p.state.once.Do(func() { p.state.leases = create() })
	return p.state.leases.(T)
}
