package engine

import (
	"context"
	"net"
	"sync/atomic"
	"time"

	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/internal/seal"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/transport"
)

// A Request is a request of another member.
type Request struct {
	From   string
	Text   []byte        // valid until Config.Serve returns
	Due    time.Time     // a later response may not reach the caller by its deadline
	Waited time.Duration // how long the request was queued at the caller
}

// isForSelf reports whether a request is addressed to this process.
func (e *Engine) isForSelf(f *swim.Frame) bool {
	self := e.Self()
	return f.Name == self.Name && f.Life == self.Stamp.Life
}

// respond returns the application's response to a request. Its kind is noFrame if there is none to send.
func (e *Engine) respond(s *transport.Stream, f *swim.Frame) swim.Frame {
	if !e.isForSelf(f) {
		e.reject(reasonProcess, s.Peer()) // the request may also be a replay
		return swim.Frame{Kind: swim.FrameRefusal, Refusal: ErrAnother.Error()}
	}
	text, err := e.callApplication(s, f)
	switch {
	case err == net.ErrClosed:
		return swim.Frame{} // the node is closed, or the caller has hung up
	case err != nil:
		return swim.Frame{Kind: swim.FrameRefusal, Refusal: err.Error()}
	}
	return swim.Frame{Kind: swim.FrameReply, From: e.Self(), State: text}
}

// callApplication passes a request to Config.Serve.
func (e *Engine) callApplication(s *transport.Stream, f *swim.Frame) ([]byte, error) {
	b := budgetOf(f)
	deadline := time.Now().Add(b.remaining)
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	stopWatching := watchCaller(s.Conn(), cancel)
	defer stopWatching()
	return e.cfg.Serve(ctx, Request{From: f.From.Name, Text: f.State, Due: deadline.Add(-b.transit), Waited: b.waited})
}

// serveSingle answers the only request of a connection.
func (e *Engine) serveSingle(s *transport.Stream, framing seal.Framing, request *swim.Frame) error {
	e.Responses.Add()
	defer e.Responses.Done()

	// A waiting request is exempt from eviction, because the application limits those itself, and rejects the rest with a reason.
	endExemption := s.Exempt()
	response := e.respond(s, request)
	endExemption()

	if response.Kind == noFrame {
		return nil
	}
	return e.WriteFrame(framing, &response)
}

// acceptHello answers the hello with which a peer asks to keep a connection open for many requests (see persistent.go). If the node
// agrees, acceptHello serves the connection until it ends, and returns true. Otherwise its caller serves one request. Only live members get
// kept connections, so other hosts cannot use them up.
func (e *Engine) acceptHello(s *transport.Stream, framing seal.Framing, buffers *seal.Buffers, hello *swim.Frame) (kept bool, err error) {
	var isMember bool
	e.Read(func(_ time.Duration, n *node.Node) { isMember = n.Core().View().Get(hello.From.Name).State.Live() })
	if isMember {
		kept = e.keptInbound.TryAcquire(1)
	}
	if kept {
		defer e.keptInbound.Release(1)
		kept = s.Keep(s.EndIdleRead)
	}
	if !kept {
		return false, e.WriteFrame(framing, &swim.Frame{Kind: swim.FrameAck, From: e.Self()})
	}

	// The connection is exempt from eviction, which could cut off a request that is in transit.
	endExemption := s.Exempt()
	defer endExemption()

	err = e.writeKept(s, framing, &swim.Frame{Kind: swim.FrameAck, From: e.Self(), Seq: helloSeq})
	for err == nil {
		buffers.Trim() // an idle connection must not hold large messages
		err = e.serveKept(s, framing)
	}
	return true, err
}

// serveKept waits for the next request on a kept connection, and answers it.
func (e *Engine) serveKept(s *transport.Stream, framing seal.Framing) error {
	b, err := framing.Next()
	if err != nil {
		return err
	}
	e.Responses.Add()
	defer e.Responses.Done()

	var request swim.Frame
	if err := e.parseFrame(s, b, &request, false); err != nil {
		return err
	}
	if request.Kind != swim.FrameMessage {
		return errUnexpectedFrame
	}

	response := e.respond(s, &request)
	if response.Kind == noFrame {
		return net.ErrClosed
	}
	return e.writeKept(s, framing, &response)
}

// writeKept sends a frame on a kept connection, and restarts its idle time.
func (e *Engine) writeKept(s *transport.Stream, framing seal.Framing, f *swim.Frame) error {
	_ = s.Conn().SetDeadline(time.Now().Add(maxInboundIdleTime))
	return e.WriteFrame(framing, f)
}

// Pending counts the responses that a node owes. Unlike a sync.WaitGroup, it may grow from zero during Wait.
type Pending struct {
	count atomic.Int64
	none  chan struct{} // capacity 1; signaled when count reaches zero
}

// Add counts a response until Done is called.
func (p *Pending) Add() { p.count.Add(1) }

// Done undoes Add.
func (p *Pending) Done() {
	left := p.count.Add(-1)
	if left == 0 {
		select {
		case p.none <- struct{}{}:
		default:
		}
	}
}

// Wait returns when no response is pending, or ctx ends. Of concurrent calls, all but one may wait for their ctx.
func (p *Pending) Wait(ctx context.Context) {
	for p.count.Load() > 0 && ctx.Err() == nil {
		select {
		case <-p.none:
		case <-ctx.Done():
		}
	}
}
