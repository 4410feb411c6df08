package broadcast

import (
	"encoding/binary"
	"time"

	"github.com/nekton-go/nekton/internal/encoding/fields"
	"github.com/nekton-go/nekton/internal/node/entries"
	"github.com/nekton-go/nekton/internal/node/multicast"
)

// A piece is what members tell each other about the sequence with an ID:
//
//	3 │ 0 data    │ ID 8 │ seq │ age │ clock │ limit 8 │ sender │ text
//	3 │ 1 head    │ ID 8 │ seq                                       the member has all messages up to seq, or has skipped them
//	3 │ 2 poll    │ ID 8 │ seq                                       a head that asks for a head in return
//	3 │ 3 request │ ID 8 │ seq │ age │ distance │ distance …         for seq, and for each number so far after the previous one
//	3 │ 4 floor   │ ID 8 │ seq │ age │ clock │ expired 1 │ sender    the member cannot supply the messages up to seq
//
// Data with the scope WithinZone or AcrossZones has 5 or 6 in place of the 0. It goes only to members that have announced a zone.
//
// An age is in microseconds. It is the time since message seq was sent, as summed up by the members that have held it. In a request it
// is the age of the oldest message that the requester may be owed, or 0 if that is not told.
type piece struct {
	kind     byte
	sequence uint64
	seq      uint64
	age      time.Duration
	clock    uint64 // see sendTime
	route    multicast.Route
	sender   string
	text     []byte
	more     []uint64 // the numbers that a request asks for after seq
	expired  bool     // see floor
}

const sequenceKind = entries.ItemSequence

const (
	kindData byte = iota
	kindHead
	kindPoll
	kindRequest
	kindFloor

	// These occur only on the wire, for kindData with a scope.
	kindDataWithinZone
	kindDataAcrossZones
)

const (
	// maxNumber limits a seq, an age and a clock, so that no sum overflows.
	maxNumber = 1 << 48

	// A piece of the largest size has textOverhead bytes besides its sender's name and its text. Receivers drop a longer text.
	textOverhead = 10

	// unusedHeader is the number of header bytes that the core reserves in each packet and that a packet without a probe does not need. It
	// covers the fields of a data piece beyond textOverhead.
	unusedHeader = 32
)

func (p *piece) sendTime(now time.Duration) sendTime { return sendTime{now - p.age, p.clock} }

func (p *piece) wireKind() byte {
	switch p.route.Scope {
	case multicast.WithinZone:
		return kindDataWithinZone
	case multicast.AcrossZones:
		return kindDataAcrossZones
	}
	return p.kind
}

func (p *piece) encode() []byte {
	b := make([]byte, 0, 48+len(p.sender)+len(p.text)+len(p.more))
	b = binary.AppendUvarint(binary.BigEndian.AppendUint64(append(b, sequenceKind, p.wireKind()), p.sequence), p.seq)
	if p.kind == kindHead || p.kind == kindPoll {
		return b
	}
	b = binary.AppendUvarint(b, min(uint64(p.age.Microseconds()), maxNumber))
	switch p.kind {
	case kindData:
		b = binary.BigEndian.AppendUint64(binary.AppendUvarint(b, p.clock), p.route.Limit)
		b = append(fields.Append(b, p.sender), p.text...)
	case kindRequest:
		previous := p.seq
		for _, seq := range p.more {
			b = binary.AppendUvarint(b, seq-previous)
			previous = seq
		}
	case kindFloor:
		expired := byte(0)
		if p.expired {
			expired = 1
		}
		b = fields.Append(append(binary.AppendUvarint(b, p.clock), expired), p.sender)
	}
	return b
}

// parsePiece reads a piece. Its text points into b. ok is false also for a kind of a later version.
func parsePiece(b []byte) (p piece, ok bool) {
	r := fields.Reader{B: b}
	number := func() uint64 {
		x := r.Number()
		r.Bad = r.Bad || x > maxNumber
		return x
	}
	r.Byte()
	p.kind, p.sequence, p.seq = r.Byte(), r.Uint64(), number()
	switch p.kind {
	case kindDataWithinZone:
		p.kind = kindData
		p.route.Scope = multicast.WithinZone
	case kindDataAcrossZones:
		p.kind = kindData
		p.route.Scope = multicast.AcrossZones
	}
	if p.kind != kindHead && p.kind != kindPoll {
		p.age = time.Duration(number()) * time.Microsecond
	}
	switch p.kind {
	case kindData:
		p.clock, p.route.Limit, p.sender = number(), r.Uint64(), r.Text()
		p.text = r.B
	case kindRequest:
		for seq := p.seq; len(r.B) > 0 && !r.Bad && len(p.more) < maxRequestedTCP-1; {
			seq += number()
			p.more = append(p.more, seq)
		}
	case kindFloor:
		p.clock, p.expired, p.sender = number(), r.Byte() != 0, r.Text()
	}
	return p, !r.Bad && p.kind <= kindFloor
}
