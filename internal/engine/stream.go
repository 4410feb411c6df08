package engine

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/fields"
	"github.com/nekton-go/nekton/internal/logs"
	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/internal/seal"
	"github.com/nekton-go/nekton/internal/seeds"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/swim/repair"
	"github.com/nekton-go/nekton/transport"
)

// A RefusedError means that another node has answered, and refuses us.
type RefusedError struct{ Reason string }

func (e *RefusedError) Error() string { return "refused: " + e.Reason }

// ErrAnother means that a message has reached another process than the one that was meant, and was not handled. Nodes of
// the first release say it in the same words.
var ErrAnother = errors.New("another process has that name now")

// An UnsentError means that a request was not written completely, so the peer cannot have handled it.
type UnsentError struct{ Err error }

func (e *UnsentError) Error() string { return e.Err.Error() }
func (e *UnsentError) Unwrap() error { return e.Err }

// maxPings is how many streams may carry pings at a time. The rest stays free for everything else, even if
// somebody invents many members that never answer.
const maxPings = 32

// dial opens a stream that the node wants. A probe can do without.
func (e *Engine) dial(d swim.Dial) {
	end := func(err error) { e.dialed(&d, err) }
	if d.First.Kind == swim.FramePing && d.First.Idle == 0 {
		if e.cfg.Dials != nil && !e.cfg.Dials(d.First.Name) {
			return
		}
		if e.dialling.Add(1) > maxPings {
			e.dialling.Add(-1)
			return
		}
		end = func(err error) { e.dialling.Add(-1); e.dialed(&d, err) }
	}
	run := func() {
		err := e.converse(context.Background(), &d)
		if d.First.Kind == swim.FramePing && transport.IsHangUp(err) && !e.cfg.Wire.Memberlist() {
			err = e.converse(context.Background(), &d) // a process that ends closes its port last, and refuses only then
		}
		end(err)
	}
	if !e.streams.Run(run) {
		end(net.ErrClosed)
	}
}

// Join compares tables with the node at an address. It then waits until the members that are new to us
// have answered, or have failed to. The name may be empty.
func (e *Engine) Join(ctx context.Context, name string, addr netip.AddrPort) error {
	d := swim.Dial{To: addr}
	e.input(func(_ time.Duration, n *node.Node) {
		d = n.PushPull(addr)
		d.Name = cmp.Or(name, d.Name)
		d.First.Join = d.First.Join || e.cfg.Wire.Memberlist()
	})
	if d.First.Kind == 0 {
		return net.ErrClosed
	}
	if err := e.converse(ctx, &d); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, e.streams.Limits().Timeout)
	defer cancel()
	_ = e.Until(ctx, func(n *node.Node) bool { return !n.Meeting() })
	return nil
}

// dialed takes in how a stream of ours has ended.
func (e *Engine) dialed(d *swim.Dial, err error) {
	if errors.Is(err, net.ErrClosed) {
		return
	}
	if d.First.Kind != swim.FramePing && e.cfg.Tried != nil {
		e.cfg.Tried(d.To, err)
	}
	if errors.Is(err, errStuck) {
		e.complain(d.To)
	}
	e.input(func(now time.Duration, n *node.Node) { // also without an error, since a caller of Until may wait for it
		if err != nil {
			n.Broken(now, d, transport.IsRefused(err))
		}
	})
}

// converse opens a stream that the node wants, and goes on as the node says.
func (e *Engine) converse(ctx context.Context, d *swim.Dial) error {
	f := d.First
	if e.cfg.Exchanged != nil && f.Kind == swim.FrameOpen {
		defer e.cfg.Exchanged(time.Now())
	}
	e.addState(&f)
	return e.begin(ctx, e.cfg.Layer, probe.Peer{Name: d.Name, Addr: d.To}, &f, func(s *transport.Stream, framing seal.Framing) error {
		err := e.exchange(s, framing, d, &f)
		var rejected *seal.RejectedError
		switch {
		case errors.Is(err, os.ErrDeadlineExceeded):
			return fmt.Errorf("%w: %w", errStuck, err)
		case !errors.As(err, &rejected):
			return err
		case rejected.Reason == seal.DropProtocol || rejected.Reason == seal.DropVersion && rejected.ByUs:
			return fmt.Errorf("the address belongs to another service: %s", e.cause(rejected.Reason.String()).text)
		}
		return &RefusedError{rejected.Reason.String()}
	})
}

// noAnswer says what it may mean that the other side hangs up before it has answered.
func noAnswer(err error) error {
	const why = "the peer may be another service, such as memberlist, or its Config.Networks may exclude this node"
	return fmt.Errorf("connection closed without a response; %s (%w)", why, err)
}

