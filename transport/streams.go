package transport

import (
	"context"
	"errors"
	"math"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
)

const (
	// DefaultMaxStream is how much one stream may bring. Bytes.
	DefaultMaxStream = 20 << 20
	// DefaultStreamTimeout is how long a stream may take from being opened to its end, as with
	// memberlist.
	DefaultStreamTimeout = 10 * time.Second

	maxIncoming = 1024 // streams of others at a time,
	maxOutgoing = 1024 // and of our own

	strangersShare = 8           // one host without a member may take an eighth of maxIncoming
	silence        = time.Second // a stream that has waited for the other side for so long may have to make room
	// grace is how long a stream may wait for its peer before it has to make room when all places are taken. In a burst, most streams
	// have only just been accepted. New connections then wait in the kernel's backlog, and no request is cut off.
	grace = 50 * time.Millisecond
	// strangerBytes is what may come on any stream before something was authentic: all that a new
	// member has to say. On memberlist's wire that is a whole table, so there is room for more, but only
	// for strangersBytes on all streams together, or four times that on streams from the hosts of members.
	strangerBytes  = 64 << 10
	strangersBytes = 32 << 20
)

// ErrTooManyStrangers ends a stream that brings much before anything was authentic, while other
// streams do the same.
var ErrTooManyStrangers = errors.New("transport: strangers send too much")

// Limits are those of one stream. Zero means the default.
type Limits struct {
	Stream  int64 // how much it may bring, in bytes; [DefaultMaxStream]
	Timeout time.Duration
}

// WithDefaults replaces zero fields by their defaults.
func (l Limits) WithDefaults() Limits {
	if l.Stream <= 0 {
		l.Stream = DefaultMaxStream
	}
	if l.Timeout <= 0 {
		l.Timeout = DefaultStreamTimeout
	}
	return l
}

// StreamsConfig is what [Streams] work with.
type StreamsConfig struct {
	Limits Limits
	// Member says whether a member lives on a host; nil: on all. The streams of other hosts have to leave room.
	Member func(host netip.Addr) bool
}

// Streams are all streams of a node. Those of others and its own are counted apart, so many joiners
// cannot keep a node from opening its own streams. Strangers cannot keep others out, either: one host
// has a share of the places, in which silent streams make room for new ones. When all places are taken, the
// oldest stream of a stranger makes room.
type Streams struct {
	transport Transport
	cfg       StreamsConfig
	turns     *semaphore.Weighted // of our own
	rejected  atomic.Uint64
	sent      atomic.Uint64 // bytes
	strange   atomic.Int64  // bytes that strangers have sent beyond strangerBytes, and what they expand to

	left chan struct{}   // signals that a place has become free
	life context.Context // ends with Close
	end  context.CancelFunc

	mu     sync.Mutex // guards what follows
	closed bool
	served map[*Stream]struct{}
	group  sync.WaitGroup // nobody joins it after closed
}

// A Handler works with a stream, which ends when it returns.
type Handler func(*Stream) error

// NewStreams returns the streams of a transport, which is closed with them.
func NewStreams(t Transport, cfg StreamsConfig) *Streams {
	cfg.Limits = cfg.Limits.WithDefaults()
	s := &Streams{transport: t, cfg: cfg, turns: semaphore.NewWeighted(maxOutgoing), served: map[*Stream]struct{}{}}
	s.left = make(chan struct{}, 1)
	s.life, s.end = context.WithCancel(context.Background())
	return s
}

// Serve runs handle for each stream that others open, in a goroutine of its own, until Close.
func (s *Streams) Serve(handle Handler) {
	for {
		conn, err := s.transport.Accept()
		if err != nil {
			return // it is closed
		}
		stream := s.stream(conn, AddrOf(conn.RemoteAddr()))
		stream.conn.deadline = time.Now().Add(s.cfg.Limits.Timeout)
		stream.conn.stranger.Store(true)
		if !s.enter(stream) {
			_ = conn.Close() // the other side tries elsewhere
			continue
		}
		_ = stream.conn.SetDeadline(stream.conn.deadline)
		go func() {
			defer s.group.Done()
			defer s.leave(stream)
			_ = handle(stream)
		}()
	}
}

// Open opens a stream when it is its turn, and runs handle in this goroutine. The error is what
// handle returned, or why there was no stream. If ctx or the node ends, the stream does.
func (s *Streams) Open(ctx context.Context, to netip.AddrPort, handle Handler) error {
	if !s.join() {
		return net.ErrClosed
	}
	defer s.group.Done()
	return s.open(ctx, to, handle)
}

