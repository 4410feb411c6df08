package node

import (
	"encoding/binary"
	"net/netip"
	"time"

	"github.com/nekton-go/nekton/internal/fields"
	"github.com/nekton-go/nekton/internal/node/entries"
	"github.com/nekton-go/nekton/internal/node/voters"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
)

// A Part is an optional feature of wire protocol v2. A member announces its features in every ack. Anything that an older version
// would reject is sent only to members that have announced the feature.
type Part uint64

// Each feature is a bit, which is never reused.
const (
	idleStreams      Part = 1 << 0 // it keeps idle connections with its neighbors on the ring: see idle.go
	tellsVoters      Part = 1 << 2 // it announces its voter list, and follows changes: see package voters
	KeptRequests     Part = 1 << 3 // it serves many requests on one connection. The owner announces it: see Config.Parts
	broadcastStreams Part = 1 << 4 // it relays and repairs numbered broadcasts: see package broadcast
	farStreams       Part = 1 << 5 // it accepts idle connections from more than the two preceding members
	HidesLeaseHints  Part = 1 << 6 // it hides the metadata of package lease from the application. The owner announces it
)

// tellsDepartures means that a member answers requests for departures: see departures.go. It came with the same version as
// broadcastStreams, and shares that bit.
const tellsDepartures = broadcastStreams

// ours has the features of this version.
const ours = idleStreams | tellsVoters | broadcastStreams | farStreams

// parts returns the features that this node announces.
func (n *Node) parts() Part {
	if !n.keepsIdle() {
		return n.cfg.Parts | ours&^(idleStreams|farStreams)
	}
	return n.cfg.Parts | ours
}

// Knows reports whether a member has announced a feature. It is false until the member has answered a ping.
func (n *Node) Knows(name string, part Part) bool {
	return n.open && part&^n.announcedBy(name).parts == 0
}

// AllKnow reports whether every other live member has announced a feature. It scans the members only after they have changed.
func (n *Node) AllKnow(part Part) bool {
	if !n.commonIsValid && n.open {
		n.common, n.commonIsValid = ^Part(0), true
		for m := range n.core.View().All() {
			if m.State.Live() && m.Name != n.cfg.Name {
				n.common &= n.announcedBy(m.Name).parts
			}
		}
	}
	return n.open && part&^n.common == 0
}

// announcedBy returns what a member's current process has announced.
func (n *Node) announcedBy(name string) knowledge {
	if k, ok := n.known[name]; ok && k.life == n.core.View().Get(name).Stamp.Life {
		return k
	}
	return knowledge{}
}

// Release returns the version of nekton that a member runs, or "" if it has announced none.
func (n *Node) Release(name string) string {
	if name == n.cfg.Name {
		return n.cfg.Release
	}
	return n.announcedBy(name).release
}

// knowledge is what one process of a member has announced.
type knowledge struct {
	life    member.Life
	parts   Part
	release string
}

// An account is what a member says about itself: the payload of an ack over UDP, or an entry over TCP. Most acks have only the
// features. It is full over TCP, and in the ack to a ping that names a life, as each member's first ping does.
//
//	parts │ count │ address │ address … │ kind │ field │ kind │ field …
type account struct {
	parts    Part
	addrs    []netip.AddrPort // the member's additional addresses
	release  string
	isFull   bool   // life and voters are set
	life     uint32 // see swim.Mark
	voters   voters.Version
	pingSeq  uint32      // if not 0, the ack also carries a ping with this number
	pingLife member.Life // the process that the ping is for
}

// Kinds of fields. Each field has its length before it, so readers skip kinds that they do not know. The text of a member is
// shorter than maxField.
const (
	releaseField = 1
	votersField  = 2 // life 4 │ number 4 │ hash 8
	pingField    = 3 // seq 4 │ life

	maxField = 64 // bytes
)

// ownAccount returns this node's full account.
func (n *Node) ownAccount() account {
	view := n.core.View()
	return account{parts: n.parts(), addrs: view.OtherAddrs(), release: n.cfg.Release, isFull: true,
		life: swim.Mark(n.cfg.Name, view.Self().Stamp.Life), voters: n.voting.Version()}
}

// appendAccount appends this node's account to the state of a frame.
func (n *Node) appendAccount(state []byte) []byte {
	own := n.ownAccount()
	return entries.Append(state, entries.Account, own.append(nil))
}

// appendBrief appends what each ack has.
func (a *account) appendBrief(b []byte) []byte { return binary.AppendUvarint(b, uint64(a.parts)) }

func (a *account) append(b []byte) []byte {
	b = binary.AppendUvarint(a.appendBrief(b), uint64(len(a.addrs)))
	for _, at := range a.addrs {
		b = fields.AppendAddr(b, at)
	}
	if a.release != "" {
		b = fields.Append(append(b, releaseField), a.release)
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
	return b
}

// parseAccount reads an account, as far as it is well formed. Link-local addresses get the zone in which they came.
func parseAccount(b []byte, zone string) (a account) {
	r := fields.Reader{B: b}
	a.parts = Part(r.Number())
	for n := r.Count(); n > 0 && !r.Bad; n-- {
		a.addrs = append(a.addrs, fields.WithZone(r.Addr(), zone))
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
		case votersField:
			r := fields.Reader{B: []byte(field)}
			a.life, a.voters = r.Uint32(), voters.Version{Number: r.Uint32(), Hash: r.Uint64()}
			a.isFull = !r.Bad
		case pingField:
			r := fields.Reader{B: []byte(field)}
			seq, life := r.Uint32(), member.Life{Generation: r.Number(), Boot: r.Number()}
			if !r.Bad {
				a.pingSeq, a.pingLife = seq, life
			}
		}
	}
	return a
}

// learn notes what a member has said about itself.
func (n *Node) learn(now time.Duration, name string, a *account) {
	m := n.core.View().Get(name)
	if m.State == member.Unknown || a.isFull && a.life != swim.Mark(name, m.Stamp.Life) { // another process has the name by now
		return
	}
	k := n.announcedBy(name)
	n.commonIsValid = n.commonIsValid && k.parts == a.parts
	k.life, k.parts = m.Stamp.Life, a.parts
	if a.release != "" && a.release != k.release {
		k.release = a.release
		n.emit(now, Event{Kind: Published, Name: name})
	}
	n.known[name] = k
	var announced *voters.Version
	if a.isFull {
		announced = &a.voters
	}
	n.voting.Learn(now, &m, a.parts&tellsVoters != 0, announced)
}
