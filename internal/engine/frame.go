package engine

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/fields"
	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/internal/seal"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/swim/repair"
	"github.com/nekton-go/nekton/transport"
)

// A conversation continues a connection after its first frame.
type conversation func(*transport.Stream, seal.Framing) error

// begin opens a stream, sends the first frame, and runs goOn. It makes the bytes of the frame before it opens the
// stream, because that may take long on a busy machine, and the other side may not wait.
func (e *Engine) begin(ctx context.Context, layer seal.Layer, to probe.Peer, first *swim.Frame, goOn conversation) error {
	out, conn, limits := e.output(), new(lateConn), e.streams.Limits()
	defer e.endStream(out)
	if e.cfg.Wire.Memberlist() && first.Kind == swim.FramePing {
		limits.Stream = maxAck
	}
	framing := layer.Stream(&out.buffers, conn, limits, true)
	if err := e.WriteFrame(framing, first); err != nil {
		return err
	}
	return e.streams.Open(withName(ctx, to.Name), to.Addr, func(s *transport.Stream) error {
		e.renew(s)
		if err := conn.connect(s.Conn()); transport.IsHangUp(err) { // it has not even read what we say
			return noAnswer(err)
		} else if err != nil {
			return err
		}
		e.renew(s)
		return goOn(s, framing)
	})
}

// A lateConn is a connection to which one can write before it is open.
type lateConn struct {
	net.Conn
	early net.Buffers // written until then
}

func (c *lateConn) Write(b []byte) (int, error) {
	if c.Conn != nil {
		return c.Conn.Write(b)
	}
	c.early = append(c.early, b) // a Framing keeps these bytes until it writes the next message
	return len(b), nil
}

func (c *lateConn) connect(conn net.Conn) error {
	c.Conn = conn
	_, err := c.early.WriteTo(conn)
	return err
}

// longState is the State of a frame that is worth a call of its own, to spare a copy. Bytes.
const longState = 16 << 10

// WriteFrame sends a frame.
func (e *Engine) WriteFrame(to seal.Framing, f *swim.Frame) error {
	head, state := e.cfg.Wire.SplitFrame(f)
	if len(state) >= longState {
		return to.Write(head, state)
	}
	return to.Write(append(head, state...))
}

// endStream keeps the memory of a stream for others.
func (e *Engine) endStream(out *output) {
	out.buffers.Trim()
	e.outputs.Put(out)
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
