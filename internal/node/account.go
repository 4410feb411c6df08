package node

import (
	"encoding/binary"
	"net/netip"

	"github.com/nekton-go/nekton/internal/encoding/fields"
	"github.com/nekton-go/nekton/internal/node/voters"
	"github.com/nekton-go/nekton/swim/member"
)

// An account is a member's description of itself: the payload of an ack over UDP, or an entry over TCP. Most acks carry only the features
// and the zone. The full account is sent over TCP, and in the ack to a ping that names an instance, as each member's first ping does. In an
// ack that a relay forwards, parts holds the relay's features, and the rest describes the probed member.
//
//	parts │ count │ address │ address … │ kind │ field │ kind │ field …
type account struct {
	parts    Part
	addrs    []netip.AddrPort // the member's additional addresses
	release  string
	zone     string
	isFull   bool   // the fields life and voters are set
	life     uint32 // the sender's swim.Mark
	voters   voters.Version
	pingSeq  uint32      // if not 0, the ack also carries a ping with this number
	pingLife member.Life // the process that the ping is for
	target   target
}

// A target is the process whose ack a relay has forwarded. Its name is empty if the relay has not passed its features on.
type target struct {
	name  string
	life  member.Life
	parts Part
	zone  string
}

// isForwarded reports whether an account has come with a relay's ack. Released relays announce only some of their features there.
func (a *account) isForwarded() bool { return !a.isFull && (len(a.addrs) > 0 || a.target.name != "") }

// These are the kinds of fields. Each field is length-prefixed, so readers skip kinds that they do not know. The release is shorter than
// maxField.
const (
	releaseField = 1
	votersField  = 2 // life 4 │ number 4 │ hash 8
	pingField    = 3 // seq 4 │ life
	targetField  = 4 // parts │ life │ name │ zone, if it has one
	zoneField    = 5

	maxField = 64 // bytes
)

func (a *account) append(b []byte) []byte {
	b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(a.parts)), uint64(len(a.addrs)))
	for _, at := range a.addrs {
		b = fields.AppendAddr(b, at)
	}
	if a.release != "" {
		b = fields.Append(append(b, releaseField), a.release)
	}
	if a.zone != "" {
		b = fields.Append(append(b, zoneField), a.zone)
	}
	if a.isFull {
		b = binary.BigEndian.AppendUint32(append(b, votersField, 16), a.life)
		b = binary.BigEndian.AppendUint32(b, a.voters.Number)
		b = binary.BigEndian.AppendUint64(b, a.voters.Hash)
	}
	if a.pingSeq != 0 {
		ping := binary.BigEndian.AppendUint32(nil, a.pingSeq)
		ping = binary.AppendUvarint(binary.AppendUvarint(ping, a.pingLife.Generation), a.pingLife.Boot)
		b = fields.Append(append(b, pingField), ping)
	}
	if t := &a.target; t.name != "" {
		field := binary.AppendUvarint(nil, uint64(t.parts))
		field = binary.AppendUvarint(binary.AppendUvarint(field, t.life.Generation), t.life.Boot)
		field = fields.Append(field, t.name)
		if t.zone != "" {
			field = fields.Append(field, t.zone)
		}
		b = fields.Append(append(b, targetField), field)
	}
	return b
}

// parseAccount reads an account, as far as it is well formed. Link-local addresses get the IPv6 zone of the sender's address.
func parseAccount(b []byte, ipZone string) (a account) {
	r := fields.Reader{B: b}
	a.parts = Part(r.Number())
	for n := r.Count(); n > 0 && !r.Bad; n-- {
		a.addrs = append(a.addrs, fields.WithZone(r.Addr(), ipZone))
	}
	if r.Bad {
		return account{parts: a.parts}
	}
	for len(r.B) > 0 && !r.Bad {
		switch kind, field := r.Byte(), r.Text(); kind {
		case releaseField:
			if len(field) < maxField && member.Printable(field) {
				a.release = field
			}
		case zoneField:
			a.zone = validZone(field)
		case votersField:
			r := fields.Reader{B: []byte(field)}
			a.life, a.voters = r.Uint32(), voters.Version{Number: r.Uint32(), Hash: r.Uint64()}
			a.isFull = !r.Bad
		case pingField:
			r := fields.Reader{B: []byte(field)}
			seq, life := r.Uint32(), member.Life{Generation: r.Number(), Boot: r.Number()}
			if !r.Bad {
				a.pingSeq = seq
				a.pingLife = life
			}
		case targetField:
			r := fields.Reader{B: []byte(field)}
			t := target{parts: Part(r.Number()), life: member.Life{Generation: r.Number(), Boot: r.Number()}, name: r.Text()}
			if !r.Bad && t.name != "" {
				t.zone = validZone(r.Text())
				a.target = t
			}
		}
	}
	return a
}

// validZone returns a zone that a member can be configured with, or else "".
func validZone(zone string) string {
	if len(zone) > member.MaxZone || !member.Printable(zone) {
		return ""
	}
	return zone
}
