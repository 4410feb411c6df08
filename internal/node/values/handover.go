package values

import (
	"bytes"
	"math"
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/node/entries"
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
type handover struct {
	isDone    bool
	deadline  time.Duration // when the members stop waiting; zero until the first offer
	offerAt   time.Duration
	isSending bool        // the rest is on its way
	seq       uint32      // of that ping
	dials     []swim.Dial // still to be returned by HandOver
	exited    []string    // the members that have refused a connection
}

// offersAtOnce is how many members get an offer at a time. Some may be unreachable, or leave too.
const offersAtOnce = 3

// IsHandedOver reports whether a member that stays has this node's final metadata, or there is nothing to wait for.
func (r *Replicator) IsHandedOver(view member.View) bool {
	if r.handover.isDone || len(r.finalNotice(r.self)) == 0 {
		return true
	}
	for m := range view.All() {
		if r.handover.mayTake(m) {
			return false
		}
	}
	return true
}

func (h *handover) mayTake(m member.Member) bool {
	return isAlive(m) && !slices.Contains(h.exited, m.Name)
}

// Refused notes that a member has refused a connection. It may have left too, with a message that this node has missed.
func (r *Replicator) Refused(name string) {
	if h := &r.handover; h.deadline != 0 {
		h.exited = append(h.exited, name)
	}
}

// GiveUpHandover ends the wait for a member that has this node's metadata.
func (r *Replicator) GiveUpHandover() { r.handover.isDone = true }

// HandOver returns the pings that are due once a member has acked this node's leave, and when to call it again.
func (r *Replicator) HandOver(now time.Duration, view member.View) (dials []swim.Dial, next time.Duration) {
	h := &r.handover
	if h.deadline == 0 {
		h.deadline = now + departureTimeout
	}
	if now >= h.deadline {
		r.GiveUpHandover()
	}
	if r.IsHandedOver(view) {
		return nil, member.Never
	}
	dials, h.dials = h.dials, nil
	if h.isSending {
		return dials, h.deadline
	}
	if now >= h.offerAt {
		h.offerAt = now + r.cfg.ProbeTimeout/5
		offer := r.store.AppendNews(nil, types.NodeId(r.self), math.MaxInt, maxJoinDelta)
		if len(offer) == 0 {
			offer = r.finalNotice(r.self)
		}
		for _, m := range view.Pick(r.rng, offersAtOnce, h.mayTake) {
			dials = append(dials, entries.Ping(view, &m, r.rng.Uint32(), entries.Append(nil, entries.Delta, offer)))
		}
	}
	return dials, min(h.offerAt, h.deadline)
}

// checkEcho ends the handover if a piece from a member that stays is the notice that this node would send itself.
func (r *Replicator) checkEcho(view member.View, from string, piece []byte) {
	if view.Self().State == member.Left && isAlive(view.Get(from)) && bytes.Equal(piece, r.finalNotice(r.self)) {
		r.handover.isDone = true
	}
}

// continueHandover handles the ack of a ping that has carried this node's metadata.
func (r *Replicator) continueHandover(view member.View, ack *swim.Frame) {
	h := &r.handover
	peer := view.Get(ack.From.Name)
	if !isAlive(peer) {
		return
	}
	for e := range entries.All(ack.State) {
		if e.Kind != entries.Want {
			continue
		}
		if order, err := r.store.Compare(types.NodeId(r.self), e.Digest); err == nil && order <= 0 {
			h.isDone = true
		} else if !h.isSending {
			h.isSending, h.seq = true, r.rng.Uint32()
			rest := r.store.AppendDelta(nil, types.NodeId(r.self), e.Digest)
			h.dials = append(h.dials, entries.Ping(view, &peer, h.seq, entries.Append(nil, entries.Delta, rest)))
		}
		return
	}
	r.GiveUpHandover() // releases up to 0.5 take no metadata of a member that has left
}
