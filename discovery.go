package nekton

import (
	"context"
	"errors"
	"sync"
	"time"
)

const (
	discoverTimeout = 10 * time.Second // the timeout of one call of Config.Discover
	discoverWait    = time.Second      // how long that call may delay the seeds of Config.Join
)

var errDiscoverPending = errors.New("discover: no result yet")

// A discovery holds the results of Config.Discover. It runs in a goroutine of its own, so that a call that hangs holds up nothing else.
type discovery struct {
	mu        sync.Mutex    // guards what follows
	pending   chan struct{} // closed when the current call returns; nil if there is none
	began     time.Time     // when the latest call began
	hasResult bool
	addrs     []string
	err       error
}

// hangs reports whether the latest call has used up its time.
func (d *discovery) hangs() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	isOverdue := d.pending != nil && time.Since(d.began) >= discoverTimeout
	return isOverdue || errors.Is(d.err, context.DeadlineExceeded)
}

// findsNothing reports whether the latest result has neither an address nor an error.
func (d *discovery) findsNothing() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.hasResult && len(d.addrs) == 0 && d.err == nil
}
