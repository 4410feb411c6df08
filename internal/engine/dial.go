package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"time"

	"github.com/nekton-go/nekton/internal/logs"
	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/internal/seal"
	"github.com/nekton-go/nekton/internal/seeds"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/transport"
)

// A RefusedError means that another node has answered, and refuses us.
type RefusedError struct{ Reason string }

func (e *RefusedError) Error() string { return "refused: " + e.Reason }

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
