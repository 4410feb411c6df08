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

// AppendFrame appends the encoding of one TCP message:
//
//	00 ping       as in a packet, with the State as its extension
//	02 ack        as in a packet, with the State as its extension
//	06 push-pull  Bare, Join, Nodes, UserStateLen │ a map for each member │ state of the application
//	08 user       UserMsgLen │ message of the application
//	0d error      Error
//
// A push-pull lists the sender first. Other kinds of frames do not exist in this protocol, and append nothing.
func (w Wire) AppendFrame(b []byte, f *swim.Frame) []byte {
	b, state := w.appendHead(b, f)
	return append(b, state...)
}

// SplitFrame is like AppendFrame, but returns the State of a push-pull or user message separately, to avoid copying it.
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

// AppendError appends an error response, which tells the peer why its TCP message was rejected.
func AppendError(b []byte, why string) []byte {
	return appendBytes(append(b, typeError, 0x81), "Error", why)
}

// appendTable appends the header and member list of a push-pull, without the application's state.
func appendTable(b []byte, f *swim.Frame) []byte {
	rows := slices.DeleteFunc(slices.Clone(f.Rows), func(r repair.Row) bool { return r.Name == f.From.Name })
	if f.From.Name != "" {
		rows = slices.Insert(rows, 0, f.From)
	}
	if b = append(b, typePushPull, 0x83); f.Bare {
		b[len(b)-1]++
		b = appendBool(b, "Bare", true) // a nekton extension, which memberlist ignores
	}
	b = appendBool(b, "Join", f.Join)
	b = appendInt(b, "Nodes", len(rows))
	b = appendInt(b, "UserStateLen", len(f.State))
	for i := range rows {
		b = appendRow(b, &rows[i].Claim)
	}
	return b
}

// appendRow appends one entry of the member list:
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

// ParseFrame decodes one TCP message into f. Push-pull requests and responses both decode as FrameOpen, and neither identifies its sender.
// f.State aliases b. If f.Kind is set despite an error, invalid member entries were skipped and the rest of f is usable.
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
		f.Kind, f.Seq, f.Print, f.State = swim.FrameAck, head.seq, head.fingerprint(), head.extension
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
		if c, ok := row.claim(member.Alive + member.State(min(row.state, 4))); ok && row.addDetails(&c) {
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

// head decodes the header of a TCP message. The join flag and the member count are ignored except in a push-pull.
func (r *reader) head(code byte) record {
	head := r.record()
	if code != typePushPull {
		head.flag, head.nodes = false, 0
	}
	return head
}

// MaxMessage is the size in bytes of the largest TCP message that memberlist accepts.
const MaxMessage = 40 << 20

// ErrTooLong means that a message exceeds the size limit.
var ErrTooLong = errors.New("message is too long")

// ReadMessage reads one TCP message, which may be compressed. memberlist uses no length prefix or delimiter, so ReadMessage follows the
// msgpack structure to find the end, and never waits for bytes beyond it. The result aliases into. The buffer grows with the bytes
// received, not with declared lengths.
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

// An incoming is a partially received message.
type incoming struct {
	into  *bytes.Buffer
	from  *bufio.Reader
	limit int
}

// values copies n msgpack values, including their nested values, to the buffer.
func (m *incoming) values(n uint64) error {
	for ; n > 0; n-- {
		b, err := m.from.Peek(1)
		if err != nil {
			return unexpectedEOF(err)
		}
		head, body, inner, ok := measure(b)
		if !ok {
			if b, err = m.from.Peek(head); err != nil {
				return unexpectedEOF(err)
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
	return Fill(m.into, m.from, int64(n))
}

// unexpectedEOF converts io.EOF to io.ErrUnexpectedEOF, for reads in the middle of a message.
func unexpectedEOF(err error) error {
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}
