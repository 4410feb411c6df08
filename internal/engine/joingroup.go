package engine

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nekton-go/nekton/transport"
)

// On memberlist's wire protocol, a join carries the application's whole state each way. Many large states at once would share the link,
// and time out together. The size of a peer's state is unknown until it arrives, so all joins of a group begin at once, and those that
// turn out to be large pause until it is their turn.

const (
	// largeTransfer is how many bytes a join may send and receive before it needs a turn.
	largeTransfer = 64 << 10

	// maxTransfers is how many large transfers of a group run at a time.
	maxTransfers = 4

	// A transfer does not count while it is stalled, so that frozen peers do not hold up the others. It is stalled after minStall without
	// progress or, on a slow link, after as long as it took to turn out large.
	minStall = 250 * time.Millisecond

	// A write shows no progress until it returns, so a state is written in chunks. Small ones cost CPU time, so they grow while each
	// write takes less than quickWrite. They begin to grow after socketBuffer bytes, which are written quickly on any link.
	minChunk     = 4 << 10
	quickWrite   = minStall / 8
	socketBuffer = 64 << 10
)

// A JoinGroup runs concurrent joins on memberlist's wire protocol, of which only a few transfer a large state at a time.
type JoinGroup struct {
	// State and Merge replace those of the engine's Program for the joins of this group. They may be set before the first join.
	State func(join bool) []byte
	Merge func(state []byte, join bool)

	engine *Engine
	head   chan struct{} // capacity 1; filled by the transfer whose turn is next
	ended  chan struct{} // capacity 1; signaled when a transfer ends
	large  atomic.Int32  // transfers that have asked for a turn

	mu       sync.Mutex              // guards stallsAt
	stallsAt map[*transfer]time.Time // when each transfer that has a turn is stalled, unless it makes progress
}

// NewJoinGroup returns an empty group. Groups do not wait for each other.
func (e *Engine) NewJoinGroup() *JoinGroup {
	return &JoinGroup{
		State: e.cfg.State, Merge: e.cfg.Merge,
		engine: e, head: make(chan struct{}, 1), ended: make(chan struct{}, 1), stallsAt: map[*transfer]time.Time{},
	}
}

// Join is like [Engine.Join]. If the group has more large transfers than turns, a join that they may have broken is repeated once: the
// peer's timeout runs during the wait for a turn, and the first bytes of all states can congest the link.
func (g *JoinGroup) Join(name string, addr netip.AddrPort) error {
	t := &transfer{group: g, stallsAfter: minStall}
	defer g.endTurn(t)
	ctx := context.WithValue(context.Background(), transferKey{}, t)
	err := g.engine.Join(ctx, name, addr)
	if err == nil || !t.isInterrupted() || g.large.Load() <= maxTransfers {
		return err
	}

	if !t.hasTurn {
		g.awaitTurn(t)
	}
	return g.engine.Join(ctx, name, addr)
}

// awaitTurn waits until a transfer may go on. It need not watch for Close, which ends the transfers that it waits for.
func (g *JoinGroup) awaitTurn(t *transfer) {
	g.large.Add(1)
	g.head <- struct{}{}
	defer func() { <-g.head }()
	for g.countRunning() >= maxTransfers {
		select {
		case <-g.ended:
		case <-time.After(minStall):
		}
	}

	t.hasTurn = true
	g.noteProgress(t)
}

func (g *JoinGroup) countRunning() (running int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, at := range g.stallsAt {
		if time.Now().Before(at) {
			running++
		}
	}
	return running
}

func (g *JoinGroup) noteProgress(t *transfer) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.stallsAt[t] = time.Now().Add(t.stallsAfter)
}

func (g *JoinGroup) endTurn(t *transfer) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.stallsAt, t)
	select {
	case g.ended <- struct{}{}:
	default:
	}
}

// A transfer is the connection of one join in a group. Only the goroutine of that join uses it.
type transfer struct {
	net.Conn
	stream      *transport.Stream
	group       *JoinGroup
	opened      time.Time
	stallsAfter time.Duration
	moved       int // bytes, in both directions
	hasTurn     bool
	hasAnswer   bool  // the peer has sent something
	err         error // of the latest read or write
}

// isInterrupted reports whether the connection has failed although the peer is running.
func (t *transfer) isInterrupted() bool {
	if errors.Is(t.err, os.ErrDeadlineExceeded) {
		return t.hasAnswer
	}
	return t.err != nil
}

// transferKey is the context key for the transfer that a connection belongs to.
type transferKey struct{}

// stateCalls returns the application's callbacks for a push-pull, which are those of the JoinGroup if ctx is from one.
func (e *Engine) stateCalls(ctx context.Context) (state func(bool) []byte, merge func([]byte, bool)) {
	if t, ok := ctx.Value(transferKey{}).(*transfer); ok {
		return t.group.State, t.group.Merge
	}
	return e.cfg.State, e.cfg.Merge
}

// pacedConn returns the connection of a stream. If ctx is from a JoinGroup, the connection takes turns with the others of that group.
func pacedConn(ctx context.Context, s *transport.Stream) net.Conn {
	t, ok := ctx.Value(transferKey{}).(*transfer)
	if !ok {
		return s.Conn()
	}
	t.Conn = s.Conn()
	t.stream = s
	t.opened = time.Now()
	return t
}

func (t *transfer) Read(b []byte) (int, error) {
	t.maybeAwaitTurn(t.moved)
	n, err := t.Conn.Read(b)
	t.hasAnswer = t.hasAnswer || n > 0
	t.noteResult(n, err)
	return n, err
}

func (t *transfer) Write(b []byte) (written int, err error) {
	t.maybeAwaitTurn(t.moved + len(b))

	chunk := minChunk
	growsFrom := socketBuffer
	for written < len(b) && err == nil {
		var n int
		began := time.Now()
		n, err = t.Conn.Write(b[written:min(len(b), written+chunk)])
		t.noteResult(n, err)
		written += n

		if time.Since(began) >= quickWrite {
			chunk = minChunk
			growsFrom = written + socketBuffer
		} else if written > growsFrom {
			chunk += chunk / 4
		}
	}
	return written, err
}

// maybeAwaitTurn waits for a turn if the size that is known so far needs one. The wait does not count toward the connection's timeout.
func (t *transfer) maybeAwaitTurn(size int) {
	if size <= largeTransfer || t.hasTurn {
		return
	}
	t.stallsAfter = max(minStall, time.Since(t.opened))
	t.group.awaitTurn(t)
	t.stream.Renew()
}

func (t *transfer) noteResult(moved int, err error) {
	t.moved += moved
	t.err = err
	if t.hasTurn {
		t.group.noteProgress(t)
	}
}
