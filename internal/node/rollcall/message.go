package rollcall

import (
	"encoding/binary"
	"errors"
	"time"

	"github.com/nekton-go/nekton/internal/encoding/fields"
	"github.com/nekton-go/nekton/internal/node/entries"
	"github.com/nekton-go/nekton/swim/member"
)

// A roll is the content of a call or a reply. It is the only piece of a packet, or the body of an entry.
//
//	05 │ flags │ count │ want … │ count │ statement …
//
//	want        the low half of the name's hash 4 │ seconds left
//	statement   the name's hash 8 │ generation │ boot │ number │ age in ms │ count │ inactive domain …
type roll struct {
	isReply       bool
	listsReceiver bool
	wants         []want
	statements    []statement // the first is the sender's
}

// A want asks for the statements of a node. If two names have the same short hash, both are wanted, which does no harm.
type want struct {
	of    uint32
	until time.Duration
}

// A statement is what a running node has said about itself.
type statement struct {
	author uint64 // the hash of its name
	life   member.Life
	number uint64

	// made is when the statement was made, on this node's clock. It is too late by the time that the statement has spent on the network.
	made time.Duration

	inactive []string // the domains of quorum members that the author has deactivated, sorted
}

func (s *statement) isNewerThan(other *statement) bool {
	order := s.life.Compare(other.life)
	return order > 0 || order == 0 && s.number > other.number
}

const (
	firstByte = entries.ItemRoll

	replyFlag = 1 << 0
	listsFlag = 1 << 1

	// maxInactive limits the memory of a statement's inactive domains, in bytes. Each takes its name and a string header.
	maxInactive = 32 << 10
	stringSize  = 16

	// maxDuration keeps the times in a roll from overflowing. It exceeds the span of the largest cluster.
	maxDuration = 30 * 24 * time.Hour
)

var errMalformed = errors.New("malformed roll call")

// encode returns the wire form of a roll. It rounds the remaining time of a want down, so that a want that is passed back and forth
// expires.
func (r *roll) encode(now time.Duration) []byte {
	var flags byte
	if r.isReply {
		flags |= replyFlag
	}
	if r.listsReceiver {
		flags |= listsFlag
	}
	b := binary.AppendUvarint([]byte{firstByte, flags}, uint64(len(r.wants)))
	for _, w := range r.wants {
		b = binary.BigEndian.AppendUint32(b, w.of)
		b = binary.AppendUvarint(b, uint64((w.until-now)/time.Second))
	}
	b = binary.AppendUvarint(b, uint64(len(r.statements)))
	for _, s := range r.statements {
		b = binary.BigEndian.AppendUint64(b, s.author)
		b = binary.AppendUvarint(b, s.life.Generation)
		b = binary.AppendUvarint(b, s.life.Boot)
		b = binary.AppendUvarint(b, s.number)
		b = binary.AppendUvarint(b, uint64((now-s.made)/time.Millisecond))
		b = binary.AppendUvarint(b, uint64(len(s.inactive)))
		for _, domain := range s.inactive {
			b = fields.Append(b, domain)
		}
	}
	return b
}

// parseRoll reads a roll. It ignores unknown flags and trailing bytes, which are padding.
func parseRoll(now time.Duration, b []byte) (roll, error) {
	if len(b) == 0 || b[0] != firstByte {
		return roll{}, errMalformed
	}
	in := fields.Reader{B: b[1:]}
	flags := in.Byte()
	r := roll{isReply: flags&replyFlag != 0, listsReceiver: flags&listsFlag != 0}
	for n := in.Count(); n > 0 && !in.Bad; n-- {
		r.wants = append(r.wants, want{of: in.Uint32(), until: now + readDuration(&in, time.Second)})
	}
	for n := in.Count(); n > 0 && !in.Bad; n-- {
		r.statements = append(r.statements, readStatement(now, &in))
	}
	if in.Bad || len(r.statements) == 0 {
		return roll{}, errMalformed
	}
	return r, nil
}

func readStatement(now time.Duration, in *fields.Reader) (s statement) {
	s.author = in.Uint64()
	s.life = member.Life{Generation: in.Number(), Boot: in.Number()}
	s.number = in.Number()
	s.made = now - readDuration(in, time.Millisecond)
	size := 0
	for n := in.Count(); n > 0 && !in.Bad; n-- {
		domain := in.Text()
		s.inactive = append(s.inactive, domain)
		size += stringSize + len(domain)
		in.Bad = in.Bad || size > maxInactive
	}
	return s
}

func readDuration(in *fields.Reader, unit time.Duration) time.Duration {
	return time.Duration(min(in.Number(), uint64(maxDuration/unit))) * unit
}
