package values

import (
	"cmp"
	"math"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
)

// A pull is a push-pull that has requested metadata.
type pull struct {
	dial     *swim.Dial
	began    time.Duration
	owners   []string
	bytes    int  // the sum of the sizes of its offers
	hasLarge bool // one of its offers has at least largeValue bytes
}

// pulls decides what a push-pull requests. A node does not request what it is already fetching, since on a slow link the copies would all
// time out and lose what they had transferred. The exception is a pull that has stalled, so that a frozen peer holds up no other member.
//
// All pulls together request one batch of values, so a broken connection wastes little. The batch doubles after a fast pull, and halves
// after a broken one.
type pulls struct {
	running   []pull        // oldest first, including those that have stalled
	busyUntil time.Duration // before this time, another push-pull would only compete with the running ones
	batch     int           // bytes to request at a time
	lastOwner uint64        // ring position of the member whose metadata was requested last
	failures  int           // consecutive pulls that have failed

	// backoffs has an entry for each peer whose pull has failed. If only the latest were kept, two peers would be asked alternately, without
	// any pause.
	backoffs []backoff
}

// A backoff says when a peer may be asked again for values that are slow to fetch.
type backoff struct {
	peer netip.AddrPort
	ends time.Duration
}

// An offer is metadata of which a peer has a newer version than this node. It need not be the newest that this node has heard of:
// notices travel faster than values, so under steady change hardly any peer has that one. Waiting for it would save bytes only on a
// saturated link.
type offer struct {
	owner string

	// size is in bytes. It is 0 unless the metadata is known to fit no packet, and the offer then takes no room in a batch.
	size int
}

const (
	// From largeValue bytes on, the wire protocol announces the size of a member's metadata.
	largeValue = 4 << 10

	minBatch      = 16 << 10    // bytes
	ownerFanIn    = 8           // how many members ask the owner of a value at a time, on average
	maxFirstDelay = 16          // limits the first backoff, in multiples of the duration of the failed pull
	fastPull      = time.Second // a pull that takes no longer doubles the batch

	// After pullTimeout a pull counts as failed, even if the connection has not reported a failure.
	pullTimeout = 10 * time.Second
)

func (p *pulls) isBusy(now time.Duration) bool { return now < p.busyUntil }

// slowAt returns when a running pull will have shown that the link is slow. A pull of smaller values may only have lost a packet.
func (p *pulls) slowAt() time.Duration {
	for _, q := range p.running {
		if q.hasLarge {
			return q.began + 2*fastPull
		}
	}
	return member.Never
}

// isBackingOff reports whether a peer's backoff still lasts.
func (p *pulls) isBackingOff(now time.Duration, peer netip.AddrPort) bool {
	return slices.ContainsFunc(p.backoffs, func(b backoff) bool { return b.peer == peer && now < b.ends })
}

// turnOf orders owners by their place on the ring, starting after the one whose metadata was requested last.
func (p *pulls) turnOf(place uint64) uint64 { return place - p.lastOwner - 1 }

func (p *pulls) load() (sum load) {
	for _, q := range p.running {
		sum.owners += len(q.owners)
		sum.bytes += q.bytes
	}
	return sum
}

// leastTime returns how long a pull may take even if answers do not lag, as on a link that drops packets instead of queuing them.
func leastTime(bytes int) time.Duration {
	return min(fastPull*time.Duration(max(bytes, minBatch))/minBatch, pullTimeout)
}

// awaited returns what the pulls that have not stalled are fetching. A pull has stalled if the peer that has just answered would have
// delivered all running pulls by now, because this node's link cannot be the cause then.
func (p *pulls) awaited(now time.Duration, l *links) (owners map[string]bool, bytes int) {
	owners = map[string]bool{}
	expected := l.peerTime(p.load())
	for _, q := range p.running {
		if now >= q.began+max(expected, leastTime(q.bytes)) {
			continue
		}
		bytes += q.bytes
		for _, owner := range q.owners {
			owners[owner] = true
		}
	}
	return owners, bytes
}

// begin returns the owners whose metadata to request from the peer that has just answered, and notes that pull.
func (p *pulls) begin(now time.Duration, dial *swim.Dial, offers []offer, l *links) (owners []string) {
	p.running = slices.DeleteFunc(p.running, func(q pull) bool { return now >= q.began+pullTimeout })
	isAwaited, awaitedBytes := p.awaited(now, l)
	isBackingOff := p.isBackingOff(now, dial.To)
	offers = slices.DeleteFunc(offers, func(o offer) bool {
		isSlow := o.size > 0 && max(leastTime(o.size), l.peerTime(load{1, o.size})) > fastPull
		return isAwaited[o.owner] || isBackingOff && isSlow
	})
	room := p.batch - awaitedBytes
	if awaitedBytes > 0 && l.peerTime(p.load()) > fastPull {
		room = 0 // On a slow link, a second pull would only lengthen the queue.
	}
	next := pull{dial: dial, began: now}
	p.fill(&next, offers, room)
	if len(next.owners) > 0 {
		p.running = append(p.running, next)
	}
	p.busyUntil = p.endOfBusy(now, awaitedBytes+next.bytes, l)
	return next.owners
}

