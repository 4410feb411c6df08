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

// ErrAnother means that a message has reached another process than the one that was meant, and was not handled. Nodes of
// the first release say it in the same words.
var ErrAnother = errors.New("another process has that name now")

// An UnsentError means that a request was not written completely, so the peer cannot have handled it.
type UnsentError struct{ Err error }

func (e *UnsentError) Error() string { return e.Err.Error() }
func (e *UnsentError) Unwrap() error { return e.Err }

// Ask sends a message to a member, and waits for the answer. The error is a *RefusedError if the program has answered with
// an error, and ErrAnother or an *UnsentError if the message was not handled. On memberlist's wire there is no answer, and the other
// side hangs up when it has taken the message.
func (e *Engine) Ask(ctx context.Context, name string, addr netip.AddrPort, text []byte) (answer []byte, err error) {
	f := swim.Frame{Kind: swim.FrameMessage, Name: name, State: text}
	e.Do(func(_ time.Duration, n *node.Node) {
		view := n.Core().View()
		f.From.Claim, f.Life = view.Self().Claim, view.Get(name).Stamp.Life
	})
	sent := false
	err = e.begin(ctx, e.cfg.Layer, probe.Peer{Name: name, Addr: addr}, &f, func(_ *transport.Stream, framing seal.Framing) error {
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

// answer returns the answer of the program to a message, and that of the node to any other frame.
func (e *Engine) answer(s *transport.Stream, f *swim.Frame) (answer swim.Frame, more bool) {
	if f.Kind != swim.FrameMessage {
		return e.frame(s, nil, f)
	}
	if us := e.Self(); !e.cfg.Wire.Memberlist() && (f.Name != us.Name || f.Life != us.Stamp.Life) {
		e.reject(anotherProcess, s.Peer()) // or recorded, and sent again
		return swim.Frame{Kind: swim.FrameRefusal, Refusal: ErrAnother.Error()}, false
	}
	if !e.cfg.Wire.Memberlist() { // Answer limits the requests that wait, and rejects the rest with a reason
		defer s.Exempt()()
	}
	text, err := e.cfg.Answer(f.From.Name, f.State)
	if e.cfg.Wire.Memberlist() || err == net.ErrClosed {
		return swim.Frame{}, false // there are no answers, or the program has ended the node
	}
	if err != nil {
		return swim.Frame{Kind: swim.FrameRefusal, Refusal: err.Error()}, false
	}
	return swim.Frame{Kind: swim.FrameReply, From: e.Self(), State: text}, false
}