// Go is Open in a goroutine of its own. done gets the error.
func (s *Streams) Go(to netip.AddrPort, handle Handler, done func(error)) {
	if !s.Run(func() { done(s.open(context.Background(), to, handle)) }) {
		done(net.ErrClosed)
	}
}

// Run runs f in a goroutine that Close waits for. It reports false if Close was called before.
func (s *Streams) Run(f func()) bool {
	if !s.join() {
		return false
	}
	go func() {
		defer s.group.Done()
		f()
	}()
	return true
}

func (s *Streams) open(ctx context.Context, to netip.AddrPort, handle Handler) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(s.life, func() { cancel(net.ErrClosed) })()
	err := s.turns.Acquire(ctx, 1)
	if err == nil {
		defer s.turns.Release(1)
		err = s.run(ctx, to, handle)
	}
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

func (s *Streams) run(ctx context.Context, to netip.AddrPort, handle Handler) error {
	deadline := time.Now().Add(s.cfg.Limits.Timeout)
	dialling, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	conn, err := s.transport.Dial(dialling, to)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	if err := conn.SetDeadline(deadline); err != nil {
		return err
	}
	return handle(s.stream(conn, to))
}

func (s *Streams) stream(conn net.Conn, peer netip.AddrPort) *Stream {
	return &Stream{conn: streamConn{Conn: conn, pool: s}, peer: peer}
}

// Limits are those of each stream, defaults filled in.
func (s *Streams) Limits() Limits { return s.cfg.Limits }

// Sent is how many bytes went out on all streams.
func (s *Streams) Sent() uint64 { return s.sent.Load() }

// Rejected is how many streams were closed because others need the room.
func (s *Streams) Rejected() uint64 { return s.rejected.Load() }

// enter takes a stream that another node has opened, unless Close was called, or there is no room.
func (s *Streams) enter(stream *Stream) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for until := time.Now().Add(grace); !s.closed; {
		full, victim := s.findRoom(stream.peer.Addr())
		if victim != nil && time.Since(victim.conn.idleSince()) < grace && time.Now().Before(until) {
			s.awaitLeave(until)
			continue
		}
		if full {
			s.rejected.Add(1)
			if victim == nil {
				return false
			}
			_ = victim.conn.Close()
			delete(s.served, victim)
		}
		s.served[stream] = struct{}{}
		s.group.Add(1)
		return true
	}
	return false
}

// awaitLeave releases the lock until a place becomes free, or until the given time.
func (s *Streams) awaitLeave(until time.Time) {
	s.mu.Unlock()
	defer s.mu.Lock()
	select {
	case <-s.left:
	case <-time.After(time.Until(until)):
	}
}

func (s *Streams) signalLeave() {
	select {
	case s.left <- struct{}{}:
	default:
	}
}

// findRoom reports whether all places for a host are taken, and then which stream can make room. It is called with the lock held.
func (s *Streams) findRoom(host netip.Addr) (full bool, victim *Stream) {
	taken, same := 0, 0
	var least, silent *Stream // of all, and of this host
	worth, since := int64(math.MaxInt64), time.Now().Add(-silence).UnixNano()
	for o := range s.served {
		if o.exempt.Load() {
			continue
		}
		taken++
		if place(o.peer.Addr()) == place(host) {
			same++
			if w := o.conn.waits.Load(); w != 0 && w < since {
				silent, since = o, w
			}
		}
		if w := o.conn.worth(); w < worth {
			least, worth = o, w
		}
	}
	switch {
	case same >= maxIncoming/strangersShare && !s.member(host):
		return true, silent
	case taken < maxIncoming:
		return false, nil
	}
	return true, least
}

// place returns the addresses that count as one host: one address of IPv4, or 2⁶⁴ of IPv6.
func place(host netip.Addr) netip.Prefix {
	p, _ := host.Prefix(min(host.BitLen(), 64))
	return p
}

func (s *Streams) member(host netip.Addr) bool { return s.cfg.Member == nil || s.cfg.Member(host) }

// leave ends a stream that another node has opened. Its place is free before the other side sees the end.
func (s *Streams) leave(stream *Stream) {
	stream.Prove()
	s.strange.Add(-stream.conn.expanded)
	s.mu.Lock()
	delete(s.served, stream)
	s.mu.Unlock()
	s.signalLeave()
	_ = stream.conn.Close()
}

// join enters the group that Close waits for, unless Close was called.
func (s *Streams) join() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closed {
		s.group.Add(1)
	}
	return !s.closed
}

