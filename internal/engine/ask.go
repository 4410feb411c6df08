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
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/transport"
)

// ErrAnother means that a request reached another process than the intended one, and was not handled. Released nodes send the same text.
var ErrAnother = errors.New("another process has that name now")

// An UnsentError means that a request was not written completely, so the peer cannot have handled it.
type UnsentError struct{ Err error }

func (e *UnsentError) Error() string { return e.Err.Error() }
func (e *UnsentError) Unwrap() error { return e.Err }

// Ask sends a request to a member, and waits for the response. The error is a *RefusedError if the handler returned an error, and
// ErrAnother or an *UnsentError if the request was not handled. On memberlist's wire protocol there is no response: the peer closes the
// connection once it has the message.
func (e *Engine) Ask(ctx context.Context, name string, addr netip.AddrPort, text []byte) (answer []byte, err error) {
	f := swim.Frame{Kind: swim.FrameMessage, Name: name, State: text}
	e.Do(func(_ time.Duration, n *node.Node) {
		view := n.Core().View()
		f.From.Claim, f.Life = view.Self().Claim, view.Get(name).Stamp.Life
	})
	sent := false
	err = e.openStream(ctx, e.cfg.Layer, probe.Peer{Name: name, Addr: addr}, &f, func(_ *transport.Stream, framing seal.Framing) error {
		sent = true
		b, err := framing.Next()
		if e.cfg.Wire.Memberlist() && err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		if err := e.cfg.Wire.ParseFrame(b, &f); err != nil {
			return err
		}
		switch {
		case f.Kind == swim.FrameRefusal && (f.Foreign || f.Refusal == ErrAnother.Error()):
			return ErrAnother
		case f.Kind == swim.FrameRefusal:
			return &RefusedError{f.Refusal}
		}
		answer = append([]byte(nil), f.State...)
		return nil
	})
	if !sent {
		return nil, &UnsentError{err}
	}
	return answer, err
}

// answerFrame returns the application's response to a request, and the node's answer to any other frame.
func (e *Engine) answerFrame(s *transport.Stream, f *swim.Frame) (answer swim.Frame, more bool) {
	if f.Kind != swim.FrameMessage {
		return e.deliverFrame(s, nil, f)
	}
	if us := e.Self(); !e.cfg.Wire.Memberlist() && (f.Name != us.Name || f.Life != us.Stamp.Life) {
		e.reject(reasonProcess, s.Peer()) // or the request is a replay
		return swim.Frame{Kind: swim.FrameRefusal, Refusal: ErrAnother.Error()}, false
	}
	if !e.cfg.Wire.Memberlist() { // Answer limits the requests that wait, and rejects the rest with a reason
		defer s.Exempt()()
	}
	text, err := e.cfg.Answer(f.From.Name, f.State)
	if e.cfg.Wire.Memberlist() || err == net.ErrClosed {
		return swim.Frame{}, false // memberlist has no responses, or the node is closing
	}
	if err != nil {
		return swim.Frame{Kind: swim.FrameRefusal, Refusal: err.Error()}, false
	}
	return swim.Frame{Kind: swim.FrameReply, From: e.Self(), State: text}, false
}
