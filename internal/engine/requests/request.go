package requests

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/nekton-go/nekton/internal/engine/rpc"
)

// Serve answers a request of another member. The engine calls it.
func (s *Server) Serve(ctx context.Context, request rpc.Request) ([]byte, error) {
	m, ok := unpack(request.From, bytes.Clone(request.Text))
	if !ok {
		return nil, net.ErrClosed // the engine then sends no response
	}
	if !IsInternal(m.Topic) {
		s.received.Add(1)
	}
	r, err := s.awaitHandler(ctx, m, timing{arrived: time.Now().Add(-request.Waited), due: request.Due})
	switch {
	case err == context.DeadlineExceeded:
		return nil, errors.New(TooLate) // a response frees the connection for the next request
	case err != nil:
		return nil, net.ErrClosed
	case r.Err != nil:
		return nil, errors.New(r.Err.Error()) // never net.ErrClosed, whatever the handler returned
	}
	return r.Body, nil
}

// ServeSelf answers a request of this node.
func (s *Server) ServeSelf(ctx context.Context, name, topic string, body []byte) (Reply, error) {
	m, _ := unpack(name, Pack(topic, body))
	deadline, _ := ctx.Deadline()
	return s.awaitHandler(ctx, m, timing{arrived: time.Now(), due: deadline})
}

// awaitHandler queues a request, and waits until it is answered or refused. The error says why it was neither.
func (s *Server) awaitHandler(ctx context.Context, m Message, request timing) (Reply, error) {
	m.Context = ctx
	c := &call{message: m, answer: make(chan Reply, 1), request: request}
	calls := s.inboxes.For(m.Topic)
	err := calls.addRequest(m.Topic, c, max(len(m.Body), requestCost), c.request)
	s.unserved.noteRequest(m.Topic, err != errNoReader)
	switch err {
	case errNoReader:
		c.refuse(NoHandler(m.Topic))
	case errFull:
		s.noteFullQueue(m.Topic)
		c.refuse(TooMany)
	case errClosing:
		c.refuse(TooMany)
	}
	select {
	case r := <-c.answer:
		return r, nil
	case <-s.ctx.Done():
		return Reply{}, net.ErrClosed
	case <-ctx.Done():
	}
	wasQueued := calls.withdraw(m.Topic, c)
	if wasQueued {
		s.noteSkippedRequest(m)
	}
	return Reply{}, context.Cause(ctx)
}

// runRequest calls the handler for a request that has left the queue, unless it is abandoned.
func (s *Server) runRequest(c *call, h Handler) {
	m := c.message
	if isAbandoned(m.Context) {
		s.noteSkippedRequest(m)
		return
	}
	began := time.Now()
	body, err := h.Func(m)
	s.inboxes.For(m.Topic).observe(m.Topic, c.request, began, h.Concurrency)
	switch {
	case err == nil && len(body) > MaxBody:
		c.answer <- Reply{Err: fmt.Errorf("the answer has %d bytes, the limit is %d", len(body), MaxBody)}
	case err == nil:
		c.answer <- Reply{Body: bytes.Clone(body)} // the handler may reuse the slice
	case isAbandoned(m.Context): // the caller gets the error of its own context, not the handler's echo of it
	case isReservedText(m.Topic, err.Error()): // such as the relayed Text of an AnswerError
		c.answer <- Reply{Err: fmt.Errorf("handler: %w", err)}
	default:
		c.answer <- Reply{Err: err}
	}
}

// isAbandoned reports whether the context of a request has ended, or is only waiting for its timer.
func isAbandoned(ctx context.Context) bool {
	deadline, _ := ctx.Deadline()
	return ctx.Err() != nil || time.Until(deadline) <= 0
}

// refuse answers a request that is not in the queue, and has not run.
func (c *call) refuse(text string) { c.answer <- Reply{Err: errors.New(text)} }

// noteSkippedRequest counts a request of the application that was abandoned before it ran. A cancellation is no sign of overload, so it is
// not logged.
func (s *Server) noteSkippedRequest(m Message) {
	if IsInternal(m.Topic) {
		return
	}
	s.skipped.Add(1)
	if m.Context.Err() != context.Canceled && s.pace.Due("skipped "+m.Topic) {
		s.log.Warn("nekton: requests time out before their handler is free; see nekton_requests_skipped_total", "topic", m.Topic)
	}
}

// RefuseRequests gives the busy refusal to all queued and future requests, so that their callers can retry elsewhere.
func (s *Server) RefuseRequests() {
	for _, c := range append(s.inboxes.application.stopRequests(), s.inboxes.internal.stopRequests()...) {
		c.refuse(TooMany)
	}
}

// A request that meets a closed socket cannot be retried safely, so a node that has left goes on refusing requests for a while. The leave
// needs a few hops to reach every caller, and one that has just begun to connect needs three round trips. The wait starts again if
// a request has arrived meanwhile, since its caller may have missed the leave.
const (
	lingerRoundTrips = 5
	lingerSlack      = 20 * time.Millisecond // for scheduling delays
)

// Linger waits until the requests that are in transit have arrived, or ctx ends. It expects none if the application has no handler,
// and has never been sent a request.
func (s *Server) Linger(ctx context.Context, roundTrip time.Duration) {
	expectsMore := s.inboxes.application.hasReaders() || s.received.Load() > 0
	for expectsMore && ctx.Err() == nil {
		seen := s.received.Load()
		select {
		case <-time.After(lingerRoundTrips*roundTrip + lingerSlack):
		case <-ctx.Done():
		}
		expectsMore = s.received.Load() > seen
	}
}
