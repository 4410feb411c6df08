package rpc

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nekton-go/nekton/internal/wire/seal"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/repair"
	"github.com/nekton-go/nekton/transport"
)

// helloSeq is the sequence number of a hello, and of the ack that accepts it.
const helloSeq = 1

func isHello(f *swim.Frame) bool { return f.Kind == swim.FrameMessage && f.Seq == helloSeq }

const (
	// maxIdleTime is how long the client keeps an idle connection open.
	maxIdleTime = 30 * time.Second

	// maxInboundIdleTime is how long the serving peer keeps one open. The difference covers the transit of a response and a request.
	maxInboundIdleTime = 2 * maxIdleTime

	// maxKeptInbound limits the inbound kept connections, idle or busy. Further connections carry one request each.
	maxKeptInbound = 1024
)

// An Endpoint is one process at one address.
type Endpoint struct {
	Name string
	Life member.Life
	Addr netip.AddrPort
}

// ClientConfig connects a Client to an engine. All fields are required.
type ClientConfig struct {
	Streams *transport.Streams // opens the connections, and owns their goroutines
	Layer   seal.Layer

	// Write encodes and sends a frame.
	Write func(seal.Framing, *swim.Frame) error
	// Parse decodes a response, and returns a refusal as an error.
	Parse func([]byte, *swim.Frame) error
	// Dialed receives the result of each dial: nil if the connection has opened.
	Dialed func(Endpoint, error)
}

// A Client sends requests over kept connections. It is safe for concurrent use.
type Client struct {
	cfg  ClientConfig
	pool pool
}

// NewClient returns a Client without connections.
func NewClient(cfg ClientConfig) *Client { return &Client{cfg: cfg} }

// A keptConn is an outbound connection for requests. At any time it belongs to one caller of Ask or to the pool.
type keptConn struct {
	to        Endpoint
	peer      *peer           // set before the dial; the pool's lock guards its fields
	ctx       context.Context // ends with the connection, and its cause says why
	end       context.CancelCauseFunc
	responses chan response // capacity 1; the first response answers the hello
	abandoned atomic.Bool   // the caller gave up, so no caller waits for the next response

	mu       sync.Mutex // guards what follows; held while a frame is written or read
	framing  seal.Framing
	buffers  seal.Buffers
	awaiting bool // a frame was written, and its response is due

	// Guarded by the pool's lock:
	idleSince time.Time
	expiry    *time.Timer
	exchange
}

type response struct {
	body     []byte
	err      error
	reusable bool // the connection can carry another request
}

// Ask sends a request over a connection from the pool, or over a new one, and waits for the response until ctx ends.
func (cl *Client) Ask(ctx context.Context, to Endpoint, f *swim.Frame) ([]byte, error) {
	c, err := cl.sendOnKept(ctx, to, f)
	if err != nil {
		return nil, &UnsentError{err}
	}
	r := cl.awaitResponse(ctx, c)
	if r.reusable {
		cl.pool.put(c)
	}
	return r.body, r.err
}

// sendOnKept writes a request, and returns the connection that carries it. A connection from the pool may have ended, so only a failure
// of the request's own dial is final.
func (cl *Client) sendOnKept(ctx context.Context, to Endpoint, f *swim.Frame) (c *keptConn, err error) {
	began := time.Now()
	for {
		var dialed *keptConn
		c = cl.takeWorking(ctx, to, f.From, began)
		if c == nil {
			if ctx.Err() != nil {
				return nil, context.Cause(ctx)
			}
			dialed = cl.dialKept(to, f.From)
			c, err = cl.awaitFirstReady(ctx, dialed)
			if err != nil {
				return nil, err
			}
		}

		err = cl.sendRequest(ctx, c, f, began)
		if err == nil || c == dialed {
			return c, err
		}
	}
}

// writeGrace is how long a write may continue after its caller has canceled it, within its deadline. An interruption costs the connection.
const writeGrace = 20 * time.Millisecond

// sendRequest writes a request that began at the given time. After an error the connection has ended, and the peer has not received the
// whole request.
func (cl *Client) sendRequest(ctx context.Context, c *keptConn, f *swim.Frame, began time.Time) error {
	written := c.interruptAfter(ctx)
	defer written()

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx.Err() == nil {
		transit := cl.pool.noteRequest(c, began)
		setBudget(ctx, f, transit)
		err := cl.cfg.Write(c.framing, f)
		if err == nil {
			c.awaiting = true
			return nil
		}
		c.end(err)
	}
	cl.pool.noteEnd(c)
	return context.Cause(c.ctx)
}

// interruptAfter ends the connection if a write outlasts ctx. Once written has returned, ctx has no effect on the connection, which may
// then carry the request of another caller.
func (c *keptConn) interruptAfter(ctx context.Context) (written func()) {
	done, decided := make(chan struct{}), make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		defer close(decided)
		grace := writeGrace
		if deadline, ok := ctx.Deadline(); ok {
			grace = min(grace, time.Until(deadline))
		}
		select {
		case <-done:
		case <-time.After(grace):
			c.end(context.Cause(ctx))
		}
	})
	return func() {
		stopped := stop()
		if !stopped {
			close(done)
			<-decided
		}
	}
}

