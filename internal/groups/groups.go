// Package groups lists the shard groups of a node for its reports, metrics and probes. Package nekton cannot import package shard.
package groups

import (
	"slices"
	"sync"
	"time"

	"github.com/nekton-go/nekton/internal/attach"
	"github.com/nekton-go/nekton/report"
)

// A Group describes a node's part in one shard group. Its methods are safe for concurrent use.
type Group interface {
	// Describe returns the group's part of an answer, which the caller owns.
	Describe(report.Question) report.ShardView
	// Overdue returns the group's name, and its longest overdue wait or zero.
	Overdue() (name string, wait time.Duration)
	// AwaitsCheckIn reports whether the node is no voter, calls Serve or may be about to, and has had no check-in accepted yet.
	AwaitsCheckIn() bool
}

// A List has the groups that a node has joined. It is safe for concurrent use.
type List struct {
	mu     sync.Mutex // guards groups
	groups []Group
}

// Of returns the list of a node.
func Of(p attach.Point) *List { return attach.State(p, func() *List { return new(List) }) }

// Add lists a group.
func (l *List) Add(g Group) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.groups = append(l.groups, g)
}

// Remove undoes Add.
func (l *List) Remove(g Group) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.groups = slices.DeleteFunc(l.groups, func(listed Group) bool { return listed == g })
}

// All returns the groups. The caller owns the slice.
func (l *List) All() []Group {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.groups)
}
