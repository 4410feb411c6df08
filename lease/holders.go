package lease

import (
	"context"
	"fmt"
	"iter"
	"sync"
	"time"

	"github.com/nekton-go/nekton/internal/attach"
)

// holders is the set of a node's holders. It is safe for concurrent use.
//
// Two goroutines serve all of them, from the node's first lease until it is closed: the renewer, and the clock watcher. They are separate
// because the renewer waits for the node's lock, which must not delay the end of a lease.
type holders struct {
	start                    sync.Once
	wakeRenewer, wakeWatcher chan struct{} // capacity 1; signaled when a holder is added

	mu  sync.Mutex // guards set; taken before the lock of a holder
	set map[*holder]struct{}
}

func newHolders() *holders {
	return &holders{wakeRenewer: make(chan struct{}, 1), wakeWatcher: make(chan struct{}, 1), set: map[*holder]struct{}{}}
}

var errClosed = fmt.Errorf("%w: the node is closed", ErrLost)

// addHolder registers a new holder with the renewer and the clock watcher, and starts both on first use.
func (l *Leases) addHolder(h *holder) {
	l.holders.start.Do(func() {
		attach.Go(l.node.AttachPoint(), l.runRenewer)
		attach.Go(l.node.AttachPoint(), l.watchClock)
	})
	l.holders.add(h)
	if l.node.CloseCause() != nil { // the watcher may have ended before it could see this holder
		h.stop(errClosed)
	}
}

// watchClock ends the leases that have expired by the wall clock. A holder's timer follows the monotonic clock, which may stand still while
// the machine is suspended. When the node is closed, it ends all leases.
func (l *Leases) watchClock(ctx context.Context) {
	repeat(ctx, l.holders.wakeWatcher, func() time.Duration {
		now := l.clock()
		pause := untilWoken
		for h := range l.holders.all() {
			h.stopIfExpired(now)
			pause = min(pause, h.clockCheckInterval())
		}
		return pause
	})
	for h := range l.holders.all() {
		h.stop(errClosed)
	}
}

func (hs *holders) add(h *holder) {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	hs.set[h] = struct{}{}
	signal(hs.wakeRenewer)
	signal(hs.wakeWatcher)
}

func (hs *holders) remove(h *holder) {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	delete(hs.set, h)
}

// all yields the holders with the lock held, so the loop's body must not block.
func (hs *holders) all() iter.Seq[*holder] {
	return func(yield func(*holder) bool) {
		hs.mu.Lock()
		defer hs.mu.Unlock()
		for h := range hs.set {
			if !yield(h) {
				return
			}
		}
	}
}

// untilWoken is a pause that no timer ends.
const untilWoken = time.Duration(1<<63 - 1)

// repeat calls step until ctx ends. After each call it waits for the pause that step returns, or for a signal.
func repeat(ctx context.Context, wake <-chan struct{}, step func() (pause time.Duration)) {
	for ctx.Err() == nil {
		var due <-chan time.Time
		if pause := step(); pause != untilWoken {
			due = time.After(pause)
		}
		select {
		case <-due:
		case <-wake:
		case <-ctx.Done():
		}
	}
}

// signal fills a channel of capacity 1, unless it is full.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