// awaitResponse waits for the next response. If ctx ends first, the connection goes to the pool, where it becomes usable once that
// response has arrived. Callers that stop at the first answers of a quorum would otherwise dial for every request.
func (cl *Client) awaitResponse(ctx context.Context, c *keptConn) response {
	select {
	case r := <-c.responses:
		return r
	case <-ctx.Done():
		cl.pool.giveUp(ctx, c)
		return response{err: context.Cause(ctx)}
	case <-c.ctx.Done():
	}

	select {
	case r := <-c.responses: // the response arrived before the connection ended
		return r
	default:
		cl.pool.noteEnd(c)
		return response{err: context.Cause(c.ctx)}
	}
}

// giveUp abandons a connection because ctx has ended before its response has arrived.
func (p *pool) giveUp(ctx context.Context, c *keptConn) {
	if ctx.Err() == context.DeadlineExceeded {
		p.noteTimeout(c)
	} else {
		p.hangUpLater(c)
	}
	p.abandon(c)
}

// abandon adds a connection whose next response no caller waits for.
func (p *pool) abandon(c *keptConn) {
	c.abandoned.Store(true)
	p.put(c)
}

// dialKept opens a connection in the background. The dial outlives the request, for the same reason as in awaitResponse.
func (cl *Client) dialKept(to Endpoint, from repair.Row) *keptConn {
	c := &keptConn{to: to, responses: make(chan response, 1)}
	c.ctx, c.end = context.WithCancelCause(context.Background())
	hello := swim.Frame{Kind: swim.FrameMessage, Seq: helloSeq, From: from, Name: to.Name, Life: to.Life}
	cl.pool.register(c)

	started := cl.cfg.Streams.Run(func() {
		connected := false
		err := cl.cfg.Streams.OpenExempt(c.ctx, to.Addr, func(s *transport.Stream) error {
			connected = true
			cl.cfg.Dialed(to, nil)
			// The cause is set before the socket is closed, so that a writer finds it.
			c.end(cl.readResponses(c, s, &hello))
			return nil
		})
		c.end(err)
		cl.pool.unregister(c)
		if !connected {
			cl.cfg.Dialed(to, err)
		}
	})
	if !started {
		c.end(net.ErrClosed)
		cl.pool.unregister(c)
	}
	return c
}

// readResponses sends the hello, and passes on responses until the connection ends or is used up.
func (cl *Client) readResponses(c *keptConn, s *transport.Stream, hello *swim.Frame) error {
	conn := &watchedConn{Conn: s.Conn(), in: bufio.NewReader(s.Conn())}
	c.framing = cl.cfg.Layer.Stream(&c.buffers, conn, s.Limits(), true)
	c.awaiting = true
	greeted := time.Now()
	if err := cl.cfg.Write(c.framing, hello); err != nil {
		return err
	}

	ack, err := cl.readResponse(c, conn)
	if err != nil {
		return err
	}
	if ack.Kind != swim.FrameAck {
		return ErrUnexpectedFrame
	}
	cl.pool.noteHello(c, time.Since(greeted))

	kept := false
	if ack.Seq == helloSeq {
		kept = s.Keep(func() { cl.pool.remove(c) })
	}
	if kept {
		_ = conn.SetDeadline(time.Time{}) // each request has a context, and the pool limits the idle time
	}
	cl.pool.deliver(c, response{reusable: kept})

	for {
		f, err := cl.readResponse(c, conn)
		if err != nil && f.Kind != swim.FrameRefusal {
			return err
		}
		cl.pool.noteResponse(c)

		// Each end accepts a limited number of bytes on one connection, so it is retired well before that.
		r := response{err: err, reusable: kept && conn.bytes.Load() < s.Limits().Stream/2}
		if !c.abandoned.Load() {
			r.body = append([]byte(nil), f.State...)
		}
		cl.pool.deliver(c, r)
		if !r.reusable {
			return io.EOF
		}
	}
}

// readResponse waits for a frame, without the lock until its first byte arrives. The frame's State is valid until the next call.
func (cl *Client) readResponse(c *keptConn, conn *watchedConn) (f swim.Frame, err error) {
	if _, err := conn.in.Peek(1); err != nil {
		return f, fmt.Errorf("the connection ended without a response: %w", err)
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.awaiting {
		return f, ErrUnexpectedFrame
	}
	c.awaiting = false
	b, err := c.framing.Next()
	if err == nil {
		err = cl.cfg.Parse(b, &f)
	}
	c.buffers.Trim()
	return f, err
}

// A watchedConn lets a goroutine wait for input without consuming it, and counts the bytes of both directions.
type watchedConn struct {
	net.Conn
	in    *bufio.Reader
	bytes atomic.Int64
}

func (c *watchedConn) Read(b []byte) (int, error) {
	n, err := c.in.Read(b)
	c.bytes.Add(int64(n))
	return n, err
}

func (c *watchedConn) Write(b []byte) (int, error) {
	c.bytes.Add(int64(len(b)))
	return c.Conn.Write(b)
}
