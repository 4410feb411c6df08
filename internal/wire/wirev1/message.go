package wirev1

import (
	"encoding/binary"
	"math"
	"net/netip"

	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
)

// The message types. The first byte of a message is its type.
const (
	typePing       = 0
	typePingReq    = 1
	typeAck        = 2
	typeSuspect    = 3
	typeAlive      = 4
	typeDead       = 5
	typePushPull   = 6 // TCP only
	typeCompound   = 7 // UDP only
	typeUser       = 8
	typeCompressed = 9
	typeNack       = 11
	typeError      = 13 // TCP only
)

const (
	maxMeta  = 512  // bytes of application metadata per member
	maxName  = 1400 // a longer name would not fit in a memberlist packet
	maxState = 20 << 20
)

// A record is the union of the fields of all message types. A field name has the same meaning and type in every message.
type record struct {
	addr, source             []byte // IP addresses
	port, sourcePort         uint16
	name, from, sourceName   []byte
	meta, payload, versions  []byte
	seq, incarnation         uint32
	flag                     bool // Nack in a ping-req, Join in a push-pull
	bare, refused            bool
	extension                []byte
	nodes, state, size, algo int
	text                     []byte
}

// record decodes a msgpack map. It skips unknown fields, which later versions may add.
func (r *reader) record() (f record) {
	for n := r.fields(); n > 0 && !r.bad; n-- {
		switch string(r.bytes()) {
		case "Addr", "Target":
			f.addr = r.bytes()
		case "Port":
			f.port = uint16(r.uint(math.MaxUint16))
		case "Name", "Node":
			f.name = r.bytes()
		case "From":
			f.from = r.bytes()
		case "SourceAddr":
			f.source = r.bytes()
		case "SourcePort":
			f.sourcePort = uint16(r.uint(math.MaxUint16))
		case "SourceNode":
			f.sourceName = r.bytes()
		case "Meta":
			f.meta = r.bytes()
		case "Payload":
			f.payload = r.bytes()
		case "Vsn":
			f.versions = r.bytes()
		case "SeqNo":
			f.seq = uint32(r.uint(math.MaxUint32))
		case "Incarnation":
			f.incarnation = uint32(r.uint(math.MaxUint32))
		case "Nack", "Join":
			f.flag = r.bool()
		case "Bare":
			f.bare = r.bool()
		case refusedKey:
			f.refused = r.bool()
		case extensionKey:
			if f.extension = r.bytes(); len(f.extension) == 0 {
				f.extension = nil
			}
		case "Nodes":
			f.nodes = int(r.uint(swim.MaxRowsRead))
		case "State":
			f.state = int(r.uint(math.MaxInt32))
		case "UserStateLen", "UserMsgLen":
			f.size = int(r.uint(maxState))
		case "Algo":
			f.algo = int(r.uint(math.MaxUint8))
		case "Buf", "Error":
			f.text = r.bytes()
		default:
			r.skip(0)
		}
	}
	return f
}

// address combines an IP address and a port. It converts an IPv4-mapped IPv6 address to IPv4.
func address(ip []byte, port uint16) netip.AddrPort {
	addr, _ := netip.AddrFromSlice(ip)
	return netip.AddrPortFrom(addr.Unmap(), port)
}

func isReachable(addr netip.AddrPort) bool {
	return addr.IsValid() && !addr.Addr().IsUnspecified() && addr.Port() != 0
}

// appendIP writes an IP address in 4 or 16 bytes.
func appendIP(b []byte, key string, ip netip.Addr, long bool) []byte {
	if long {
		ip = netip.AddrFrom16(ip.As16())
	}
	return appendBytes(b, key, ip.AsSlice())
}

// appendProbe writes a message of the failure detector:
//
//	00 ping      Node, SeqNo, SourceAddr, SourceNode, SourcePort
//	01 ping-req  Nack, Node, Port, SeqNo, SourceAddr, SourceNode, SourcePort, Target
//	02 ack       Payload, SeqNo
//	0b nack      SeqNo
//
// The Source fields are omitted if the sender's name or address is unknown.
func appendProbe(b []byte, p *swim.Packet) []byte {
	m, source := &p.Probe, byte(0)
	if p.From != "" {
		source++
	}
	if isReachable(p.ReplyTo) {
		source += 2
	}
	switch m.Kind {
	case probe.Ping:
		b = append(b, typePing, 0x82+source)
	case probe.PingReq:
		b = appendBool(append(b, typePingReq, 0x85+source), "Nack", !m.NoNack)
	case probe.Ack:
		payload := m.Payload
		if payload == nil && p.Print != 0 {
			payload = binary.BigEndian.AppendUint64(nil, p.Print)
		}
		b = appendOptional(append(b, typeAck, 0x82), "Payload", payload)
		return appendUint(b, "SeqNo", m.Seq)
	case probe.Nack:
		return appendUint(append(b, typeNack, 0x81), "SeqNo", m.Seq)
	}
	b = appendBytes(b, "Node", m.Name)
	if m.Kind == probe.PingReq {
		b = appendUint(b, "Port", uint32(m.Addr.Port()))
	}
	b = appendUint(b, "SeqNo", m.Seq)
	if source >= 2 {
		b = appendIP(b, "SourceAddr", p.ReplyTo.Addr(), false)
	}
	if source&1 != 0 {
		b = appendBytes(b, "SourceNode", p.From)
	}
	if source >= 2 {
		b = appendUint(b, "SourcePort", uint32(p.ReplyTo.Port()))
	}
	if m.Kind == probe.PingReq {
		b = appendIP(b, "Target", m.Addr.Addr(), false)
	}
	return b
}

