// Package wirev2 is nekton's own wire: what the core says, as bytes. docs/wire-v2.md draws
// them.
//
// A packet begins with a byte that memberlist's packets never begin with, and a hash of the
// cluster's name, so that clusters that meet by accident ignore each other.
//
// The layout is frozen, because members of older releases refuse a packet that has a field more. What is new goes where
// they skip it: see "How it grows" in docs/wire-v2.md.
package wirev2

import (
	"encoding/binary"
	"errors"
	"hash/fnv"
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/fields"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/swim/repair"
)

// Begin is the first byte of every packet and frame.
const Begin = 0xce

var (
	// ErrMalformed means that the bytes are not of this wire, or end too early.
	ErrMalformed = errors.New("malformed")
	// ErrCluster means that they come from another cluster.
	ErrCluster = errors.New("another cluster")
)

// A Wire speaks for one cluster. It has no state, and may be used concurrently.
type Wire struct{ hash uint32 } // of the name of the cluster

// A reader takes fields from bytes, and values that have several fields.
type reader struct{ fields.Reader }

// New returns the wire of a cluster.
func New(cluster string) *Wire {
	h := fnv.New32a()
	h.Write([]byte(cluster))
	return &Wire{h.Sum32()}
}

// Memberlist is part of swim.Wire.
func (w *Wire) Memberlist() bool { return false }

// PacketSize is part of swim.Wire. It may be some bytes too many.
func (w *Wire) PacketSize(p *swim.Packet) int {
	const address, account = 19, 80 // what members say of themselves with acks
	size := 64 + len(p.From) + len(p.Probe.Name) + len(p.Probe.Payload) + address*len(p.Probe.OtherAddrs)
	if p.Probe.Kind == probe.Ack {
		size += account + len(p.Probe.Target)
	}
	return size
}

// ClaimSize is part of swim.Wire. It may be some bytes too many.
func (w *Wire) ClaimSize(c *member.Claim) int { return 48 + len(c.Name) + len(c.From) }

// AppendPacket writes a packet:
//
//	ce │ hash 4 │ print 8 │ from │ probe                               while there is no news
//	ce │ hash 4 │ print 8 │ from │ probe │ for whom 4 │ claims │ pieces
func (w *Wire) AppendPacket(b []byte, p *swim.Packet) []byte {
	b = binary.BigEndian.AppendUint32(append(b, Begin), w.hash)
	b = binary.BigEndian.AppendUint64(b, p.Print)
	b = fields.Append(b, p.From)
	b = appendProbe(b, &p.Probe)
	if len(p.Claims)+len(p.Pieces) == 0 {
		return b
	}
	b = binary.BigEndian.AppendUint32(b, p.For)
	b = binary.AppendUvarint(b, uint64(len(p.Claims)))
	for i := range p.Claims {
		b = appendClaim(b, &p.Claims[i])
	}
	for _, piece := range p.Pieces {
		b = fields.Append(b, piece)
	}
	return b
}

// ParsePacket reads a packet into p, whose memory is used again. Payload and pieces are parts
// of b.
func (w *Wire) ParsePacket(b []byte, p *swim.Packet) error {
	*p = swim.Packet{Claims: p.Claims[:0], Pieces: p.Pieces[:0]}
	r := reader{fields.Reader{B: b}}
	if r.Byte() != Begin {
		return ErrMalformed
	}
	if r.Uint32() != w.hash && !r.Bad {
		return ErrCluster
	}
	p.Print, p.From = r.Uint64(), r.Text()
	r.probe(&p.Probe)
	if len(r.B) == 0 && !r.Bad {
		return nil
	}
	p.For = r.Uint32()
	for n := r.Count(); n > 0 && !r.Bad; n-- {
		p.Claims = append(p.Claims, r.claim())
	}
	for len(r.B) > 0 && !r.Bad {
		p.Pieces = append(p.Pieces, r.Bytes())
	}
	if r.Bad || len(p.Claims)+len(p.Pieces) == 0 {
		*p = swim.Packet{Claims: p.Claims[:0], Pieces: p.Pieces[:0]}
		return ErrMalformed
	}
	return nil
}

