package node

import (
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/node/entries"
	"github.com/nekton-go/nekton/internal/node/voters"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
)

// A Part is an optional feature of wire protocol v2. A member announces its features in every ack, and a relay passes them on with
// the ack that it forwards. Anything that an older version would reject is sent only to members that have announced the feature.
type Part uint64

// Each feature is a bit, which is never reused.
const (
	idleStreams        Part = 1 << 0 // it keeps idle connections with its neighbors on the ring: see idle.go
	repairsOverTCP     Part = 1 << 1 // it serves requests for broadcasts over TCP, and answers polls about the sequences of others
	tellsVoters        Part = 1 << 2 // it announces its voter list, and follows changes: see package voters
	KeptRequests       Part = 1 << 3 // it serves many requests on one connection. The owner announces it: see Config.Parts
	broadcastSequences Part = 1 << 4 // it relays and repairs numbered broadcasts: see package broadcast
	farStreams         Part = 1 << 5 // it accepts idle connections from more than the two preceding members
	HidesLeaseHints    Part = 1 << 6 // it hides the metadata of package lease from the application. The owner announces it
)

// tellsDepartures means that a member answers requests for departures: see departures.go. It came with the same version as
// broadcastSequences, and shares that bit.
const tellsDepartures = broadcastSequences

// ours has the features of this version.
const ours = idleStreams | repairsOverTCP | tellsVoters | broadcastSequences | farStreams

// parts returns the features that this node announces.
func (n *Node) parts() Part {
	if !n.keepsIdle() {
		return n.cfg.Parts | ours&^(idleStreams|farStreams)
	}
	return n.cfg.Parts | ours
}

// Knows reports whether a member has announced a feature. It is false until the member has answered a ping, directly or not.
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

// learnFromRelay notes the features of a process that has answered a relay. If the ack is solicited, the process may still be a
// candidate for admission. Otherwise another relay was faster, which may have been of a release that passes on no features.
func (n *Node) learnFromRelay(now time.Duration, t target, solicited bool) {
	order := t.life.Compare(n.core.View().Get(t.name).Stamp.Life)
	if t.name != "" && n.known[t.name].life != t.life && (order == 0 || order > 0 && solicited) {
		n.known[t.name], n.commonIsValid, n.recountAt = knowledge{life: t.life, parts: t.parts}, false, now
	}
}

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

// addAccount adds this node's account to an ack. A forwarded ack gets the addresses and features of the probed member instead.
func (n *Node) addAccount(ack *probe.Message) {
	switch {
	case ack.Name == "":
		forwarded := account{parts: n.parts(), addrs: ack.OtherAddrs}
		if k := n.announcedBy(ack.Target); k.parts != 0 {
			forwarded.target = target{ack.Target, k.life, k.parts}
		}
		ack.Payload = forwarded.append(nil)
	case slices.Contains(n.firstPings, ack.Seq):
		own := n.ownAccount()
		own.pingSeq, own.pingLife = ack.Ask, ack.Life
		ack.Payload = own.append(nil)
	default:
		ack.Payload = n.briefAccount
	}
}

// noteCapabilities records what a member announces in a state.
func (n *Node) noteCapabilities(name string, state []byte) {
	if !n.keepsIdle() {
		return
	}
	if b, ok := entries.Find(state, entries.Account); ok && n.core.View().Get(name).State.Live() {
		n.known[name] = knowledge{parts: parseAccount(b, "").parts}
	} else {
		delete(n.known, name)
	}
}
