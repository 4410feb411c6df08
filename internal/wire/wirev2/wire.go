// Package wirev2 encodes and decodes the packets and frames of nekton's wire protocol, which docs/internals/wire-v2.md specifies. Package
// seal encrypts them. The parser checks every length against the input before it allocates.
//
// A packet begins with a byte that memberlist never sends first, and a hash of the cluster's name, so that clusters that meet by accident
// ignore each other. The hash is not a secret, and authenticates nothing.
//
// The layout is frozen, because released nodes reject a packet with an additional field. New data goes where they skip it: see "How it
// grows" in docs/internals/wire-v2.md.
package wirev2

import (
	"encoding/binary"
	"errors"
	"hash/fnv"
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/encoding/fields"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/swim/repair"
)

// Begin is the first byte of every packet and frame.
const Begin = 0xce

var (
	// ErrMalformed means that the input is truncated, invalid, or of another protocol.
	ErrMalformed = errors.New("malformed")
	// ErrCluster means that the input has the hash of another cluster's name.
	ErrCluster = errors.New("another cluster")
	// ErrVersion means that the input is of this cluster under another version of package gossip. A refusal has the text of ErrCluster for
	// it, as released nodes expect, and its hash tells the two apart.
	ErrVersion = errors.New("gossip version mismatch")
)

// A Wire is the codec of one cluster. It is immutable, and may be used concurrently.
type Wire struct {
	hash     uint32   // of the name of the cluster
	versions []uint32 // of its names under all gossip versions
}

// A reader parses the compound values of this protocol. After an error it returns zero values, and Bad is set.
type reader struct{ fields.Reader }

// New returns the codec for the cluster of that name. versions are the names that it has under each version of package gossip.
func New(cluster string, versions ...string) *Wire {
	w := &Wire{hash: hashName(cluster)}
	for _, name := range versions {
		w.versions = append(w.versions, hashName(name))
	}
	return w
}

func hashName(cluster string) uint32 {
	h := fnv.New32a()
	h.Write([]byte(cluster))
	return h.Sum32()
}

// mismatch returns the error for a hash that is not this cluster's.
func (w *Wire) mismatch(hash uint32) error {
	if slices.Contains(w.versions, hash) {
		return ErrVersion
	}
	return ErrCluster
}

// Memberlist is part of swim.Wire.
func (w *Wire) Memberlist() bool { return false }

// PacketSize is part of swim.Wire. It is an estimate that errs on the high side.
func (w *Wire) PacketSize(p *swim.Packet) int {
	const address, account = 19, 80 // bytes of an address, and of what a member announces about itself in an ack
	size := 64 + len(p.From) + len(p.Probe.Name) + len(p.Probe.Payload) + address*len(p.Probe.OtherAddrs)
	if p.Probe.Kind == probe.Ack {
		size += account + len(p.Probe.Target)
	}
	return size
}

// ClaimSize is part of swim.Wire. It is an estimate that errs on the high side.
func (w *Wire) ClaimSize(c *member.Claim) int { return 48 + len(c.Name) + len(c.From) }

// AppendPacket writes a packet:
//
//	ce │ hash 4 │ fingerprint 8 │ sender │ probe                                    if nothing is piggybacked
//	ce │ hash 4 │ fingerprint 8 │ sender │ probe │ recipient 4 │ updates │ items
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

// ParsePacket reads a packet into p, and reuses the memory of its slices. The payload and the pieces point into b.
func (w *Wire) ParsePacket(b []byte, p *swim.Packet) error {
	*p = swim.Packet{Claims: p.Claims[:0], Pieces: p.Pieces[:0]}
	r := reader{fields.Reader{B: b}}
	if r.Byte() != Begin {
		return ErrMalformed
	}
	if hash := r.Uint32(); hash != w.hash && !r.Bad {
		return w.mismatch(hash)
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
//	0                                  none: the packet carries only gossip
//	1 ping      seq 4 │ name │ instance ID
//	2 ping-req  seq 4 │ name │ instance ID │ address │ wait in ms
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

// appendTarget writes the name and the instance ID of the process that is to answer a ping, over UDP or TCP.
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

// appendClaim writes a membership update:
//
//	state, + 128 if refused │ name │ address │ instance ID │ incarnation │ accuser, if suspect or dead
func appendClaim(b []byte, c *member.Claim) []byte {
	b = append(b, byte(c.State)|flag(c.Refused)<<7)
	b = appendLife(fields.AppendAddr(fields.Append(b, c.Name), c.AdvertisedAddr()), c.Stamp.Life)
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

// AppendFrame writes a frame of a TCP connection:
//
//	ce │ hash 4 │ kind │ sender: a row │ fields of the kind
//
// A refusal has only its reason after the kind. It is accepted from any cluster.
func (w *Wire) AppendFrame(b []byte, f *swim.Frame) []byte {
	b, state := w.appendHead(b, f)
	return append(b, state...)
}

// SplitFrame is AppendFrame in two parts, of which the second is f.State itself.
func (w *Wire) SplitFrame(f *swim.Frame) (head, state []byte) { return w.appendHead(nil, f) }

func (w *Wire) appendHead(b []byte, f *swim.Frame) (head, state []byte) {
	b = binary.BigEndian.AppendUint32(append(b, Begin), w.hash)
	b = append(b, byte(f.Kind))
	if f.Kind == swim.FrameRefusal {
		if f.Refusal == ErrVersion.Error() {
			return fields.Append(b, ErrCluster.Error()), nil
		}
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

// ParseFrame reads a frame into f. Buckets and State point into b. After ErrCluster or ErrVersion, f has what could be parsed.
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
		return w.mismatch(hash)
	case r.Bad:
		return ErrMalformed
	case hash != w.hash && f.Refusal == ErrCluster.Error():
		f.Refusal = w.mismatch(hash).Error()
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
		const shortestRow = 14 // bytes; the allocation is bounded by the input, not by the count that it announces
		f.Rows = slices.Grow(f.Rows, min(rows, len(r.B)/shortestRow))
	}
	for ; rows > 0 && !r.Bad; rows-- {
		f.Rows = append(f.Rows, r.row())
	}
	f.State = r.Take(uint64(len(r.B)))
}

// appendRow writes a membership update, and the digest of that member's metadata.
func appendRow(b []byte, row *repair.Row) []byte {
	return fields.Append(appendClaim(b, &row.Claim), row.Values)
}

func (r *reader) row() repair.Row { return repair.Row{Claim: r.claim(), Values: r.Bytes()} }
