package transport

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nekton-go/nekton/types"
)

const (
	maxText     = 16 << 20         // bytes of JSON per message; existing applications may send this much
	maxPeers    = 256              // concurrent connections of a listening channel
	callTimeout = 10 * time.Second // for each send and receive of a dialing channel
	idleTimeout = 5 * time.Minute  // the same for a listening channel, unless RunOnRcvData overrides it
)

// ErrMessageTooLarge is returned for a message with more than 16 MiB of JSON. If SendData returns it, nothing was sent.
var ErrMessageTooLarge = errors.New("transport: message too large")

// ErrNoPeer is returned by SendData and RcvData on a listening channel, which has no single peer. Use the channel that
// is passed to the handler.
var ErrNoPeer = errors.New("transport: cannot send or receive on a listening channel; use the handler's channel")

// NewMessageChannel returns a channel to the application that listens at addr, given as "host:port". It connects on
// first use, and reconnects on the next use after a connection error. Messages are neither retried nor queued. Each
// send and receive times out after ten seconds.
//
// A nil from SendData means that the operating system has accepted the whole message, on a connection that was not
// known to be closed. It does not mean that the peer has received it: the message is lost if the peer's handler returns
// before reading it, or if the peer or the network fails. To be sure, have the handler reply, and wait for the reply.
func NewMessageChannel(addr string) types.MessageChannel {
	c := &channel{addr: addr, timeout: callTimeout}
	c.life, c.end = context.WithCancel(context.Background())
	return c
}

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
	l.life, l.end = context.WithCancel(context.Background())
	return l
}

// A channel exchanges messages with one peer.
type channel struct {
	addr    string // address to dial; empty if the peer has dialed
	timeout time.Duration
	life    context.Context // ends with Close
	end     context.CancelFunc

	mu   sync.Mutex // guards what follows
	conn *messages
	used time.Time // when conn was last used
}

// messages is one connection. Each message is JSON, prefixed with its length in 4 bytes.
type messages struct {
	net.Conn
	in                 *bufio.Reader
	sending, receiving sync.Mutex
	release            func() bool // stops the channel's Close from closing the connection
}

func (c *channel) SendData(obj any) error {
	text, err := json.Marshal(obj)
	if err == nil && len(text) > maxText {
		err = ErrMessageTooLarge
	}
	if err != nil {
		return fmt.Errorf("transport: send: %w", err)
	}
	c.renew()
	return c.do(func(m *messages) (broken bool, err error) {
		m.sending.Lock()
		defer m.sending.Unlock()
		_ = m.SetWriteDeadline(time.Now().Add(c.timeout))
		_, err = m.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(text))), text...))
		return err != nil, err
	})
}

func (c *channel) RcvData(obj any) error {
	return c.do(func(m *messages) (broken bool, err error) {
		m.receiving.Lock()
		defer m.receiving.Unlock()
		_ = m.SetReadDeadline(time.Now().Add(c.timeout))
		if _, err := m.in.Peek(1); err != nil {
			return !errors.Is(err, os.ErrDeadlineExceeded), err // a timeout leaves the connection usable
		}
		text, err := m.read()
		if err != nil {
			return true, err
		}
		return false, json.Unmarshal(text, obj)
	})
}

// read reads one message. Memory is allocated as bytes arrive, not according to the declared length.
func (m *messages) read() ([]byte, error) {
	var length [4]byte
	if _, err := io.ReadFull(m.in, length[:]); err != nil {
		return nil, err
	}
	size := binary.BigEndian.Uint32(length[:])
	if size > maxText {
		return nil, ErrMessageTooLarge
	}
	var text bytes.Buffer
	if _, err := io.CopyN(&text, m.in, int64(size)); err != nil {
		return nil, io.ErrUnexpectedEOF
	}
	return text.Bytes(), nil
}

// do runs one send or receive, and discards the connection if that broke it.
func (c *channel) do(f func(*messages) (broken bool, err error)) error {
	m, err := c.connection()
	if err == nil {
		var broken bool
		if broken, err = f(m); broken {
			c.drop(m)
		}
	}
	if err != nil && c.life.Err() != nil {
		err = net.ErrClosed
	}
	if err == nil || err == io.EOF {
		return err
	}
	return fmt.Errorf("transport: message channel: %w", err)
}

// connection returns the open connection, or a new one.
func (c *channel) connection() (*messages, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.used = time.Now()
	switch {
	case c.life.Err() != nil:
		return nil, net.ErrClosed
	case c.conn != nil:
		return c.conn, nil
	case c.addr == "":
		return nil, net.ErrClosed
	}
	ctx, cancel := context.WithTimeout(c.life, c.timeout)
	defer cancel()
	var dialer net.Dialer
	conn, err := dialer.DialContext(ctx, "tcp", c.addr)
	if err == nil {
		c.use(conn)
	}
	return c.conn, err
}

