package engine

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"time"

	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/internal/seal"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/transport"
)

// ErrAnother means that a request reached another process than the intended one, and was not handled. Released nodes send the same text.
var ErrAnother = errors.New("another process has that name now")

// An UnsentError means that a request was not written completely, so the peer cannot have handled it.
type UnsentError struct{ Err error }

func (e *UnsentError) Error() string { return e.Err.Error() }
func (e *UnsentError) Unwrap() error { return e.Err }

// Ask sends a request to a member, and waits for the response until ctx ends. The error is a *RefusedError if the handler returned an
// error, and ErrAnother or an *UnsentError if the request was not handled. On memberlist's wire protocol there is no response: the peer
// closes the connection once it has the message.
func (e *Engine) Ask(ctx context.Context, name string, addr netip.AddrPort, text []byte) ([]byte, error) {
	f, keeps, alive := swim.Frame{Kind: swim.FrameMessage, Name: name, State: text}, false, false
	e.Read(func(_ time.Duration, n *node.Node) {
		view := n.Core().View()
		m := view.Get(name)
		f.From.Claim, f.Life = view.Self().Claim, m.Stamp.Life
		keeps, alive = n.Knows(name, node.KeptRequests), m.State == member.Alive
	})
	if keeps && alive { // a suspect gets a new connection, whose failure proves that the request was not handled
		return e.askOnKept(ctx, endpoint{name, f.Life, addr}, &f)
	}
	b, sent, err := e.RoundTrip(ctx, e.cfg.Layer, probe.Peer{Name: name, Addr: addr}, &f)
	switch {
	case !sent:
		return nil, &UnsentError{err}
	case err == io.EOF && e.cfg.Wire.Memberlist():
		return nil, nil
	case err != nil:
		return nil, err
	}
	err = e.parseResponse(b, &f)
	return f.State, err
}

// parseResponse decodes a response into f, and returns a refusal as an error.
func (e *Engine) parseResponse(b []byte, f *swim.Frame) error {
	err := e.cfg.Wire.ParseFrame(b, f)
	switch {
	case err != nil || f.Kind != swim.FrameRefusal:
		return err
	case f.Foreign || f.Refusal == ErrAnother.Error():
		return ErrAnother
	}
	return &RefusedError{f.Refusal}
}

// isForUs reports whether a request is addressed to this process. memberlist's messages name no recipient.
func (e *Engine) isForUs(f *swim.Frame) bool {
	us := e.Self()
	return e.cfg.Wire.Memberlist() || f.Name == us.Name && f.Life == us.Stamp.Life
}

// respond returns the application's response to a request. Its kind is 0 if there is none to send.
func (e *Engine) respond(s *transport.Stream, f *swim.Frame) swim.Frame {
	if !e.isForUs(f) {
		e.reject(reasonProcess, s.Peer()) // or the request is a replay
		return swim.Frame{Kind: swim.FrameRefusal, Refusal: ErrAnother.Error()}
	}
	text, err := e.cfg.Answer(f.From.Name, f.State)
	switch {
	case e.cfg.Wire.Memberlist() || err == net.ErrClosed:
		return swim.Frame{} // memberlist has no responses, or the node is closing
	case err != nil:
		return swim.Frame{Kind: swim.FrameRefusal, Refusal: err.Error()}
	}
	return swim.Frame{Kind: swim.FrameReply, From: e.Self(), State: text}
}

// answerFrame returns the application's response to a request, and the node's answer to any other frame.
func (e *Engine) answerFrame(s *transport.Stream, f *swim.Frame) (answer swim.Frame, more bool) {
	if f.Kind != swim.FrameMessage {
		return e.deliverFrame(s, nil, f)
	}
	if !e.cfg.Wire.Memberlist() { // Config.Answer limits the requests that wait, and rejects the rest with a reason
		defer s.Exempt()()
	}
	return e.respond(s, f), false
}

// acceptHello answers the hello of a kept connection (see kept.go), and reports whether it has kept the connection and served it to its
// end. Otherwise the caller serves one request. Only members get kept connections, so other hosts cannot use them up.
func (e *Engine) acceptHello(s *transport.Stream, framing seal.Framing, buffers *seal.Buffers, hello *swim.Frame) (kept bool, err error) {
	e.Read(func(_ time.Duration, n *node.Node) { kept = n.Core().View().Get(hello.From.Name).State.Live() })
	kept = kept && e.keptInbound.TryAcquire(1)
	if kept {
		defer e.keptInbound.Release(1)
	}
	if !kept || !s.Keep(s.EndIdleRead) {
		return false, e.WriteFrame(framing, &swim.Frame{Kind: swim.FrameAck, From: e.Self()})
	}
	defer s.Exempt()() // an eviction for a slot could cut off a request that is in transit
	var request swim.Frame
	for answer := (swim.Frame{Kind: swim.FrameAck, From: e.Self(), Seq: helloSeq}); answer.Kind != 0; answer = e.respond(s, &request) {
		_ = s.Conn().SetDeadline(time.Now().Add(maxInboundIdleTime))
		if err := e.WriteFrame(framing, &answer); err != nil {
			return true, err
		}
		answer, request = swim.Frame{}, swim.Frame{} // an idle connection must not hold large messages
		buffers.Trim()
		b, err := framing.Next()
		if err == nil {
			err = e.parseFrame(s, b, &request, false)
		}
		if err != nil || request.Kind != swim.FrameMessage {
			return true, err
		}
	}
	return true, nil
}
