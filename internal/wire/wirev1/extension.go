package wirev1

import (
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
)

// memberlist skips the fields of a map that it does not know, and so do all releases of nekton. Queries and fast crash detection use two
// such fields, which follow memberlist's own and are omitted when they are empty.
const (
	extensionKey = "Nekton"  // ping, ack: Packet.Extension over UDP, Frame.State over TCP
	refusedKey   = "Refused" // nack, suspect, dead: the member has refused a TCP connection
)

// appendProbeWithExtensions is appendProbe with nekton's fields.
func (w Wire) appendProbeWithExtensions(b []byte, p *swim.Packet) []byte {
	count := len(b) + 1 // the map's first byte, after the message type, holds the number of fields
	b = appendProbe(b, p)
	if len(p.Extension) > 0 {
		b[count]++
		b = appendBytes(b, extensionKey, p.Extension)
	}
	if w.Refusals && p.Probe.Refused && p.Probe.Kind == probe.Nack {
		b[count]++
		b = appendBool(b, refusedKey, true)
	}
	return b
}

// appendClaimWithExtensions is appendClaim with nekton's fields.
func (w Wire) appendClaimWithExtensions(b []byte, c *member.Claim, sender string) []byte {
	count := len(b) + 1
	b = appendClaim(b, c, sender)
	if w.Refusals && c.Refused && isAccusation(c) {
		b[count]++
		b = appendBool(b, refusedKey, true)
	}
	return b
}

func isAccusation(c *member.Claim) bool { return c.State == member.Suspect || c.State == member.Dead }
