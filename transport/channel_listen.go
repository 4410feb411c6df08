package transport

import (
	"context"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nekton-go/nekton/types"
)

// NewRunnableMessageChannel returns a channel that listens at addr, given as "host:port", once RunOnRcvData is called.
// RunOnRcvData runs handler in a new goroutine for each connection, and returns when the channel is closed and all
// handlers have returned. If it cannot listen, it logs the error to [slog.Default] and returns.
//
// A client sends all of its messages on one connection, which is closed when handler returns. So handler should call
// RcvData until that fails. Close frees the port before it returns, and does not wait for handlers.
//
// There is no authentication or encryption: any host that reaches the port can send messages of up to 16 MiB. Decode
// into a concrete type, because JSON decoded into an interface value can take 20 times its size in memory.
//
// The channel serves up to 256 connections at a time. When another arrives, it closes the one that has been idle
// longest, provided that it has been idle for more than a second.
func NewRunnableMessageChannel(addr string, handler types.OnMessageRcv) types.MessageChannel {
	l := &listening{addr: addr, handler: handler, peers: map[*streamConn]struct{}{}}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	return l
}

// listening is a channel that accepts connections.
type listening struct {
	addr    string
	handler types.OnMessageRcv
	ctx     context.Context // ends with Close
	cancel  context.CancelFunc

	errorLoggedAt  time.Time // when an accept error was last logged; used only by serve
	warnedOfUnread atomic.Bool

	// port is read-locked while a listener is being opened or is open, so that Close can wait until the port is free.
	port sync.RWMutex

	mu    sync.Mutex // guards what follows
	peers map[*streamConn]struct{}
}

func (l *listening) SendData(any) error { return ErrNoPeer }
func (l *listening) RcvData(any) error  { return ErrNoPeer }

func (l *listening) Close() {
	l.cancel()
	l.port.Lock() // waits until the listener is closed
	defer l.port.Unlock()
}

// listen opens the listener, unless the channel is closed.
func (l *listening) listen() (net.Listener, error) {
	l.port.RLock()
	if l.ctx.Err() != nil {
		l.port.RUnlock()
		return nil, net.ErrClosed
	}
	listener, err := new(net.ListenConfig).Listen(l.ctx, "tcp", l.addr)
	if err != nil {
		l.port.RUnlock()
		return nil, err
	}
	return &lockedListener{listener, &l.port}, nil
}

// A lockedListener holds a read lock until it is closed, which must happen once.
type lockedListener struct {
	net.Listener
	port *sync.RWMutex
}

func (l *lockedListener) Close() error {
	defer l.port.RUnlock()
	return l.Listener.Close()
}

func (l *listening) RunOnRcvData(ioDeadline time.Duration) {
	listener, err := l.listen()
	if err != nil {
		if l.ctx.Err() == nil {
			slog.Error("transport: message channel cannot listen", "addr", l.addr, "error", err)
		}
		return
	}
	l.serve(listener, ioDeadline)
}

func (l *listening) serve(listener net.Listener, ioDeadline time.Duration) {
	if ioDeadline <= 0 {
		ioDeadline = idleTimeout
	}
	closeListener := sync.OnceFunc(func() { _ = listener.Close() })
	defer closeListener() // waits for the first call, so that the port is free
	defer context.AfterFunc(l.ctx, closeListener)()
	var handlers sync.WaitGroup
	defer handlers.Wait()
	for {
		conn, err := accept(l.ctx, listener, l.logAcceptError)
		if err != nil {
			return
		}
		peer := &streamConn{Conn: conn}
		for !l.admit(peer) {
			time.Sleep(time.Millisecond) // soon a handler returns or its connection becomes idle
		}
		handlers.Go(func() {
			defer l.release(peer)
			c := &channel{timeout: ioDeadline}
			c.ctx, c.cancel = context.WithCancel(l.ctx)
			defer c.Close()
			c.adopt(peer)
			l.handle(c)
		})
	}
}

// handle runs the handler for one connection, and logs once if it leaves messages unread.
func (l *listening) handle(c *channel) {
	m := c.conn
	l.handler(m.RemoteAddr().String(), c)
	if c.ctx.Err() == nil && m.hasUnread() && !l.warnedOfUnread.Swap(true) {
		slog.Warn("transport: a handler has returned with messages unread, which are lost; call RcvData until it fails", "addr", l.addr)
	}
}

// logAcceptError logs an accept error, at most once a minute.
func (l *listening) logAcceptError(err error) {
	if l.errorLoggedAt.IsZero() || time.Since(l.errorLoggedAt) >= time.Minute {
		l.errorLoggedAt = time.Now()
		slog.Error("transport: message channel cannot accept connections", "addr", l.addr, "error", err)
	}
}

// admit registers a connection, and reports whether there was a slot. If all slots are in use, it evicts the connection
// that has been idle longest, unless that one was active recently.
func (l *listening) admit(peer *streamConn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.peers) == maxPeers {
		var all ranking[*streamConn]
		for c := range l.peers {
			all.add(c, c.lastActive())
		}
		silent := all.victimBelow(time.Now().Add(-evictableAfter).UnixNano())
		if silent == nil {
			return false
		}
		_ = silent.Close()
		delete(l.peers, silent)
	}
	l.peers[peer] = struct{}{}
	return true
}

func (l *listening) release(peer *streamConn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.peers, peer)
}
