package wirev1

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"slices"

	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/swim/repair"
)

// AppendFrame writes one message of a stream:
//
//	00 ping       as in a packet, with the State as its extension
//	02 ack        the same
//	06 push-pull  Bare, Join, Nodes, UserStateLen │ a map for each row │ state of the application
//	08 user       UserMsgLen │ message of the application
//	0d error      Error
//
// Our own row is the first of a table. Frames of other kinds do not exist here, and write nothing.
func (w Wire) AppendFrame(b []byte, f *swim.Frame) []byte {
	b, state := w.appendHead(b, f)
	return append(b, state...)
}

// SplitFrame returns the same in two parts. The State of a push-pull or a user message is the second one, and is not copied.
func (w Wire) SplitFrame(f *swim.Frame) (head, state []byte) { return w.appendHead(nil, f) }

func (w Wire) appendHead(b []byte, f *swim.Frame) (head, state []byte) {
	switch f.Kind {
	case swim.FrameOpen, swim.FrameAnswer:
		return appendTable(b, f), f.State
	case swim.FramePing:
		m := probe.Message{Kind: probe.Ping, Seq: f.Seq, Name: f.Name}
		return w.appendProbeWithExtensions(b, &swim.Packet{From: f.From.Name, ReplyTo: f.From.Addr, Probe: m, Extension: f.State}), nil
	case swim.FrameAck:
		m := probe.Message{Kind: probe.Ack, Seq: f.Seq}
		return w.appendProbeWithExtensions(b, &swim.Packet{Print: f.Print, Probe: m, Extension: f.State}), nil
	case swim.FrameMessage:
		return appendInt(append(b, typeUser, 0x81), "UserMsgLen", len(f.State)), f.State
	case swim.FrameRefusal:
		return AppendError(b, f.Refusal), nil
	}
	return b, nil
}

// AppendError writes why a message on a stream is not read.
func AppendError(b []byte, why string) []byte {
	return appendBytes(append(b, typeError, 0x81), "Error", why)
}

// appendTable writes a push-pull without the state.
func appendTable(b []byte, f *swim.Frame) []byte {
	rows := slices.DeleteFunc(slices.Clone(f.Rows), func(r repair.Row) bool { return r.Name == f.From.Name })
	if f.From.Name != "" {
		rows = slices.Insert(rows, 0, f.From)
	}
	if b = append(b, typePushPull, 0x83); f.Bare {
		b[len(b)-1]++
		b = appendBool(b, "Bare", true) // which memberlist's members skip
	}
	b = appendBool(b, "Join", f.Join)
	b = appendInt(b, "Nodes", len(rows))
	b = appendInt(b, "UserStateLen", len(f.State))
	for i := range rows {
		b = appendRow(b, &rows[i].Claim)
	}
	return b
}

// appendRow writes what we know about a member:
//
//	Addr, Incarnation, Meta, Name, Port, State, Vsn        State: 0 alive, 1 suspect, 2 dead, 3 left
func appendRow(b []byte, c *member.Claim) []byte {
	b = appendIP(append(b, 0x87), "Addr", c.Addr.Addr(), c.Long)
	b = appendUint(b, "Incarnation", c.Stamp.Incarnation)
	b = appendOptional(b, "Meta", c.Meta)
	b = appendBytes(b, "Name", c.Name)
	b = appendUint(b, "Port", uint32(c.Addr.Port()))
	b = appendInt(b, "State", int(c.State-member.Alive))
	return appendBytes(b, "Vsn", c.Versions[:])
}