// appendProbe writes a message of the failure detector:
//
//	0                                  nothing: the packet only carries news
//	1 ping      seq 4 │ name │ life
//	2 ping-req  seq 4 │ name │ life │ address │ wait in ms
//	3 ack       seq 4 │ payload
//	4 nack      seq 4 │ 1 if the member refused a connection, or 0
func appendProbe(b []byte, m *probe.Message) []byte {
	b = append(b, byte(m.Kind))
	if m.Kind == 0 {
		return b
	}
	b = binary.BigEndian.AppendUint32(b, m.Seq)
	switch m.Kind {
	case probe.Ping:
		b = appendTarget(b, m.Name, m.Life)
	case probe.PingReq:
		b = fields.AppendAddr(appendTarget(b, m.Name, m.Life), m.Addr)
		b = binary.AppendUvarint(b, uint64(m.Wait/time.Millisecond))
	case probe.Ack:
		b = fields.Append(b, m.Payload)
	case probe.Nack:
		b = append(b, flag(m.Refused))
	}
	return b
}

func (r *reader) probe(m *probe.Message) {
	m.Kind = probe.Kind(r.Byte())
	if m.Kind == 0 {
		return
	}
	m.Seq = r.Uint32()
	switch m.Kind {
	case probe.Ping:
		m.Name, m.Life = r.target()
	case probe.PingReq:
		m.Name, m.Life = r.target()
		m.Addr = r.Addr()
		m.Wait = time.Duration(min(r.Number(), 1<<16)) * time.Millisecond
	case probe.Ack:
		m.Payload = r.Bytes()
	case probe.Nack:
		m.Refused = r.Byte() == 1
	default:
		r.Bad = true
	}
}

// appendTarget says who is to answer a ping, in packets and on streams: a name, and a life.
func appendTarget(b []byte, name string, life member.Life) []byte {
	return appendLife(fields.Append(b, name), life)
}

func (r *reader) target() (string, member.Life) { return r.Text(), r.life() }

func flag(on bool) byte {
	if on {
		return 1
	}
	return 0
}

func appendLife(b []byte, l member.Life) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(b, l.Generation), l.Boot)
}

func (r *reader) life() member.Life { return member.Life{Generation: r.Number(), Boot: r.Number()} }

// appendClaim writes a claim:
//
//	state, + 128 if refused │ name │ address │ life │ incarnation │ accuser, if suspect or dead
func appendClaim(b []byte, c *member.Claim) []byte {
	b = append(b, byte(c.State)|flag(c.Refused)<<7)
	b = appendLife(fields.AppendAddr(fields.Append(b, c.Name), c.Says()), c.Stamp.Life)
	b = binary.AppendUvarint(b, uint64(c.Stamp.Incarnation))
	if c.State == member.Suspect || c.State == member.Dead {
		b = fields.Append(b, c.From)
	}
	return b
}

func (r *reader) claim() (c member.Claim) {
	state := r.Byte()
	c.State, c.Refused = member.State(state&0x7f), state>>7 == 1
	c.Name, c.Addr, c.Stamp.Life = r.Text(), r.Addr(), r.life()
	incarnation := r.Number()
	c.Stamp.Incarnation = uint32(incarnation)
	if c.State == member.Suspect || c.State == member.Dead {
		c.From = r.Text()
	}
	if c.State == member.Unknown || c.State > member.Left || incarnation > 1<<32-1 || c.Name == "" || !c.Addr.IsValid() {
		r.Bad = true
	}
	return c
}

