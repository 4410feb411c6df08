package engine

import (
	"context"
	"net"

	"github.com/nekton-go/nekton/internal/seal"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/transport"
)

// maxAck is how long the answer to a ping on a stream of memberlist may be, also when it is expanded. Bytes. An ack has
// some twenty. Any host can make a node ping it, so it must not bring a whole table.
const maxAck = 4 << 10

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

// nameKey is the key under which a context has the name of the member to dial.
type nameKey struct{}

func withName(ctx context.Context, name string) context.Context {
	return context.WithValue(ctx, nameKey{}, name)
}

// NameOf returns the name of the member that [transport.Transport.Dial] is to reach, for networks that route by names. It
// is empty if nobody knows it.
func NameOf(ctx context.Context) string {
	name, _ := ctx.Value(nameKey{}).(string)
	return name
}

// renew gives a stream its whole time before the other direction begins. On memberlist's wire, whole tables go each
// way, and its members allow for as much.
func (e *Engine) renew(s *transport.Stream) {
	if e.cfg.Wire.Memberlist() {
		s.Renew()
	}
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