// Close closes the transport and all streams, and waits for their handlers.
func (s *Streams) Close() error {
	s.mu.Lock()
	s.closed = true
	for stream := range s.served {
		_ = stream.conn.Close()
	}
	s.mu.Unlock()
	s.end()
	err := s.transport.Close()
	s.group.Wait()
	return err
}

// A Stream is one of a node's streams.
type Stream struct {
	conn   streamConn
	peer   netip.AddrPort
	exempt atomic.Bool
}

// Exempt frees the place of a stream that another node has opened, until end is called. It is for the time in which a request waits
// for the application. The caller has to limit the number of such streams itself.
func (s *Stream) Exempt() (end func()) {
	s.exempt.Store(true)
	s.conn.pool.signalLeave()
	return func() { s.exempt.Store(false) }
}

// Conn is its connection. When its time is over, reading and writing fail with
// [os.ErrDeadlineExceeded].
func (s *Stream) Conn() net.Conn { return &s.conn }

// Peer is the address that was dialled, or that the stream came from, with the port of the connection.
func (s *Stream) Peer() netip.AddrPort { return s.peer }

// Limits are those of all streams, defaults filled in.
func (s *Stream) Limits() Limits { return s.conn.pool.cfg.Limits }

// Renew gives the stream its whole time again, from now on.
func (s *Stream) Renew() { _ = s.conn.SetDeadline(time.Now().Add(s.Limits().Timeout)) }

// Prove says that something authentic has come on a stream that another node has opened, which ends the
// limits of a stranger. It is called by the goroutine that reads.
func (s *Stream) Prove() {
	if c := &s.conn; c.stranger.Swap(false) {
		c.pool.strange.Add(-max(0, c.came-strangerBytes))
	}
}

// A streamConn knows how long it has been waiting, and how much has come.
type streamConn struct {
	net.Conn
	pool  *Streams
	waits atomic.Int64 // since when it waits for the other side, in nanoseconds since 1970; 0: it does not

	// Of a stream that others have opened:
	stranger atomic.Bool // nothing that came was authentic yet
	came     int64       // how many bytes have come
	expanded int64       // what they have become
	deadline time.Time   // the first one, which orders strangers
}

// worth orders connections when there is no room: those of strangers are worth least, the oldest first, and
// then those that have waited for longest. Busy ones are worth most.
func (c *streamConn) worth() int64 {
	waits := c.waits.Load()
	switch {
	case c.stranger.Load():
		return c.deadline.UnixNano() - math.MaxInt64
	case waits == 0:
		return math.MaxInt64
	}
	return waits
}

// idleSince is when a stranger's connection was accepted, or since when another one has been waiting for its peer.
func (c *streamConn) idleSince() time.Time {
	if c.stranger.Load() {
		return c.deadline.Add(-c.pool.cfg.Limits.Timeout)
	}
	if waits := c.waits.Load(); waits != 0 {
		return time.Unix(0, waits)
	}
	return time.Now()
}

func (c *streamConn) Read(b []byte) (int, error) {
	c.waits.Store(time.Now().UnixNano())
	n, err := c.Conn.Read(b)
	c.waits.Store(0)
	if n > 0 && c.stranger.Load() {
		c.came += int64(n)
		if more := min(int64(n), c.came-strangerBytes); more > 0 && !c.fits(more) {
			return n, ErrTooManyStrangers
		}
	}
	return n, err
}

// Expand is called before something that has come, and is not authentic, takes more memory than its bytes. What is
// compressed can become a thousand times longer. The memory counts until the stream ends. The error is
// [ErrTooManyStrangers].
func (c *streamConn) Expand(bytes int) error {
	if !c.stranger.Load() {
		return nil
	}
	c.expanded += int64(bytes)
	if !c.fits(int64(bytes)) {
		return ErrTooManyStrangers
	}
	return nil
}

// fits counts memory for strangers, and reports whether there is that much.
func (c *streamConn) fits(bytes int64) bool {
	all := c.pool.strange.Add(bytes)
	return all <= strangersBytes || all <= 4*strangersBytes && c.pool.member(AddrOf(c.RemoteAddr()).Addr())
}

func (c *streamConn) Write(b []byte) (int, error) {
	c.waits.Store(time.Now().UnixNano())
	n, err := c.Conn.Write(b)
	c.waits.Store(0)
	if c.pool != nil {
		c.pool.sent.Add(uint64(n))
	}
	return n, err
}
