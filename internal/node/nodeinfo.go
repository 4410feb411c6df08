package node

import (
	"encoding/binary"
	"net/netip"

	"github.com/nekton-go/nekton/internal/encoding/fields"
	"github.com/nekton-go/nekton/internal/node/voters"
	"github.com/nekton-go/nekton/swim/member"
)

// A nodeInfo is a member's description of itself: the payload of an ack over UDP, or an entry over TCP. Most acks carry only the features
// and the zone. The full nodeInfo is sent over TCP, and in the ack to a ping that names an instance, as each member's first ping does. In
// an ack that a relay forwards, features holds those of the relay, and the rest describes the probed member.
//
//	features │ count │ address │ address … │ kind │ field │ kind │ field …
type nodeInfo struct {
	features Feature
	addrs    []netip.AddrPort // the member's additional addresses
	release  string
	zone     string
	isFull   bool   // the fields life and voters are set
	life     uint32 // the sender's swim.InstanceHash
	voters   voters.Version
	pingSeq  uint32      // if not 0, the ack also carries a ping with this number
	pingLife member.Life // the process that the ping is for
	target   target
}

// A target is the process whose ack a relay has forwarded. Its name is empty if the relay has not passed its features on.
type target struct {
	name     string
	life     member.Life
	features Feature
	zone     string
}

// isForwarded reports whether a nodeInfo has come with a relay's ack.
func (info *nodeInfo) isForwarded() bool {
	return !info.isFull && (len(info.addrs) > 0 || info.target.name != "")
}

// These are the kinds of fields. Each field is length-prefixed, so readers skip kinds that they do not know. The release is shorter than
// maxField.
const (
	releaseField = 1
	votersField  = 2 // life 4 │ number 4 │ hash 8
	pingField    = 3 // seq 4 │ life
	targetField  = 4 // features │ life │ name │ zone, if it has one
	zoneField    = 5

	maxField = 64 // bytes
)

func (info *nodeInfo) append(b []byte) []byte {
	b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(info.features)), uint64(len(info.addrs)))
	for _, at := range info.addrs {
		b = fields.AppendAddr(b, at)
	}
	if info.release != "" {
		b = fields.Append(append(b, releaseField), info.release)
	}
	if info.zone != "" {
		b = fields.Append(append(b, zoneField), info.zone)
	}
	if info.isFull {
		b = binary.BigEndian.AppendUint32(append(b, votersField, 16), info.life)
		b = binary.BigEndian.AppendUint32(b, info.voters.Number)
		b = binary.BigEndian.AppendUint64(b, info.voters.Hash)
	}
	if info.pingSeq != 0 {
		ping := binary.BigEndian.AppendUint32(nil, info.pingSeq)
		ping = binary.AppendUvarint(binary.AppendUvarint(ping, info.pingLife.Generation), info.pingLife.Boot)
		b = fields.Append(append(b, pingField), ping)
	}
	if t := &info.target; t.name != "" {
		field := binary.AppendUvarint(nil, uint64(t.features))
		field = binary.AppendUvarint(binary.AppendUvarint(field, t.life.Generation), t.life.Boot)
		field = fields.Append(field, t.name)
		if t.zone != "" {
			field = fields.Append(field, t.zone)
		}
		b = fields.Append(append(b, targetField), field)
	}
	return b
}

// parseNodeInfo reads a nodeInfo, as far as it is well formed. Link-local addresses get the IPv6 zone of the sender's address.
func parseNodeInfo(b []byte, ipZone string) (info nodeInfo) {
	r := fields.Reader{B: b}
	info.features = Feature(r.Number())
	for n := r.Count(); n > 0 && !r.Bad; n-- {
		info.addrs = append(info.addrs, fields.WithZone(r.Addr(), ipZone))
	}
	if r.Bad {
		return nodeInfo{features: info.features}
	}
	for len(r.B) > 0 && !r.Bad {
		switch kind, field := r.Byte(), r.Text(); kind {
		case releaseField:
			if len(field) < maxField && member.Printable(field) {
				info.release = field
			}
		case zoneField:
			info.zone = validZone(field)
		case votersField:
			r := fields.Reader{B: []byte(field)}
			info.life, info.voters = r.Uint32(), voters.Version{Number: r.Uint32(), Hash: r.Uint64()}
			info.isFull = !r.Bad
		case pingField:
			r := fields.Reader{B: []byte(field)}
			seq, life := r.Uint32(), member.Life{Generation: r.Number(), Boot: r.Number()}
			if !r.Bad {
				info.pingSeq = seq
				info.pingLife = life
			}
		case targetField:
			r := fields.Reader{B: []byte(field)}
			t := target{features: Feature(r.Number()), life: member.Life{Generation: r.Number(), Boot: r.Number()}, name: r.Text()}
			if !r.Bad && t.name != "" {
				t.zone = validZone(r.Text())
				info.target = t
			}
		}
	}
	return info
}

// validZone returns a zone that a member can be configured with, or else "".
func validZone(zone string) string {
	if len(zone) > member.MaxZone || !member.Printable(zone) {
		return ""
	}
	return zone
}
