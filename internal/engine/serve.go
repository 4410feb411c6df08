package engine

import (
	"errors"
	"io"
	"net"
	"net/netip"

	"github.com/nekton-go/nekton/internal/seal"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/transport"
)

// serve answers a stream that somebody else has opened, and counts why it was refused.
func (e *Engine) serve(s *transport.Stream) error {
	err := e.serveEither(s)
	var rejected *seal.RejectedError
	switch {
	case errors.As(err, &rejected) && rejected.ByUs:
		e.reject(rejected.Reason.String(), s.Peer())
	case errors.Is(err, transport.ErrTooManyStrangers):
		e.reject(tooMuch, s.Peer())
	case errors.Is(err, seal.ErrTooLarge):
		e.reject(tooLong, s.Peer())
	}
	return err
}

// serveEither serves a stream on the wire that it speaks.
func (e *Engine) serveEither(s *transport.Stream) error {
	if !e.listensTo(s.Peer().Addr()) {
		e.rejectNetwork(s)
		return nil
	}
	if e.cfg.Other == nil {
		return e.serveFrames(s, s.Conn())
	}
	version, conn, err := seal.Sniff(s.Conn())
	if err != nil {
		return err
	}
	if version == seal.Memberlist {
		if other := e.cfg.Other(true); other != nil {
			return other.serveFrames(s, conn)
		}
	}
	return e.serveFrames(s, conn)
}

// serveFrames answers what comes on a stream.
func (e *Engine) serveFrames(s *transport.Stream, conn net.Conn) (err error) {
	out := e.output()
	defer e.endStream(out)
	var peer netip.AddrPort // with whom we compare tables
	defer func() {
		if err == nil && peer.IsValid() {
			e.dialed(&swim.Dial{To: peer}, nil) // it is as good as if we had dialled
		}
	}()
	framing := e.cfg.Layer.Stream(&out.buffers, conn, s.Limits(), false)
	for more := true; more; {
		b, err := framing.Next()
		if errors.Is(err, io.EOF) {
			return nil // there was nothing to add
		}
		if err != nil {
			return err
		}
		var f, answer swim.Frame
		if err := e.parse(s, b, &f, false); err != nil {
			refusal := swim.Frame{Kind: swim.FrameRefusal, Refusal: err.Error()}
			return errors.Join(err, framing.Write(e.cfg.Wire.AppendFrame(nil, &refusal)))
		}
		if e.isQuery(&f) {
			return e.cfg.Inspector.ServeQuery(s, framing, &f)
		}
		if seal.RightsOf(framing) == seal.Reads {
			e.reject(onlyReads, s.Peer())
			refusal := swim.Frame{Kind: swim.FrameRefusal, Refusal: "a key for readers can only ask what a node knows"}
			return framing.Write(e.cfg.Wire.AppendFrame(nil, &refusal))
		}
		s.Prove() // not for queries: when connections run out, theirs are closed before those of members
		if f.Kind == swim.FrameOpen {
			peer = f.From.Addr
		}
		if answer, more = e.answer(s, &f); answer.Kind == 0 {
			return nil
		}
		e.renew(s)
		late := !e.greet(&f, &answer)
		e.addState(&answer)
		if err := e.WriteFrame(framing, &answer); err != nil {
			return err
		}
		if answer.Idle != 0 {
			e.stay(s, answer.Idle, f.Seq)
			return nil
		}
		e.mergeState(&f, f.Join && !late) // which may take long
		if late {
			e.doubt(f.Rows)
		}
	}
	return nil
}
