// Package dialect supplies what memberlist's wire protocol omits: its packets do not always name their sender, its membership lists do not
// say whose they are, and its members have no instance IDs. On that protocol, package swim fills the gaps with this package, and then runs
// the same code as on nekton's.
//
// Package wirev1 has the encoding. The differences in memberlist's behavior are fields of [github.com/nekton-go/nekton/swim.Config].
package dialect

import (
	"math/rand/v2"
	"net/netip"
	"time"

	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/repair"
)

// RecentDeparture is how long every push-pull carries a tombstone, in case gossip has missed the peer. This wire protocol has no
// fingerprints to skip equal entries, so an older tombstone is sent only to a peer that needs it. It stays in the list, where it still
// keeps old updates from adding the member again.
//
// A join carries an older tombstone only if the peer's list names that member. The peer's application sees the list of a join and may
// veto it, and memberlist would have dropped such an entry long ago.
const RecentDeparture = time.Minute

// A Dialect is one node's state for memberlist's wire protocol.
type Dialect struct {
	rng    *rand.Rand
	ours   bool // this node's application uses the payload of acks
	theirs bool // the application of another member does
}

// New returns the state of a node. payloads says that its application uses the payload of acks.
func New(rng *rand.Rand, payloads bool) *Dialect { return &Dialect{rng: rng, ours: payloads} }

// Stamp returns the first version of a starting node's state. Without instance IDs, its incarnation is the hour of the start, so that it
// supersedes the updates about a process that started much earlier. A finer unit would be slow, because the memberlist of 2016 counts up to
// an incarnation one by one.
func Stamp(life member.Life) member.Stamp { return member.Stamp{Incarnation: uint32(life.Hours())} }

// IsFirstIncarnation reports whether a stamp may be that of a memberlist node before its first join. Such a node counts from one, and has
// at most updated its metadata a few times.
func IsFirstIncarnation(s member.Stamp) bool { return s.Incarnation >= 1 && s.Incarnation <= 4 }

// Sent returns the fingerprint to send, given that of this node's membership list. nekton nodes carry it in the payload of acks. If an
// application uses that payload, Sent returns 0, which is not sent.
func (d *Dialect) Sent(print uint64) uint64 {
	if d.ours || d.theirs {
		return 0
	}
	return print
}

// Read returns the fingerprint that was parsed from a payload, or 0 if this node's application uses payloads.
func (d *Dialect) Read(print uint64) uint64 {
	if d.ours {
		return 0
	}
	return print
}

// Answered notes the payload of an ack. One that is not a fingerprint belongs to the sender's application.
func (d *Dialect) Answered(print uint64, payload []byte) {
	if len(payload) > 0 && print == 0 {
		d.theirs = true
	}
}

// Owner returns the row of the member that has sent a membership list: an alive one at the dialed address, preferably with the dialed name,
// which may be empty. The result is zero if there is none.
func Owner(table []repair.Row, at netip.AddrPort, name string) (owner repair.Row) {
	for _, row := range table {
		if row.Addr == at && row.State == member.Alive && (owner.Name == "" || row.Name == name) {
			owner = row
		}
	}
	return owner
}

// Fingerprint computes [member.View.Fingerprint] for a received membership list, whose members have no instance IDs and no metadata hashes.
func Fingerprint(table []repair.Row) (print uint64) {
	for i := range table {
		if r := &table[i]; r.State.Live() {
			print += member.Hash(r.Name, 0, 0, uint64(r.Stamp.Incarnation), 0)
		}
	}
	return max(print, 1)
}

// Name returns the name of a live member at an address, for transports that route by name. If several share it, the choice is random.
func (d *Dialect) Name(view member.View, at netip.AddrPort) (name string) {
	for _, m := range view.Pick(d.rng, 1, func(m member.Member) bool { return m.Addr == at }) {
		name = m.Name
	}
	return name
}
