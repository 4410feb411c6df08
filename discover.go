package nekton

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"
)

const (
	discoverTimeout = 10 * time.Second // for one call of Config.Discover
	discoverWait    = time.Second      // how long that call may delay the seeds of Config.Join
)

var errDiscoverPending = errors.New("discover: no result yet")

// A discovery holds the results of Config.Discover. It runs in a goroutine of its own, so that a call that hangs holds up nothing else.
type discovery struct {
	mu        sync.Mutex    // guards what follows
	pending   chan struct{} // closed when the current call returns; nil if there is none
	began     time.Time     // of the latest call
	hasResult bool
	addrs     []string
	err       error
}

// discover calls Config.Discover unless a call is in progress, waits for it for a while, and returns the latest result.
func (n *Node) discover(ctx context.Context) ([]string, error) {
	d := &n.discovery
	d.mu.Lock()
	if d.pending == nil {
		d.pending, d.began = make(chan struct{}), time.Now()
		n.spawn(n.callDiscover)
	}
	pending := d.pending
	d.mu.Unlock()

	wait := discoverTimeout
	if n.config.hasJoin() {
		wait = discoverWait
	}
	select {
	case <-pending:
	case <-time.After(wait):
	case <-ctx.Done():
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.hasResult {
		return nil, errDiscoverPending
	}
	return d.addrs, d.err
}

func (n *Node) callDiscover() {
	ctx, cancel := context.WithTimeout(n.ctx, discoverTimeout)
	defer cancel()
	addrs, err := n.config.Discover(ctx)
	if err != nil {
		err = fmt.Errorf("discover: %w", err)
	}
	d := &n.discovery
	d.mu.Lock()
	defer d.mu.Unlock()
	d.hasResult, d.addrs, d.err = true, slices.DeleteFunc(slices.Clone(addrs), isEmpty), err
	close(d.pending)
	d.pending = nil
}

func isEmpty(addr string) bool { return addr == "" }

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
