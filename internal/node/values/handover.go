package values

import (
	"bytes"
	"math"
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/node/entries"
	"github.com/nekton-go/nekton/store"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/types"
)

// A handover gives the final metadata of this node, which has left, to one member that stays. Mostly gossip has done that already:
// members send a leave back to its sender, with a notice of what they have. Otherwise it takes pings over TCP:
//
//	leaver ── offer: the latest changes, if small ──▶ three members
//	       ◀─ a digest ──────────────────────────────
//	       ── the rest ─────────────────────────────▶ the first of them, so that a slow link carries it once
//	       ◀─ a digest ──────────────────────────────
//
// That member may leave a moment later, before the others have fetched from it. It then hands over that metadata too.
type handover struct {
	isDone     bool          // a member that stays has this node's own metadata
	hasGivenUp bool          // see GiveUpHandover
	inherited  []string      // the members whose final metadata was offered to this node
	deadline   time.Duration // when this node gives up; zero until the first offer
	offerAt    time.Duration
	isSending  bool        // a ping with the rest is in flight
	seq        uint32      // the sequence number of that ping
	dials      []swim.Dial // the pings that HandOver has yet to return
	exited     []string    // the members that have refused a connection
}

// offersAtOnce is how many members get an offer at a time. Some may be unreachable, or leave too.
const offersAtOnce = 3

// IsHandedOver reports whether a member that stays has all final metadata that depends on this node, or there is none to take it.
func (r *Replicator) IsHandedOver(view member.View) bool {
	h := &r.handover
	return h.hasGivenUp || !r.owesOwn() && len(h.inherited) == 0 || !h.hasTaker(view)
}

// IsUnconfirmed reports whether a member could take this node's own final metadata, and none is known to have it.
func (r *Replicator) IsUnconfirmed(view member.View) bool {
	return r.owesOwn() && r.handover.hasTaker(view)
}

func (h *handover) hasTaker(view member.View) bool {
	for m := range view.All() {
		if h.mayTake(m) {
			return true
		}
	}
	return false
}

func (r *Replicator) owesOwn() bool { return !r.handover.isDone && len(r.finalNotice(r.self)) > 0 }

// expireInherited keeps only the members for whose metadata others may still be waiting.
func (h *handover) expireInherited(now time.Duration, view member.View) {
	h.inherited = slices.DeleteFunc(h.inherited, func(name string) bool {
		m := view.Get(name)
		return m.State != member.Left || now-m.Since >= departureTimeout
	})
}

func (h *handover) mayTake(m member.Member) bool {
	return m.State.Live() && !slices.Contains(h.exited, m.Name)
}

// Refused notes that a member has refused a connection. It may have left too, with a message that this node has missed.
func (r *Replicator) Refused(view member.View, name string) {
	if view.Self().State == member.Left {
		r.handover.exited = append(r.handover.exited, name)
	}
}

// GiveUpHandover ends the wait for a member that has this node's metadata.
func (r *Replicator) GiveUpHandover() { r.handover.hasGivenUp = true }

// HandOver returns the pings that are due once a member has acked this node's leave, and when to call it again.
func (r *Replicator) HandOver(now time.Duration, view member.View) (dials []swim.Dial, next time.Duration) {
	h := &r.handover
	if h.deadline == 0 {
		h.deadline = now + handoverTimeout
		h.expireInherited(now, view)
	}
	if now >= h.deadline {
		r.GiveUpHandover()
	}
	if r.IsHandedOver(view) {
		return nil, member.Never
	}
	dials = h.dials
	h.dials = nil
	if h.isSending {
		return dials, h.deadline
	}
	if now >= h.offerAt {
		h.offerAt = now + r.cfg.ProbeTimeout/5
		for _, m := range view.Pick(r.rng, offersAtOnce, h.mayTake) {
			dials = append(dials, entries.Ping(view, &m, r.rng.Uint32(), r.offer()))
		}
	}
	return dials, min(h.offerAt, h.deadline)
}

// offer returns the entries of a handover's first ping.
func (r *Replicator) offer() (state []byte) {
	if r.owesOwn() {
		own := r.store.AppendNews(nil, types.NodeId(r.self), math.MaxInt, maxOwnDelta)
		if len(own) == 0 {
			own = r.finalNotice(r.self)
		}
		state = entries.Append(state, entries.Delta, own)
	}
	for _, name := range r.handover.inherited {
		state = entries.Append(state, entries.Delta, r.finalNotice(name))
	}
	return state
}

// answerOffer tells the leaver how much of the offered metadata this node has, and takes over the responsibility for what is complete.
func (r *Replicator) answerOffer(view member.View, ping, ack *swim.Frame) {
	h := &r.handover
	answered := map[string]bool{}
	for e := range entries.All(ping.State) {
		id, life, ok := store.About(e.Body)
		m := view.Get(string(id))
		if e.Kind != entries.Delta || !ok || life != m.Stamp.Life || answered[m.Name] {
			continue
		}
		answered[m.Name] = true
		if m.Name == ping.From.Name || r.isReplicated(&m) {
			r.request(ack, m.Name)
		}
		if view.Self().State.Live() && !r.store.Lacks(types.NodeId(m.Name)) && !slices.Contains(h.inherited, m.Name) {
			h.inherited = append(h.inherited, m.Name)
		}
	}
}

// checkEcho ends the handover of this node's own metadata if a live member has sent the same notice that this node would send, which shows
// that the member has the final version.
func (r *Replicator) checkEcho(view member.View, from string, piece []byte) {
	if view.Self().State == member.Left && isAlive(view.Get(from)) && bytes.Equal(piece, r.finalNotice(r.self)) {
		r.handover.isDone = true
	}
}

// continueHandover handles the ack of a ping that has carried final metadata. Metadata that the peer does not ask for counts as handed
// over.
func (r *Replicator) continueHandover(view member.View, ack *swim.Frame) {
	h := &r.handover
	peer := view.Get(ack.From.Name)
	if !peer.State.Live() {
		return
	}
	lacking := map[string][]byte{} // the peer's digests
	for e := range entries.All(ack.State) {
		if e.Kind != entries.Want {
			continue
		}
		if order, err := r.store.Compare(types.NodeId(e.Body), e.Digest); err != nil || order > 0 {
			lacking[string(e.Body)] = e.Digest
		}
	}
	isTaken := func(name string) bool { _, lacks := lacking[name]; return !lacks }
	h.isDone = h.isDone || isTaken(r.self)
	h.inherited = slices.DeleteFunc(h.inherited, isTaken)

	owners := h.inherited
	if !h.isDone {
		owners = append([]string{r.self}, owners...)
	}
	if h.isSending || len(owners) == 0 {
		return
	}
	var state []byte
	for _, name := range owners {
		rest := r.store.AppendDelta(nil, types.NodeId(name), lacking[name])
		if len(state) > 0 && len(state)+len(rest) > maxState {
			rest = r.finalNotice(name) // the peer will ask again
		}
		state = entries.Append(state, entries.Delta, rest)
	}
	h.isSending, h.seq = true, r.rng.Uint32()
	h.dials = append(h.dials, entries.Ping(view, &peer, h.seq, state))
}