// renew discards a connection that the peer closed while it was idle. A message written to it would be lost without an
// error.
func (c *channel) renew() {
	c.mu.Lock()
	m, idle := c.conn, time.Since(c.used) >= checkEndAfter
	c.mu.Unlock()
	if c.addr != "" && m != nil && idle && m.ended() {
		c.drop(m)
	}
}

// ended reports whether the peer has closed the connection. It consumes no pending data.
func (m *messages) ended() bool {
	if !m.receiving.TryLock() {
		return false // the receiver in progress will notice
	}
	defer m.receiving.Unlock()
	return m.in.Buffered() == 0 && m.isAtEnd()
}

// hasUnread reports whether data has been buffered that no call is receiving.
func (m *messages) hasUnread() bool {
	if !m.receiving.TryLock() {
		return false
	}
	defer m.receiving.Unlock()
	return m.in.Buffered() > 0
}

// use adopts a new connection, which is closed with the channel.
func (c *channel) use(conn net.Conn) {
	c.conn = &messages{Conn: conn, in: bufio.NewReader(conn), release: context.AfterFunc(c.life, func() { _ = conn.Close() })}
}

// drop closes a connection. A concurrent call may already have replaced it.
func (c *channel) drop(m *messages) {
	m.release()
	_ = m.Close()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.conn == m {
		c.conn = nil
	}
}

func (c *channel) RunOnRcvData(time.Duration) {
	if c.addr != "" {
		slog.Warn("transport: RunOnRcvData has no effect on a dialing channel; use NewRunnableMessageChannel", "addr", c.addr)
	}
}

func (c *channel) Close() { c.end() }

// listening is a channel that accepts connections.
type listening struct {
	addr    string
	handler types.OnMessageRcv
	life    context.Context // ends with Close
	end     context.CancelFunc

	complained     time.Time // when an accept error was last logged; used only by serve
	warnedOfUnread atomic.Bool

	port sync.RWMutex // read-locked while a listener is being opened or is open

	mu    sync.Mutex // guards what follows
	peers map[*streamConn]struct{}
}

func (l *listening) SendData(any) error { return ErrNoPeer }
func (l *listening) RcvData(any) error  { return ErrNoPeer }

func (l *listening) Close() {
	l.end()
	l.port.Lock() // waits until the listener is closed
	defer l.port.Unlock()
}

// listen opens the listener, unless the channel is closed.
func (l *listening) listen() (net.Listener, error) {
	l.port.RLock()
	if l.life.Err() != nil {
		l.port.RUnlock()
		return nil, net.ErrClosed
	}
	listener, err := new(net.ListenConfig).Listen(l.life, "tcp", l.addr)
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
		if l.life.Err() == nil {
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
	defer context.AfterFunc(l.life, closeListener)()
	var handlers sync.WaitGroup
	defer handlers.Wait()
	for {
		conn, err := accept(l.life, listener, l.complain)
		if err != nil {
			return
		}
		peer := &streamConn{Conn: conn}
		for !l.enter(peer) {
			time.Sleep(time.Millisecond) // soon a handler returns or its connection becomes idle
		}
		handlers.Add(1)
		go func() {
			defer handlers.Done()
			defer l.leave(peer)
			c := &channel{timeout: ioDeadline}
			c.life, c.end = context.WithCancel(l.life)
			defer c.Close()
			c.use(peer)
			l.handle(c)
		}()
	}
}

// handle runs the handler for one connection, and logs once if it leaves messages unread.
func (l *listening) handle(c *channel) {
	m := c.conn
	l.handler(m.RemoteAddr().String(), c)
	if c.life.Err() == nil && m.hasUnread() && !l.warnedOfUnread.Swap(true) {
		slog.Warn("transport: a handler has returned with messages unread, which are lost; call RcvData until it fails", "addr", l.addr)
	}
}

// complain logs an accept error, at most once a minute.
func (l *listening) complain(err error) {
	if l.complained.IsZero() || time.Since(l.complained) >= time.Minute {
		l.complained = time.Now()
		slog.Error("transport: message channel cannot accept connections", "addr", l.addr, "error", err)
	}
}

// enter admits a connection, and reports whether there was a slot. If all slots are in use, it evicts the connection
// that has been idle longest, unless that one was active recently.
func (l *listening) enter(peer *streamConn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.peers) == maxPeers {
		var all ranking[*streamConn]
		for c := range l.peers {
			all.add(c, c.lastActive())
		}
		silent := all.victimBelow(silentBefore())
		if silent == nil {
			return false
		}
		_ = silent.Close()
		delete(l.peers, silent)
	}
	l.peers[peer] = struct{}{}
	return true
}

func (l *listening) leave(peer *streamConn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.peers, peer)
}
