package engine

import (
	"bytes"
	"context"
	"errors"
	"net/netip"
	"time"

	"github.com/nekton-go/nekton/internal/logs"
	"github.com/nekton-go/nekton/internal/seal"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/transport"
)

// For a query, a node dials only addresses in its own member list, and none of a member that has left. Those addresses have passed the
// protocol's checks, including Config.Networks and the rule against loopback addresses named by remote peers.

// forwardTimeout is how long another member may take to answer a forwarded query.
const forwardTimeout = 2 * time.Second

func isDialable(m member.Member) bool { return m.State != member.Unknown && m.State != member.Left }

// MayDial reports whether the node may send a query to an address that a peer has named.
func (e *Engine) MayDial(addr netip.AddrPort) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	view := e.node.Core().View()
	return isDialable(view.Get(view.Whose(addr)))
}

// forward sends a query to the member q.Of, and returns the state of its ack without decoding it.
func (e *Engine) forward(ctx context.Context, q report.Question) (state []byte, err error) {
	name := q.Of
	q.Of = ""
	f := swim.Frame{Kind: swim.FramePing, Name: name, State: AppendQuestion(nil, q), From: e.us()}
	e.mu.Lock()
	m := e.node.Core().View().Get(name)
	e.mu.Unlock()
	switch m.State {
	case member.Unknown:
		return nil, errors.New("it knows no member of that name")
	case member.Left:
		return nil, errors.New("that member has left")
	}
	ctx, cancel := context.WithTimeout(ctx, forwardTimeout)
	defer cancel()
	connected := false
	err = e.streams.Open(withName(ctx, name), m.Addr, func(s *transport.Stream) error {
		connected = true
		out := e.output()
		defer e.endStream(out)
		framing := e.answers.layer.Stream(&out.buffers, s.Conn(), s.Limits(), true)
		if err := e.write(framing, &f); err != nil {
			return err
		}
		b, err := framing.Next()
		if err == nil {
			err = e.cfg.Wire.ParseFrame(b, &f)
		}
		state = bytes.Clone(f.State)
		return err
	})
	switch {
	case errors.Is(err, seal.ErrTooLarge) || f.Refusal == report.ErrTooLarge.Error():
		return nil, report.ErrTooLarge
	case err != nil:
		return nil, WhyNoAnswer(ctx, connected, err)
	case f.Kind == swim.FrameRefusal:
		return nil, errors.New(logs.Sentence(f.Refusal))
	}
	return state, nil
}
