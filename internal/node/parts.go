package node

import (
	"encoding/binary"
	"net/netip"
	"time"

	"github.com/nekton-go/nekton/internal/fields"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
)

// A Part is something that nekton's own wire did not have in its first release. A member says which parts it
// knows with each ack, and on streams. Whatever nodes of the first release would refuse is sent only to members
// that know it.
type Part uint64

// Each part is a bit. A number is never used again.
const (
	idleStreams Part = 1 << iota // keeps idle streams with its neighbours on the ring: see idle.go
	_                            // no member has ever said it
	tellsVoters                  // it tells its list of voters, and follows when they change: see voters.go

	KeptRequests Part = 1 << 3 // it serves many requests on one connection. The owner announces it: see Config.Parts
	farStreams   Part = 1 << 5 // it accepts idle connections from more than the two preceding members: see idle.go
)

// ours has all parts that this release knows.
const ours = idleStreams | tellsVoters | farStreams

// parts are those that this node knows, with its settings.
func (n *Node) parts() Part {
	if !n.keepsIdle() {
		return n.cfg.Parts | ours&^(idleStreams|farStreams)
	}
	return n.cfg.Parts | ours
}

// Knows reports whether a member knows a part. It is false until the member has answered us.
func (n *Node) Knows(name string, part Part) bool {
	k := n.known[name]
	return part&^k.parts == 0 && n.open && k.life == n.core.View().Get(name).Stamp.Life
}

// Release is the release of nekton that a member runs; empty if it does not tell, or has not told yet.
func (n *Node) Release(name string) string {
	if name == n.cfg.Name {
		return n.cfg.Release
	}
	if k := n.known[name]; k.life == n.core.View().Get(name).Stamp.Life {
		return k.release
	}
	return ""
}

// What a member has said of itself holds until it restarts.
type knowledge struct {
	life    member.Life
	parts   Part
	release string
	told    bool          // it has told its voters, or was asked for them
	toldAt  time.Duration // when it last told them
	voters  ballot        // 0: it has none, or does not tell
	gone    bool          // it was dead since it told them
	differs time.Duration // since when that is another one than ours
}

// An account is what a member says of itself with an answer. In packets it is the payload of an ack, and on streams an entry of
// the State. Most acks have only the parts. Those to a ping that names a life, as the first ping of each member does, have all, and so
// do streams.
//
//	parts │ count │ address │ address … │ kind │ field │ kind │ field …
type account struct {
	parts   Part
	addrs   []netip.AddrPort // where else it may be
	release string
	told    bool // it has what follows, too
	life    uint32
	voters  ballot
	asks    uint32      // the number of a ping that goes with the ack
	whom    member.Life // the process that it is for
}

// Kinds of fields. Each field has its length before it, so readers skip kinds that they do not know. The text of a member is
// shorter than maxField.
const (
	releaseField = 1
	votersField  = 2 // life 4 │ number 4 │ mark 8
	pingField    = 3 // seq 4 │ life: the sender asks, too

	maxField = 64 // bytes
)

// ownAccount is what we say of ourselves.
func (n *Node) ownAccount() account {
	view := n.core.View()
	return account{parts: n.parts(), addrs: view.OtherAddrs(), release: n.cfg.Release, told: true,
		life: swim.Mark(n.cfg.Name, view.Self().Stamp.Life), voters: n.voting.ballot}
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
	if a.told {
		b = binary.BigEndian.AppendUint32(append(b, votersField, 16), a.life)
		b = binary.BigEndian.AppendUint32(b, a.voters.number)
		b = binary.BigEndian.AppendUint64(b, a.voters.mark)
	}
	if a.asks != 0 {
		ping := binary.BigEndian.AppendUint32(nil, a.asks)
		ping = binary.AppendUvarint(binary.AppendUvarint(ping, a.whom.Generation), a.whom.Boot)
		b = fields.Append(append(b, pingField), ping)
	}
	return b
}

// parseAccount reads it, as far as it makes sense. Link-local addresses get the zone in which they came.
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
			a.life, a.voters = r.Uint32(), ballot{r.Uint32(), r.Uint64()}
			a.told = !r.Bad
		case pingField:
			r := fields.Reader{B: []byte(field)}
			seq, life := r.Uint32(), member.Life{Generation: r.Number(), Boot: r.Number()}
			if !r.Bad {
				a.asks, a.whom = seq, life
			}
		}
	}
	return a
}

// learn notes what a member has said of itself.
func (n *Node) learn(now time.Duration, name string, a *account) {
	m := n.core.View().Get(name)
	if m.State == member.Unknown || a.told && a.life != swim.Mark(name, m.Stamp.Life) { // another process has the name by now
		return
	}
	k, before := n.known[name]
	first := k.life != m.Stamp.Life
	if first {
		k = knowledge{life: m.Stamp.Life, differs: member.Never}
		n.voting.recount = now
	}
	news := a.release != "" && a.release != k.release
	if k.parts = a.parts; news {
		k.release = a.release
	}
	if a.told {
		k.toldAt = now
	}
	if a.told && (!k.told || a.voters.number > k.voters.number) { // streams may overtake each other
		k.told, n.voting.recount = true, now
		k.compare(now, n.voting.mark, n.voting.mark, a.voters.mark)
		k.voters, k.gone = a.voters, false
		n.voting.noteMark(k.voters.mark)
	} else if !k.told && a.parts&tellsVoters != 0 { // somebody else has vouched for it, and has not said this
		k.told = true
		n.beginRound(&round{waits: []string{name}})
	}
	if n.known[name] = k; first {
		differs := a.told && a.voters.mark != n.voting.mark // it may have met us long before
		n.tellReturned(now, name, before || differs)
	}
	if news {
		n.emit(now, Event{Kind: Published, Name: name})
	}
}
