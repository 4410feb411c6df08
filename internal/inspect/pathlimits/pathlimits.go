// Package pathlimits has the limits of a node's path tests. Package inspect runs the tests, and packages engine and report need the same
// limits to interpret their results.
package pathlimits

import "time"

const (
	// MaxTargets is how many members a node tests at a time. They include one that it expects to pass.
	MaxTargets = 8

	// Timeout is how long a node tries a path before it reports no response.
	Timeout = 1200 * time.Millisecond

	// MaxDelay is how long a process may wait to run. Beyond that it stalls, and its timeouts say little about the network.
	MaxDelay = 400 * time.Millisecond

	// ResultLifetime is how long a node reports the result of a test.
	ResultLifetime = 30 * time.Second

	// RecentFailure is how long a failed member is tested. After that, it is reported only if it is expected to run.
	RecentFailure = time.Hour
)

// Slow is the report.Path of a test whose acks have come in a burst, or too late. One end waits to run, so the test says nothing about the
// network.
const Slow = "slow"