// exchange reads what the other side answers, and gives it to the node, until that has nothing more to say.
func (e *Engine) exchange(s *transport.Stream, framing seal.Framing, d *swim.Dial, f *swim.Frame) error {
	for first, more := true, true; more; first = false {
		b, err := framing.Next()
		if first && transport.IsHangUp(err) {
			return noAnswer(err)
		}
		if err != nil {
			return err
		}
		if err := e.parse(s, b, f, d.First.Join); err != nil {
			return err
		}
		if f.Kind == swim.FrameRefusal {
			return &RefusedError{logs.Sentence(f.Refusal)}
		}
		if us := e.Self(); f.From.Name == us.Name && f.From.Stamp.Life == us.Stamp.Life {
			return seeds.ErrSelf
		}
		told := *f
		*f, more = e.frame(s, d, &told)
		e.mergeState(&told, false)
		if told.Idle != 0 {
			e.stay(s, told.Idle, d.First.Seq)
			return nil
		}
		if f.Kind == 0 {
			return nil
		}
		if err := e.WriteFrame(framing, f); err != nil {
			return err
		}
	}
	return nil
}

// parse reads a frame. The program may refuse a table with which somebody joins.
func (e *Engine) parse(s *transport.Stream, b []byte, f *swim.Frame, join bool) error {
	err := e.cfg.Wire.ParseFrame(b, f)
	if err != nil && f.From.Name != "" && e.isQuery(f) {
		err = nil // whoever asks need not know the name of the cluster
	}
	if err != nil {
		e.reject(err.Error(), s.Peer())
	}
	zone := s.Peer().Addr().Zone()
	f.From.Addr = fields.WithZone(f.From.Addr, zone)
	for i := range f.Rows {
		f.Rows[i].Addr = fields.WithZone(f.Rows[i].Addr, zone)
	}
	if err == nil && e.cfg.Unite != nil && (join || f.Join) && len(f.Rows) > 0 {
		table := make([]member.Claim, len(f.Rows))
		for i := range f.Rows {
			table[i] = f.Rows[i].Claim
		}
		err = e.cfg.Unite(table)
	}
	if e.cfg.Admit != nil {
		f.Rows = slices.DeleteFunc(f.Rows, func(r repair.Row) bool { return !e.admits(&r.Claim) })
	}
	return err
}

// addState adds the state of the program to a whole table. If a program gossips, too, its state is needed as seldom as
// with memberlist, and may be large. So it does not travel when only tables of members differ.
func (e *Engine) addState(f *swim.Frame) {
	if f.Bare = f.Bare && e.cfg.Fill != nil; f.Bare {
		return
	}
	if e.cfg.Fill != nil && !f.Join {
		e.Talk() // serf ignores the message that a member leaves if its state has come before
	}
	if e.cfg.Wire.Memberlist() && e.cfg.State != nil && (f.Kind == swim.FrameOpen || f.Kind == swim.FrameAnswer) {
		f.State = e.cfg.State(f.Join)
	}
}

// introductions is how long values of the program wait until the members that came with them have answered.
const introductions = time.Second

// mergeState gives the values of the other side to the program, which may know only members that it was told of. met says that
// all who came with them have answered. Then nothing waits, and the memory of the frame is free soon.
func (e *Engine) mergeState(f *swim.Frame, met bool) {
	if e.cfg.Wire.Memberlist() && e.cfg.Merge != nil && len(f.State) > 0 && (f.Kind == swim.FrameOpen || f.Kind == swim.FrameAnswer) {
		ctx, cancel := context.WithTimeout(context.Background(), introductions)
		defer cancel()
		_ = e.Until(ctx, func(n *node.Node) bool { return met || !n.Meeting() })
		state := f.State
		if len(state) <= seal.MaxKept { // the next stream uses that memory again
			state = bytes.Clone(state)
		}
		e.cfg.Merge(state, f.Join)
	}
}

// frame gives a frame to the node, and returns the answer.
//
// A node that does not know its own address says only the port. Both sides learn from the stream where
// they are. Where we have opened it, that counts only if we listen on all addresses.
func (e *Engine) frame(s *transport.Stream, d *swim.Dial, f *swim.Frame) (answer swim.Frame, more bool) {
	if from := f.From.Addr; from.Addr().IsUnspecified() {
		f.From.Addr = netip.AddrPortFrom(s.Peer().Addr(), from.Port())
	}
	here := transport.AddrOf(s.Conn().LocalAddr()).Addr()
	e.input(func(now time.Duration, n *node.Node) {
		if d == nil || e.cfg.Transport.LocalAddr().Addr().IsUnspecified() {
			n.Core().Reached(now, here)
		}
		if d == nil {
			n.Core().Spoke(f.From.Name, netip.AddrPortFrom(s.Peer().Addr(), 0))
		}
		answer, more = n.Frame(now, d, f)
		e.noteFrame(f)
	})
	return answer, more
}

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

// Self returns this node's own row of the membership list.
func (e *Engine) Self() repair.Row {
	e.mu.Lock()
	defer e.mu.Unlock()
	return repair.Row{Claim: e.node.Core().View().Self().Claim}
}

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
