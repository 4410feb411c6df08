// Package wirev1 encodes and decodes the messages of package swim in the wire protocol of hashicorp/memberlist, which libopenstorage/gossip
// also uses. docs/internals/wire-v1.md specifies the format.
//
// A message is a type byte, usually followed by a msgpack map. A UDP packet holds one message or a compound of several. A TCP connection
// carries one message in each direction. Package seal handles the enclosing layers (labels, encryption, checksums and compression), using
// [Packer] and [ReadMessage].
//
// The encoder produces the same bytes as memberlist, apart from the fields in extension.go. The decoder accepts everything that memberlist
// sends, and skips unknown fields.
package wirev1

import (
	"encoding/binary"
	"errors"

	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
)

// ErrMalformed means that a message cannot be decoded or has invalid fields. Other messages in the same packet remain usable.
var ErrMalformed = errors.New("malformed")

// Wire is the codec for memberlist's wire protocol. It is stateless and safe for concurrent use.
type Wire struct {
	// Refusals enables encoding and decoding of the extension field Refused, which reports that a member has refused a TCP connection.
	// Fast crash detection needs it.
	Refusals bool
}

// Memberlist implements [swim.Wire].
func (Wire) Memberlist() bool { return true }

// partOverhead is the size in bytes of the length field that each message in a compound needs.
const partOverhead = 2

// PacketSize implements [swim.Wire].
func (w Wire) PacketSize(p *swim.Packet) int {
	size := 2 // the compound header
	if p.Probe.Kind != 0 {
		size += partOverhead + len(w.appendProbeWithExtensions(make([]byte, 0, 256), p))
	}
	return size
}

// ClaimSize implements [swim.Wire].
func (w Wire) ClaimSize(c *member.Claim) int {
	return partOverhead + len(w.appendClaimWithExtensions(make([]byte, 0, 768), c, "")) + len(c.Name) // allows for an unset c.From
}

// AppendPacket appends the encoding of p to b. It appends nothing if p has no messages.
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

// appendMessages appends messages i to j-1 of a packet: a single message directly, and several as a compound. A compound has at most 255
// parts, so more messages are split into nested compounds.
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

// appendMessage appends message i of a packet. The order is: probe message, membership updates, user messages.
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

// ParsePacket decodes a packet into p, reusing its slices. Payload, Extension and Pieces alias b. After an error, p still holds the
// packet's valid messages.
func (w Wire) ParsePacket(b []byte, p *swim.Packet) error {
	*p = swim.Packet{Claims: p.Claims[:0], Pieces: p.Pieces[:0]}
	if !w.parseMessages(b, p, 0) {
		return ErrMalformed
	}
	return nil
}

const (
	maxLevels   = 4       // nesting depth of compounds; memberlist sends only one level
	maxMessages = 1 << 13 // messages per packet: as many as fit without compression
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
		ok = ok && f.addDetails(&c)
	case typeDead:
		c, ok = f.claim(member.Dead)
		if c.From == "" || c.From == c.Name { // memberlist versions from 2016 omit From in a leave
			c.State, c.From = member.Left, ""
		}
	}
	if ok {
		c.Refused = f.refused && isAccusation(&c)
		p.Claims = append(p.Claims, c)
	}
	return ok
}
