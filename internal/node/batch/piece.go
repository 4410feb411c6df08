package batch

import (
	"encoding/binary"

	"github.com/nekton-go/nekton/internal/encoding/fields"
	"github.com/nekton-go/nekton/internal/node/entries"
	"github.com/nekton-go/nekton/internal/node/multicast"
)

// A piece is what members send each other about batches:
//
//	4 │ 0 change   │ delta
//	4 │ 1 batch    │ series 8 │ seq │ scope 1 │ limit 8 │ body
//	4 │ 2 request  │ series 8 │ narrow 1 │ seq │ seq …
//	4 │ 3 fragment │ series 8 │ seq │ index 1 │ count 1 │ part of the body
//	4 │ 4 head     │ series 8 │ seq
type piece struct {
	kind         byte
	series       seriesID
	seq          uint64
	route        multicast.Route
	wanted       []uint64
	isNarrow     bool // A narrow request asks for one fragment per packet.
	index, count int
	body         []byte
}

const (
	firstByte = entries.ItemBatch
	maxSeq    = 1 << 48 // No sum of numbers up to this overflows.
)

const (
	kindChange byte = iota
	kindBatch
	kindRequest
	kindFragment
	kindHead
)

// IsPiece reports whether a piece of a packet is for this package.
func IsPiece(piece []byte) bool { return len(piece) > 0 && piece[0] == firstByte }

func (p *piece) encode() []byte {
	b := append(make([]byte, 0, 32+len(p.body)), firstByte, p.kind)
	if p.kind != kindChange {
		b = binary.BigEndian.AppendUint32(b, p.series.collector)
		b = binary.BigEndian.AppendUint16(b, p.series.millis)
		b = binary.BigEndian.AppendUint16(b, p.series.random)
	}
	switch p.kind {
	case kindBatch:
		b = binary.AppendUvarint(b, p.seq)
		b = append(b, byte(p.route.Scope))
		b = binary.BigEndian.AppendUint64(b, p.route.Limit)
	case kindRequest:
		b = append(b, byte(flag(p.isNarrow, 1)))
		for _, seq := range p.wanted {
			b = binary.AppendUvarint(b, seq)
		}
	case kindFragment:
		b = binary.AppendUvarint(b, p.seq)
		b = append(b, byte(p.index), byte(p.count))
	case kindHead:
		b = binary.AppendUvarint(b, p.seq)
	}
	return append(b, p.body...)
}

// parsePiece reads a piece. Its body points into b. Of a kind of a later version, it reads only the kind.
func parsePiece(b []byte) (p piece, ok bool) {
	r := fields.Reader{B: b[1:]}
	p.kind = r.Byte()
	if p.kind > kindHead {
		return p, true
	}
	if p.kind != kindChange {
		id := r.Uint64()
		p.series = seriesID{uint32(id >> 32), uint16(id >> 16), uint16(id)}
	}
	switch p.kind {
	case kindChange:
		ok = len(r.B) <= maxAccepted
	case kindBatch:
		p.seq = r.Number()
		p.route = multicast.Route{Scope: multicast.Scope(r.Byte()), Limit: r.Uint64()}
		ok = p.route.Scope <= multicast.AcrossZones && len(r.B) <= maxAccepted
	case kindRequest:
		p.isNarrow = r.Byte() != 0
		for len(r.B) > 0 && len(p.wanted) < maxRequested {
			p.wanted = append(p.wanted, r.Number())
		}
		ok = len(r.B) == 0
	case kindFragment:
		p.seq = r.Number()
		p.index = int(r.Byte())
		p.count = int(r.Byte())
		ok = p.index < p.count && p.count <= maxFragments && len(r.B) <= fragmentSize
	case kindHead:
		p.seq = r.Number()
		ok = true
	}
	p.body = r.B
	return p, ok && !r.Bad && p.seq <= maxSeq
}
