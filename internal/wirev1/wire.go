// Package wirev1 is memberlist's wire: what the core says, as hashicorp/memberlist and
// libopenstorage/gossip say it. docs/wire-v1.md draws the bytes.
//
// A message is one byte of type, and mostly a map of msgpack. A packet is one message, or a
// compound of several; a stream has one message in each direction. What is around them (labels,
// encryption, checksums, compression) belongs to package seal, for which Compress, Decompress
// and ReadMessage are here.
//
// This package writes the same bytes as memberlist, apart from the fields in extension.go. It reads
// all that memberlist's members write, also with fields of later versions.
package wirev1

import (
	"encoding/binary"
	"errors"

	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
)

// ErrMalformed means that a message is not of this wire, or has fields that no member can
// have. The messages that came with it can still be used.
var ErrMalformed = errors.New("malformed")

// Wire is memberlist's wire. It has no state, and may be used concurrently.
type Wire struct {
	// Refusals enables the field Refused, which fast crash detection needs. Otherwise it is neither written nor read.
	Refusals bool
}

// Memberlist is part of swim.Wire.
func (Wire) Memberlist() bool { return true }

// partOverhead is what a compound adds to each message: its length. Bytes.
const partOverhead = 2

// PacketSize is part of swim.Wire.
func (w Wire) PacketSize(p *swim.Packet) int {
	size := 2 // of a compound
	if p.Probe.Kind != 0 {
		size += partOverhead + len(w.appendProbeWithExtensions(make([]byte, 0, 256), p))
	}
	return size
}

// ClaimSize is part of swim.Wire.
func (w Wire) ClaimSize(c *member.Claim) int {
	return partOverhead + len(w.appendClaimWithExtensions(make([]byte, 0, 768), c, "")) + len(c.Name) // of the accuser, if none is named
}

// AppendPacket writes a packet. It writes nothing if the packet is empty.
func (w Wire) AppendPacket(b []byte, p *swim.Packet) []byte {
	n := len(p.Claims) + len(p.Pieces)
	if p.Probe.Kind != 0 {
		n++
	}
	if n == 0 {
		return b
	}
	return w.appendMessages(b, p, 0, n)
}

// appendMessages writes the messages of a packet from i to j. One is written as it is, and more as
// a compound. A compound has at most 255 parts. If there are more messages, its parts are compounds.
//
//	07 │ n │ n × length, 2 bytes │ n × message
func (w Wire) appendMessages(b []byte, p *swim.Packet, i, j int) []byte {
	if j-i == 1 {
		return w.appendMessage(b, p, i)
	}
	step := 1
	for j-i > 255*step {
		step *= 255
	}
	n := (j - i + step - 1) / step
	b = append(b, typeCompound, byte(n))
	length := len(b)
	b = append(b, make([]byte, partOverhead*n)...)
	for ; i < j; i += step {
		start := len(b)
		b = w.appendMessages(b, p, i, min(i+step, j))
		binary.BigEndian.PutUint16(b[length:], uint16(len(b)-start))
		length += partOverhead
	}
	return b
}

// appendMessage writes one: the probe comes first, then the claims, then what the application says.
func (w Wire) appendMessage(b []byte, p *swim.Packet, i int) []byte {
	if p.Probe.Kind != 0 {
		if i == 0 {
			return w.appendProbeWithExtensions(b, p)
		}
		i--
	}
	if i < len(p.Claims) {
		return w.appendClaimWithExtensions(b, &p.Claims[i], p.From)
	}
	return append(append(b, typeUser), p.Pieces[i-len(p.Claims)]...)
}

// ParsePacket reads a packet into p, whose memory is used again. Payload, Extension and pieces are parts of b.
// If there is an error, all other messages of the packet are in p.
func (w Wire) ParsePacket(b []byte, p *swim.Packet) error {
	*p = swim.Packet{Claims: p.Claims[:0], Pieces: p.Pieces[:0]}
	if !w.parseMessages(b, p, 0) {
		return ErrMalformed
	}
	return nil
}

const (
	maxLevels   = 4       // of compounds in compounds; memberlist's members write one
	maxMessages = 1 << 13 // of a packet: as many as fit one that is not compressed
)

func (w Wire) parseMessages(b []byte, p *swim.Packet, level int) (ok bool) {
	if len(b) == 0 || b[0] != typeCompound {
		return w.parseMessage(b, p)
	}
	if len(b) < 2 || len(b) < 2+partOverhead*int(b[1]) || b[1] == 0 || level == maxLevels {
		return false
	}
	n, ok := int(b[1]), true
	lengths, b := b[2:], b[2+partOverhead*n:]
	for i := range n {
		size := int(binary.BigEndian.Uint16(lengths[partOverhead*i:]))
		if size > len(b) {
			return false
		}
		ok = w.parseMessages(b[:size:size], p, level+1) && ok
		b = b[size:]
	}
	return ok
}

func (w Wire) parseMessage(b []byte, p *swim.Packet) (ok bool) {
	if len(b) == 0 || len(p.Claims)+len(p.Pieces) >= maxMessages {
		return false
	}
	if b[0] == typeUser {
		p.Pieces = append(p.Pieces, b[1:])
		return true
	}
	r := reader{b: b[1:]}
	f := r.record()
	if r.bad {
		return false
	}
	f.refused = f.refused && w.Refusals
	var c member.Claim
	switch b[0] {
	case typePing:
		return f.probe(p, probe.Ping)
	case typePingReq:
		return f.probe(p, probe.PingReq)
	case typeAck:
		return f.probe(p, probe.Ack)
	case typeNack:
		return f.probe(p, probe.Nack)
	case typeSuspect:
		c, ok = f.claim(member.Suspect)
	case typeAlive:
		c, ok = f.claim(member.Alive)
		ok = ok && f.describe(&c)
	case typeDead:
		c, ok = f.claim(member.Dead)
		if c.From == "" || c.From == c.Name { // members of 2016 leave it out
			c.State, c.From = member.Left, ""
		}
	}
	if ok {
		c.Refused = f.refused && isAccusation(&c)
		p.Claims = append(p.Claims, c)
	}
	return ok
}
