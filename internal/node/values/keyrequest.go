package values

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/encoding/fields"
	"github.com/nekton-go/nekton/internal/node/entries"
	"github.com/nekton-go/nekton/store"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/types"
)

// A value that fits a packet has to arrive without TCP. So a member that cannot apply a difference asks for that key over UDP:
//
//	request   6 │ owner │ key │ the version up to which the sender needs no change of the key
//	response  7 │ a delta with the missing differences, or with the whole value
//
// There is no response for what fits no packet. A push-pull fetches that, and does not wait for the requests.
type keyRequests struct {
	open []*keyRequest

	// mayRespond says that the current packet has drawn no response yet.
	mayRespond bool

	// packets has the requests and responses that ContinueKeyRequests has yet to return.
	packets []swim.Packet
}

// A keyRequest asks for a change of a key that this node has had to skip.
type keyRequest struct {
	owner   types.NodeId
	life    member.Life
	key     types.StoreKey
	version store.Version

	// source is the member that has sent the change. forward says that it came by gossip, so other members rely on this node for it.
	source  string
	forward bool

	// The request has been sent attempts times. It is sent again at dueAt, until attempts reaches lastAttempt.
	attempts, lastAttempt int
	dueAt                 time.Duration
}

const (
	// A node requests at most maxKeyRequests keys at a time. A later difference or a push-pull brings the others.
	maxKeyRequests = 128

	// A request is sent at most maxAttempts times after the latest difference of its key.
	maxAttempts = 6
)

// IsKeyRequest reports whether a piece of a packet is for ReceiveKeyRequest.
func IsKeyRequest(piece []byte) bool { return len(piece) > 0 && piece[0] == entries.ItemKeyRequest }

// IsKeyResponse reports whether a piece of a packet is for ReceiveKeyResponse.
func IsKeyResponse(piece []byte) bool { return len(piece) > 0 && piece[0] == entries.ItemKeyResponse }

// requestSkipped opens or renews the requests for the differences that were skipped in a merged delta of owner.
func (r *Replicator) requestSkipped(owner types.NodeId, delta []byte, source string, forward bool) {
	if !r.store.Lacks(owner) {
		return
	}
	life, _, _ := r.store.Version(owner)
	for key, version := range r.store.SkippedKeys(delta) {
		if req := r.keyRequests.findOrAdd(owner, life, key); req != nil && version >= req.version {
			req.version = version
			req.source = source
			req.forward = forward
			req.lastAttempt = req.attempts + maxAttempts
		}
	}
}

// findOrAdd returns nil if there are too many requests.
func (rs *keyRequests) findOrAdd(owner types.NodeId, life member.Life, key types.StoreKey) *keyRequest {
	for _, req := range rs.open {
		if req.owner == owner && req.life == life && req.key == key {
			return req
		}
	}
	if len(rs.open) == maxKeyRequests || len(key) > store.DefaultMaxKey {
		return nil
	}
	req := &keyRequest{owner: owner, life: life, key: key}
	rs.open = append(rs.open, req)
	return req
}

// ContinueKeyRequests returns the requests and responses to send, and when to call it again. roundTrip returns 0 if it is not known.
func (r *Replicator) ContinueKeyRequests(
	now time.Duration, view member.View, roundTrip func(name string) time.Duration,
) ([]swim.Packet, time.Duration) {
	next := member.Never
	r.keyRequests.open = slices.DeleteFunc(r.keyRequests.open, func(req *keyRequest) bool { return r.hasEnded(now, req) })
	for _, req := range r.keyRequests.open {
		if now >= req.dueAt {
			to := view.Get(req.nextPeer())
			r.sendKeyRequest(to, req)
			req.attempts++
			req.dueAt = now + r.cfg.ProbeTimeout/2 + roundTrip(to.Name)
		}
		next = min(next, req.dueAt)
	}
	packets := r.keyRequests.packets
	r.keyRequests.packets = nil
	return packets, next
}

// hasEnded reports whether the change has arrived, its process was replaced, or the last attempt has timed out.
func (r *Replicator) hasEnded(now time.Duration, req *keyRequest) bool {
	life, _, _ := r.store.Version(req.owner)
	return life != req.life || r.store.KeyVersion(req.owner, req.key) >= req.version || req.attempts == req.lastAttempt && now >= req.dueAt
}

// nextPeer alternates between the source and the owner. The owner may be unreachable from here, and the source of a batch passes on
// differences that it cannot apply either.
func (req *keyRequest) nextPeer() string {
	if req.attempts%2 == 0 && req.source != "" {
		return req.source
	}
	return string(req.owner)
}

func (r *Replicator) sendKeyRequest(to member.Member, req *keyRequest) {
	held := r.store.KeyVersion(req.owner, req.key)
	if r.diffs.failed[string(req.owner)] {
		held = 0 // the response would have the same differences otherwise
	}
	if r.isLivePeer(to) {
		piece := fields.Append(fields.Append([]byte{entries.ItemKeyRequest}, req.owner), req.key)
		r.post(to, binary.AppendUvarint(piece, uint64(held)))
	}
}

// ReceiveKeyRequest answers the first request of a live member's packet, if the response takes at most room bytes.
func (r *Replicator) ReceiveKeyRequest(view member.View, from string, piece []byte, room int) {
	in := fields.Reader{B: piece[1:]}
	owner, key, held := types.NodeId(in.Text()), types.StoreKey(in.Text()), store.Version(in.Number())
	sender := view.Get(from)
	if in.Bad || !r.keyRequests.mayRespond || !r.isLivePeer(sender) {
		return
	}
	r.keyRequests.mayRespond = false
	if delta := r.store.AppendKeyDelta(nil, owner, key, held, room-1); delta != nil {
		r.post(sender, append([]byte{entries.ItemKeyResponse}, delta...))
	}
}

// ReceiveKeyResponse merges the answer to a request. It is gossiped only if the skipped change would have been, and it causes no further
// request.
func (r *Replicator) ReceiveKeyResponse(now time.Duration, view member.View, from string, piece []byte) Outcome {
	delta := piece[1:]
	owner, _, _ := store.About(delta)
	forward := slices.ContainsFunc(r.keyRequests.open, func(req *keyRequest) bool { return string(req.owner) == string(owner) && req.forward })
	r.merge(now, view, from, delta, forward)
	return r.flush()
}

func (r *Replicator) isLivePeer(m member.Member) bool { return m.State.Live() && m.Name != r.self }

// post queues a packet to a member's listed address. It names this node, which its address would not identify behind a NAT.
func (r *Replicator) post(to member.Member, piece []byte) {
	r.keyRequests.packets = append(r.keyRequests.packets, swim.Packet{
		From: r.self, To: probe.Peer{Name: to.Name, Addr: to.Addr}, For: swim.InstanceHash(to.Name, to.Stamp.Life), Pieces: [][]byte{piece},
	})
}