// ParseFrame reads one message of a stream. A push-pull is a FrameOpen, also if it is the answer
// to ours, and it does not name its sender. Its state is part of b. If there is an error and f has a
// kind, f lacks only the rows that no member can have.
func (Wire) ParseFrame(b []byte, f *swim.Frame) error {
	*f = swim.Frame{Rows: f.Rows[:0]}
	if len(b) == 0 {
		return ErrMalformed
	}
	r := reader{b: b[1:]}
	head := r.head(b[0])
	if r.bad || len(head.name) > maxName {
		return ErrMalformed
	}
	switch b[0] {
	case typePing:
		f.Kind, f.Seq, f.Name, f.State = swim.FramePing, head.seq, string(head.name), head.extension
		return nil
	case typeAck:
		f.Kind, f.Seq, f.Print, f.State = swim.FrameAck, head.seq, head.print(), head.extension
		return nil
	case typeError:
		f.Kind, f.Refusal = swim.FrameRefusal, string(head.text[:min(len(head.text), 1024)])
		return nil
	case typePushPull, typeUser:
	default:
		return ErrMalformed
	}
	odd := 0
	for range head.nodes {
		row := r.record()
		if r.bad {
			return ErrMalformed
		}
		if c, ok := row.claim(member.Alive + member.State(min(row.state, 4))); ok && row.describe(&c) {
			f.Rows = append(f.Rows, repair.Row{Claim: c})
		} else {
			odd++
		}
	}
	if head.size > len(r.b) {
		return ErrMalformed
	}
	if head.size > 0 {
		f.State = r.b[:head.size:head.size]
	}
	f.Kind, f.Join, f.Bare = swim.FrameOpen, head.flag, head.bare
	if b[0] == typeUser {
		f.Kind = swim.FrameMessage
	}
	if odd > 0 {
		return ErrMalformed
	}
	return nil
}

// head takes the first map of a message. Only that of a push-pull says that somebody joins, and that a table follows.
func (r *reader) head(code byte) record {
	head := r.record()
	if code != typePushPull {
		head.flag, head.nodes = false, 0
	}
	return head
}

// MaxMessage is the longest message that memberlist takes on a stream, in bytes.
const MaxMessage = 40 << 20

// ErrTooLong means that a message is longer than it may be.
var ErrTooLong = errors.New("message is too long")

// ReadMessage reads one message of a stream, which may be compressed. Streams of memberlist have
// neither lengths nor an end, so this reads value by value, and waits for no byte beyond the
// message. The message is written to into, and valid until that changes. Memory grows with the
// bytes that arrive, whatever they announce.
func ReadMessage(into *bytes.Buffer, from *bufio.Reader, limit int) ([]byte, error) {
	into.Reset()
	m := incoming{into, from, limit}
	code, err := from.ReadByte()
	if err != nil {
		return nil, err
	}
	switch code {
	case typePing, typeAck, typePushPull, typeUser, typeCompressed, typeError:
	default:
		return nil, ErrMalformed
	}
	into.WriteByte(code)
	if err := m.values(1); err != nil {
		return nil, err
	}
	if code == typePushPull || code == typeUser {
		r := reader{b: into.Bytes()[1:]}
		head := r.head(code)
		if r.bad {
			return nil, ErrMalformed
		}
		if err := m.values(uint64(head.nodes)); err != nil {
			return nil, err
		}
		if err := m.copy(uint64(head.size)); err != nil {
			return nil, err
		}
	}
	return into.Bytes(), nil
}

// An incoming message has arrived in part.
type incoming struct {
	into  *bytes.Buffer
	from  *bufio.Reader
	limit int
}

// values takes n values of msgpack, with all that is in them.
func (m *incoming) values(n uint64) error {
	for ; n > 0; n-- {
		b, err := m.from.Peek(1)
		if err != nil {
			return cut(err)
		}
		head, body, inner, ok := measure(b)
		if !ok {
			if b, err = m.from.Peek(head); err != nil {
				return cut(err)
			}
			head, body, inner, _ = measure(b)
		}
		if n += inner; n > MaxMessage {
			return ErrTooLong
		}
		if err := m.copy(uint64(head) + body); err != nil {
			return err
		}
	}
	return nil
}

func (m *incoming) copy(n uint64) error {
	if n > uint64(m.limit-m.into.Len()) {
		return ErrTooLong
	}
	return cut(Fill(m.into, m.from, int64(n)))
}

// cut says that a message ended too early.
func cut(err error) error {
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}