// AppendFrame writes a frame of a stream:
//
//	ce │ hash 4 │ kind │ sender: a row │ fields of the kind
//
// A refusal has its reason after the kind, and nothing else. It is understood in every cluster.
func (w *Wire) AppendFrame(b []byte, f *swim.Frame) []byte {
	b, state := w.appendHead(b, f)
	return append(b, state...)
}

// SplitFrame returns the same in two parts. The State is the second one, and is not copied.
func (w *Wire) SplitFrame(f *swim.Frame) (head, state []byte) { return w.appendHead(nil, f) }

func (w *Wire) appendHead(b []byte, f *swim.Frame) (head, state []byte) {
	b = binary.BigEndian.AppendUint32(append(b, Begin), w.hash)
	b = append(b, byte(f.Kind))
	if f.Kind == swim.FrameRefusal {
		return fields.Append(b, f.Refusal), nil
	}
	b = appendRow(b, &f.From)
	switch f.Kind {
	case swim.FrameOpen:
		b = append(b, flag(f.Join))
		b = binary.AppendUvarint(b, uint64(len(f.Sums)))
		for _, sum := range f.Sums {
			b = binary.BigEndian.AppendUint64(b, sum)
		}
	case swim.FrameAnswer:
		b = fields.Append(b, f.Buckets)
	case swim.FramePing, swim.FrameAck, swim.FrameMessage:
		b = binary.BigEndian.AppendUint32(b, f.Seq)
		b = binary.BigEndian.AppendUint64(b, f.Print)
		b = appendTarget(b, f.Name, f.Life)
	}
	b = binary.AppendUvarint(b, uint64(len(f.Rows)))
	for i := range f.Rows {
		b = appendRow(b, &f.Rows[i])
	}
	return b, f.State
}

// ParseFrame reads a frame into f. Buckets and state are parts of b. If the error is ErrCluster, f has what another cluster says.
func (w *Wire) ParseFrame(b []byte, f *swim.Frame) error {
	*f = swim.Frame{Rows: f.Rows[:0]}
	r := reader{fields.Reader{B: b}}
	begin, hash := r.Byte(), r.Uint32()
	f.Kind = swim.FrameKind(r.Byte())
	switch {
	case r.Bad || begin != Begin || f.Kind == 0 || f.Kind > swim.FrameRefusal:
		return ErrMalformed
	case f.Kind == swim.FrameRefusal:
		f.Refusal, f.Foreign = r.Text(), hash != w.hash
	default:
		r.frame(f)
	}
	switch {
	case hash != w.hash && f.Kind != swim.FrameRefusal:
		return ErrCluster
	case r.Bad:
		return ErrMalformed
	}
	return nil
}

func (r *reader) frame(f *swim.Frame) {
	f.From = r.row()
	switch f.Kind {
	case swim.FrameOpen:
		f.Join = r.Byte() == 1
		for n := r.Count(); n > 0 && !r.Bad; n-- {
			f.Sums = append(f.Sums, r.Uint64())
		}
	case swim.FrameAnswer:
		f.Buckets = r.Bytes()
	case swim.FramePing, swim.FrameAck, swim.FrameMessage:
		f.Seq, f.Print = r.Uint32(), r.Uint64()
		f.Name, f.Life = r.target()
	}
	rows := r.Count()
	r.Bad = r.Bad || rows > swim.MaxRowsRead
	if !r.Bad {
		const shortestRow = 14 // bytes. So memory grows with what has arrived, and not with what is announced
		f.Rows = slices.Grow(f.Rows, min(rows, len(r.B)/shortestRow))
	}
	for ; rows > 0 && !r.Bad; rows-- {
		f.Rows = append(f.Rows, r.row())
	}
	f.State = r.Take(uint64(len(r.B)))
}

// appendRow writes a claim, and how much is held of the values of the member.
func appendRow(b []byte, row *repair.Row) []byte {
	return fields.Append(appendClaim(b, &row.Claim), row.Values)
}

func (r *reader) row() repair.Row { return repair.Row{Claim: r.claim(), Values: r.Bytes()} }
