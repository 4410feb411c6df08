package transport

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/nekton-go/nekton/types"
)

const (
	maxText     = 16 << 20         // bytes of JSON in one message; released programs may send as much
	maxPeers    = 256              // that a channel serves at a time
	callTimeout = 10 * time.Second // for each send and receive of the side that dials
	idleTimeout = 5 * time.Minute  // the same for the side that listens, unless RunOnRcvData is given another
)

// ErrMessageTooLarge means that a message has more than 16 MiB of JSON. If it was ours, nothing was
// sent.
var ErrMessageTooLarge = errors.New("transport: message too large")

// ErrNoPeer means that a channel listens, and so has many peers: its handler gets a channel to each.
var ErrNoPeer = errors.New("transport: a channel that listens cannot send and receive")

// NewMessageChannel makes a channel to the program that listens at addr, "host:port". The first
// message opens the connection, and the next one after an error opens another. Messages are
// neither repeated nor kept. Each send and receive may take ten seconds.
func NewMessageChannel(addr string) types.MessageChannel {
	c := &channel{addr: addr, timeout: callTimeout}
	c.life, c.end = context.WithCancel(context.Background())
	return c
}

// NewRunnableMessageChannel makes a channel that listens at addr, "host:port", when RunOnRcvData is
// called. That runs the handler for each peer in a goroutine of its own, and returns when the
// channel is closed and all handlers have returned. If it cannot listen, it says so in the log
// ([slog.Default]), and returns.
//
// There are no keys: everybody who reaches the port can send, up to 16 MiB at a time. Receive into a type of your own,
// since in an any, JSON can take 20 times its length.
//
// It serves 256 peers at a time. When more come, it ends the connection to the peer for which a handler has
// waited for longest, if that is more than a second.
func NewRunnableMessageChannel(addr string, handler types.OnMessageRcv) types.MessageChannel {
	l := &listening{addr: addr, handler: handler, peers: map[*streamConn]struct{}{}}
	l.life, l.end = context.WithCancel(context.Background())
	return l
}

// A channel sends to one peer, and receives from it.
type channel struct {
	addr    string // to dial; empty: the peer has dialled us
	timeout time.Duration
	life    context.Context // ends with Close
	end     context.CancelFunc

	mu   sync.Mutex // guards what follows
	conn *messages
	used time.Time // when conn was last needed
}

// messages are those of one connection. A message is a JSON text after its length, 4 bytes.
type messages struct {
	net.Conn
	in                 *bufio.Reader
	sending, receiving sync.Mutex
	release            func() bool // from the channel, whose end would close the connection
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
			return !errors.Is(err, os.ErrDeadlineExceeded), err // it may still come
		}
		text, err := m.read()
		if err != nil {
			return true, err
		}
		return false, json.Unmarshal(text, obj)
	})
}

// read reads one text. Memory grows with the bytes that arrive, whatever length they announce.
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

// do runs one send or receive, and gives the connection up if that broke it.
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

// renew gives up a connection that the other side has ended while nobody needed it. A message would get lost there, without
// an error.
func (c *channel) renew() {
	c.mu.Lock()
	m, idle := c.conn, time.Since(c.used) > silence
	c.mu.Unlock()
	if c.addr != "" && m != nil && idle && m.ended() {
		c.drop(m)
	}
}

// ended reports whether the other side has ended the connection. Nothing is lost that it has sent before.
func (m *messages) ended() bool {
	if !m.receiving.TryLock() {
		return false // who receives notices it
	}
	defer m.receiving.Unlock()
	_ = m.SetReadDeadline(time.Now().Add(time.Millisecond))
	_, err := m.in.Peek(1)
	return err != nil && !errors.Is(err, os.ErrDeadlineExceeded)
}

// use takes a new connection, which is closed with the channel.
func (c *channel) use(conn net.Conn) {
	c.conn = &messages{Conn: conn, in: bufio.NewReader(conn), release: context.AfterFunc(c.life, func() { _ = conn.Close() })}
}

// drop ends a connection. Another call may have done so, and opened the next one.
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
		slog.Warn("transport: a message channel that dials does not listen; see NewRunnableMessageChannel", "addr", c.addr)
	}
}

func (c *channel) Close() { c.end() }

// listening is a channel that others call.
type listening struct {
	addr    string
	handler types.OnMessageRcv
	life    context.Context // ends with Close
	end     context.CancelFunc

	complained time.Time // when the log last told that there are no connections; of the goroutine that serves

	mu    sync.Mutex // guards what follows
	peers map[*streamConn]struct{}
}

func (l *listening) SendData(any) error { return ErrNoPeer }
func (l *listening) RcvData(any) error  { return ErrNoPeer }
func (l *listening) Close()             { l.end() }

func (l *listening) RunOnRcvData(ioDeadline time.Duration) {
	var config net.ListenConfig
	listener, err := config.Listen(l.life, "tcp", l.addr)
	if err != nil {
		if l.life.Err() == nil {
			slog.Error("transport: a message channel cannot listen", "addr", l.addr, "error", err)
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
			time.Sleep(time.Millisecond) // a handler ends soon, or its peer gets silent
		}
		handlers.Add(1)
		go func() {
			defer handlers.Done()
			defer l.leave(peer)
			c := &channel{timeout: ioDeadline}
			c.life, c.end = context.WithCancel(l.life)
			defer c.Close()
			c.use(peer)
			l.handler(conn.RemoteAddr().String(), c)
		}()
	}
}

// complain logs that the system gives us no connections, once a minute at most.
func (l *listening) complain(err error) {
	if l.complained.IsZero() || time.Since(l.complained) >= time.Minute {
		l.complained = time.Now()
		slog.Error("transport: a message channel cannot accept connections", "addr", l.addr, "error", err)
	}
}

// enter reports whether there is a place for another peer. If all are taken, the one that has been silent for
// longest makes room, unless that is short.
func (l *listening) enter(peer *streamConn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.peers) == maxPeers {
		silent := slices.MinFunc(slices.Collect(maps.Keys(l.peers)), func(a, b *streamConn) int { return cmp.Compare(a.worth(), b.worth()) })
		if silent.worth() >= time.Now().Add(-silence).UnixNano() {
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
