package nekton

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/nekton-go/nekton/internal/engine"
	"github.com/nekton-go/nekton/internal/inbox"
	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/internal/triage"
)

// The life of a request at its receiver:
//
//	arrived ──▶ queued ──▶ running ──▶ answered
//	   │         │  │         │
//	   ▼         │  ▼         │
//	refused ◀────┘ abandoned ◀┘
//
// It is refused if its topic has no handler, the queue is full, or the node is closing. It is abandoned when its context ends, because
// the caller no longer waits. The goroutine that takes a request out of the queue decides whether it runs.

// The error texts with which a node responds in place of a handler. Other releases compare them.
const (
	tooMany = "too many messages are waiting"
	tooLate = "the deadline of the request has passed"
)

func noHandler(topic string) string { return fmt.Sprintf("no handler for topic %q", topic) }

// isReservedText reports whether a caller would not take an error text for that of a handler.
func isReservedText(topic, text string) bool {
	switch text {
	case tooMany, tooLate, engine.ErrAnother.Error(), noHandler(topic):
		return true
	}
	return false
}

// serve answers a request of another member. The engine calls it.
func (n *Node) serve(ctx context.Context, request engine.Request) ([]byte, error) {
	m, ok := unpack(request.From, bytes.Clone(request.Text))
	if !ok {
		return nil, net.ErrClosed // the engine then sends no response
	}
	if !isInternal(m.Topic) {
		n.requests.Add(1)
	}
	r, err := n.awaitHandler(ctx, m, request.Due)
	switch {
	case err == context.DeadlineExceeded:
		return nil, errors.New(tooLate) // a response frees the connection for the next request
	case err != nil:
		return nil, net.ErrClosed
	case r.err != nil:
		return nil, errors.New(r.err.Error()) // never net.ErrClosed, whatever the handler returned
	}
	return r.body, nil
}

// serveSelf answers a request of this node.
func (n *Node) serveSelf(ctx context.Context, topic string, body []byte) (reply, error) {
	n.engine.Responses.Add()
	defer n.engine.Responses.Done()
	m, _ := unpack(n.name, pack(topic, body))
	deadline, _ := ctx.Deadline()
	return n.awaitHandler(ctx, m, deadline)
}

// awaitHandler queues a request, and waits until it is answered or refused. The error says why it was neither.
func (n *Node) awaitHandler(ctx context.Context, m Message, due time.Time) (reply, error) {
	m.ctx = ctx
	c := &call{message: m, answer: make(chan reply, 1), request: triage.Request{Arrived: time.Now(), Due: due}}
	calls := n.capacityFor(m.Topic).calls
	err := calls.AddRequest(m.Topic, c, max(len(m.Body), requestCost), c.request)
	n.unserved.noteRequest(m.Topic, err != inbox.ErrNoReader)
	switch err {
	case inbox.ErrNoReader:
		c.refuse(noHandler(m.Topic))
	case inbox.ErrFull:
		n.noteFullQueue(m.Topic)
		c.refuse(tooMany)
	case inbox.ErrClosing:
		c.refuse(tooMany)
	}
	select {
	case r := <-c.answer:
		return r, nil
	case <-n.ctx.Done():
		return reply{}, net.ErrClosed
	case <-ctx.Done():
	}
	wasQueued := calls.Withdraw(m.Topic, c)
	if wasQueued {
		n.noteSkippedRequest(m)
	}
	return reply{}, context.Cause(ctx)
}

// runRequest calls the handler for a request that has left the queue, unless it is abandoned.
func (n *Node) runRequest(c *call, h Handler) {
	m := c.message
	if isAbandoned(m.ctx) {
		n.noteSkippedRequest(m)
		return
	}
	began := time.Now()
	body, err := h.Func(m)
	n.capacityFor(m.Topic).calls.Observe(m.Topic, c.request, began, h.concurrency())
	switch {
	case err == nil && len(body) > MaxMessage:
		c.answer <- reply{err: fmt.Errorf("the answer has %d bytes, the limit is %d", len(body), MaxMessage)}
	case err == nil:
		c.answer <- reply{body: bytes.Clone(body)} // the handler may reuse the slice
	case isAbandoned(m.ctx): // the caller gets the error of its own context, not the handler's echo of it
	case isReservedText(m.Topic, err.Error()): // such as the relayed Text of an AnswerError
		c.answer <- reply{err: fmt.Errorf("handler: %w", err)}
	default:
		c.answer <- reply{err: err}
	}
}

// isAbandoned reports whether the context of a request has ended, or is only waiting for its timer.
func isAbandoned(ctx context.Context) bool {
	deadline, _ := ctx.Deadline()
	return ctx.Err() != nil || time.Until(deadline) <= 0
}

// refuse answers a request that is not in the queue, and has not run.
func (c *call) refuse(text string) { c.answer <- reply{err: errors.New(text)} }

// noteSkippedRequest counts a request of the application that was abandoned before it ran. A cancellation is no sign of overload, so it is
// not logged.
func (n *Node) noteSkippedRequest(m Message) {
	if isInternal(m.Topic) {
		return
	}
	n.skipped.Add(1)
	if m.ctx.Err() != context.Canceled && n.pace.Due("skipped "+m.Topic) {
		n.log(slog.LevelWarn, "requests time out before their handler is free; see nekton_requests_skipped_total", "topic", m.Topic)
	}
}

// refuseRequests gives the busy refusal to all queued and future requests, so that their callers can retry elsewhere.
func (n *Node) refuseRequests() {
	for _, c := range append(n.application.calls.StopRequests(), n.internal.calls.StopRequests()...) {
		c.refuse(tooMany)
	}
}

// A request that meets a closed socket cannot be retried safely, so a node that has left goes on refusing requests for a while. The leave
// needs a few hops to reach every caller, and one that has just begun to connect needs three round trips. The wait starts again if
// a request has arrived meanwhile, since its caller may have missed the leave.
const (
	lingerRoundTrips = 5
	lingerSlack      = 20 * time.Millisecond // for scheduling delays
)

// finishRequests waits until the requests that are running or in transit have their responses, or ctx ends.
func (n *Node) finishRequests(ctx context.Context, roundTrip time.Duration) {
	for seen := uint64(0); n.requests.Load() > seen && ctx.Err() == nil; {
		seen = n.requests.Load()
		select {
		case <-time.After(lingerRoundTrips*roundTrip + lingerSlack):
		case <-ctx.Done():
		}
	}
	n.engine.Responses.Wait(ctx)
}

// longestRoundTrip returns the round-trip time to the most distant live member. The acks of a leave come from the nearest ones.
func (n *Node) longestRoundTrip() (longest time.Duration) {
	n.engine.Do(func(_ time.Duration, us *node.Node) {
		for m := range n.EachMember() {
			longest = max(longest, us.Core().RoundTrip(m.Name))
		}
	})
	return longest
}