// probe stores a ping, ping-req, ack or nack in p. It returns false if the message is invalid or p already has one.
func (f *record) probe(p *swim.Packet, kind probe.Kind) bool {
	if p.Probe.Kind != 0 || len(f.name) > maxName || len(f.sourceName) > maxName {
		return false
	}
	p.Probe = probe.Message{Kind: kind, Seq: f.seq, Refused: f.refused && kind == probe.Nack}
	p.Extension = f.extension
	switch kind {
	case probe.Ping, probe.PingReq:
		p.Probe.Name, p.From = string(f.name), string(f.sourceName)
		if addr := address(f.source, f.sourcePort); isReachable(addr) {
			p.ReplyTo = addr
		}
	case probe.Ack:
		p.Probe.Payload, p.Print = f.payload, f.fingerprint()
	}
	if kind == probe.PingReq {
		p.Probe.Addr, p.Probe.NoNack = address(f.addr, f.port), !f.flag
		return p.Probe.Addr.IsValid()
	}
	return true
}

// fingerprint returns the member list fingerprint in the payload of an ack, or 0 if there is none.
func (f *record) fingerprint() uint64 {
	if len(f.payload) != 8 {
		return 0
	}
	return binary.BigEndian.Uint64(f.payload)
}

// appendClaim appends a membership update:
//
//	03 suspect  From, Incarnation, Node
//	04 alive    Addr, Incarnation, Meta, Node, Port, Vsn
//	05 dead     From, Incarnation, Node       a graceful leave if From equals Node
//
// A suspicion learned by push-pull does not say which node raised it, so the sender is named instead.
func appendClaim(b []byte, c *member.Claim, sender string) []byte {
	if c.State == member.Alive {
		b = appendIP(append(b, typeAlive, 0x86), "Addr", c.Addr.Addr(), c.Long)
		b = appendUint(b, "Incarnation", c.Stamp.Incarnation)
		b = appendOptional(b, "Meta", c.Meta)
		b = appendBytes(b, "Node", c.Name)
		b = appendUint(b, "Port", uint32(c.Addr.Port()))
		return appendBytes(b, "Vsn", c.Versions[:])
	}
	code, from := byte(typeDead), c.From
	if c.State == member.Suspect {
		code = typeSuspect
	}
	if from == "" {
		from = sender
	}
	if c.State == member.Left {
		from = c.Name
	}
	b = appendBytes(append(b, code, 0x83), "From", from)
	b = appendUint(b, "Incarnation", c.Stamp.Incarnation)
	return appendBytes(b, "Node", c.Name)
}

// claim returns the fields that all membership updates have; addDetails adds the rest. ok is false if a name or the state is invalid.
func (f *record) claim(state member.State) (c member.Claim, ok bool) {
	if len(f.name) == 0 || len(f.name) > maxName || len(f.from) > maxName || state > member.Left {
		return c, false
	}
	return member.Claim{Name: string(f.name), State: state, Stamp: member.Stamp{Incarnation: f.incarnation}, From: string(f.from)}, true
}

// addDetails copies the member's address, protocol versions and metadata to c, and reports whether they are valid. Inconsistent versions
// are rejected, because memberlist would reject every push-pull in which we passed them on.
func (f *record) addDetails(c *member.Claim) bool {
	v := f.versions
	if len(v) < 6 || v[0] == 0 || v[0] > v[2] || v[2] > v[1] || len(f.meta) > maxMeta {
		return false
	}
	c.Addr, c.Versions = address(f.addr, f.port), [6]byte(v)
	c.Long = c.Addr.Addr().Is4() && len(f.addr) == 16
	if f.meta != nil {
		c.Meta = append([]byte{}, f.meta...)
	}
	return c.Addr.IsValid()
}