// fill adds offers to a pull until it has room bytes. The owners take turns, so that on a link that cannot carry all changes, no value is
// left out for good.
func (p *pulls) fill(q *pull, offers []offer, room int) {
	slices.SortFunc(offers, func(a, b offer) int {
		return cmp.Compare(p.turnOf(member.Hash(a.owner)), p.turnOf(member.Hash(b.owner)))
	})
	for _, o := range offers {
		if o.size > 0 {
			if q.bytes >= room {
				continue
			}
			p.lastOwner = member.Hash(o.owner)
		}
		q.owners = append(q.owners, o.owner)
		q.bytes += o.size
		q.hasLarge = q.hasLarge || o.size >= largeValue
	}
}

// endOfBusy returns until when the running pulls fill this node's link or the batch. It returns 0 if they end soon, since anti-entropy
// waits that long anyway.
func (p *pulls) endOfBusy(now time.Duration, awaitedBytes int, l *links) time.Duration {
	if awaitedBytes == 0 {
		return 0
	}
	wait := l.ownTime(p.load())
	if awaitedBytes >= p.batch {
		wait = max(wait, leastTime(awaitedBytes))
	}
	end := p.running[len(p.running)-1].began + wait
	if end <= now+fastPull {
		return 0
	}
	return end
}

// end removes and returns the pull of a connection. The result is zero if there is none.
func (p *pulls) end(dial *swim.Dial) pull {
	for i, q := range p.running {
		if q.dial == dial {
			p.running = slices.Delete(p.running, i, i+1)
			p.busyUntil = 0
			return q
		}
	}
	return pull{}
}

// succeed notes that a push-pull has brought what it requested.
func (p *pulls) succeed(now time.Duration, dial *swim.Dial) {
	q := p.end(dial)
	if q.bytes == 0 {
		return
	}
	p.failures = 0
	if now <= q.began+fastPull {
		p.batch = min(2*p.batch, maxState)
	}
}

// fail notes that a push-pull has broken. If many members pull from one peer over a slow link, all may time out, and would again if
// they retried at once. So each backs off from that peer for a random time, which grows with the failures and the number of members.
func (p *pulls) fail(now time.Duration, dial *swim.Dial, members int, rng *rand.Rand) {
	q := p.end(dial)
	if q.bytes == 0 {
		return
	}
	p.batch = max(min(p.batch, q.bytes)/2, minBatch)
	p.failures++
	most := (now - q.began) * time.Duration(min(p.failures+min(members/4, maxFirstDelay), members)) // time for all members to pull in turn
	p.backoffs = slices.DeleteFunc(p.backoffs, func(b backoff) bool { return b.ends <= now })
	p.backoffs = append(p.backoffs, backoff{dial.To, now + time.Duration(rng.Int64N(int64(most)+1))})
}

// isWaitingFor reports whether a peer still owes this node a frame of a push-pull. Another one would add to the queue of a slow peer.
func (r *Replicator) isWaitingFor(now time.Duration, peer netip.AddrPort) bool {
	if peer == r.links.peer && r.links.peerLag <= maxPushTime {
		return false // The peer answers promptly, so an earlier connection may only be left over from a fault.
	}
	return slices.ContainsFunc(r.pulls.running, func(q pull) bool { return q.dial.To == peer && now < q.began+pullTimeout }) ||
		slices.ContainsFunc(r.links.unanswered, func(o opening) bool { return o.peer == peer && now < o.at+pullTimeout })
}

// NextSource returns the address of a member that may have metadata that this node lacks. It is not valid if nothing is lacking, or
// pulls keep the node busy. Only a few members ask the owner, and the others fetch from each other.
func (r *Replicator) NextSource(now time.Duration, view member.View) netip.AddrPort {
	if r.pulls.isBusy(now) {
		return netip.AddrPort{}
	}
	var source member.Member
	nearest := uint64(math.MaxUint64)
	for id := range r.store.Lacking() {
		m := view.Get(string(id))
		if distance := r.pulls.turnOf(m.Place); m.State.Live() && distance <= nearest {
			nearest = distance
			source = m
		}
	}
	isOwnerSlow := r.pulls.isBackingOff(now, source.Addr) || r.isWaitingFor(now, source.Addr)
	if source.Name != "" && (r.rng.IntN(view.Live()) >= ownerFanIn || isOwnerSlow) {
		for _, m := range view.Pick(r.rng, 1, func(member.Member) bool { return true }) {
			source = m
		}
	}
	return source.Addr
}
