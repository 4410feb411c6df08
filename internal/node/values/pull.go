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

// A pull is a push-pull that has requested large values. On a low-bandwidth link, concurrent pulls would all time out and lose what they
// had transferred. So there is one at a time, for one batch of values. A broken connection then wastes little. The batch doubles after a
// fast pull, and halves after a broken one.
type pull struct {
	dial      *swim.Dial // nil if no pull is under way
	began     time.Duration
	next      time.Duration // the earliest time for another pull
	batch     int           // bytes to request at a time
	lastOwner uint64        // ring position of the member whose metadata was requested last
	failures  int           // consecutive pulls that have failed

	// backoffs has an entry for each peer whose pull has failed. If only the latest were kept, two peers would be asked alternately, without
	// any pause.
	backoffs []backoff
}

// A backoff says when a peer may be asked for large values again.
type backoff struct {
	peer netip.AddrPort
	ends time.Duration
}

// An offer is large metadata of which a peer has a newer version than this node. It need not be the newest that this node has heard of:
// notices travel faster than values, so under steady change hardly any peer has that one. Waiting for it would save bytes only on a
// saturated link.
type offer struct {
	owner string
	size  int // bytes
}

const (
	// largeValue is the size in bytes from which a member's metadata is fetched by a pull.
	largeValue = 4 << 10

	minBatch      = 16 << 10    // bytes
	ownerFanIn    = 8           // how many members ask the owner of a value at a time, on average
	maxFirstDelay = 16          // limits the first backoff, in multiples of the duration of the failed pull
	fastPull      = time.Second // a pull that takes no longer doubles the batch

	// After pullTimeout a pull counts as failed, even if the connection has not reported a failure.
	pullTimeout = 10 * time.Second
)

// isBusy reports whether large values are being fetched.
func (p *pull) isBusy(now time.Duration) bool { return now < p.next }

// slowAt returns when the current pull will have shown that the link is slow.
func (p *pull) slowAt() time.Duration {
	if p.dial == nil {
		return member.Never
	}
	return p.began + 2*fastPull
}

// isBackingOff reports whether a peer must not be asked for large values yet.
func (p *pull) isBackingOff(now time.Duration, peer netip.AddrPort) bool {
	return slices.ContainsFunc(p.backoffs, func(b backoff) bool { return b.peer == peer && now < b.ends })
}

// turnOf orders owners by their place on the ring, starting after the one whose metadata was requested last.
func (p *pull) turnOf(place uint64) uint64 { return place - p.lastOwner - 1 }

// nextBatch returns the owners whose metadata to request from a peer now. They take turns, so that on a link that cannot carry all
// changes, no value is left out for good.
func (p *pull) nextBatch(now time.Duration, peer netip.AddrPort, offers []offer) (owners []string) {
	if p.isBusy(now) || p.isBackingOff(now, peer) {
		return nil
	}
	slices.SortFunc(offers, func(a, b offer) int {
		return cmp.Compare(p.turnOf(member.Hash(a.owner)), p.turnOf(member.Hash(b.owner)))
	})
	room := p.batch
	for _, o := range offers {
		if room <= 0 {
			break
		}
		room -= o.size
		owners = append(owners, o.owner)
		p.lastOwner = member.Hash(o.owner)
	}
	return owners
}

func (p *pull) begin(now time.Duration, dial *swim.Dial) {
	p.dial = dial
	p.began = now
	p.next = now + pullTimeout
}

// succeed notes that a push-pull has brought what it requested.
func (p *pull) succeed(now time.Duration, dial *swim.Dial) {
	if dial != p.dial {
		return
	}
	p.dial = nil
	p.next = now
	p.failures = 0
	if now <= p.began+fastPull {
		p.batch = min(2*p.batch, maxState)
	}
}

// fail notes that a push-pull has broken. If many members pull from one peer over a slow link, all may time out, and would again if
// they retried at once. So each backs off from that peer for a random time, which grows with the failures and the number of members.
func (p *pull) fail(now time.Duration, dial *swim.Dial, members int, rng *rand.Rand) {
	if dial != p.dial {
		return
	}
	p.dial = nil
	p.batch = max(p.batch/2, minBatch)
	p.failures++
	most := (now - p.began) * time.Duration(min(p.failures+min(members/4, maxFirstDelay), members)) // time for all members to pull in turn
	p.backoffs = slices.DeleteFunc(p.backoffs, func(b backoff) bool { return b.ends <= now })
	p.next, p.backoffs = now, append(p.backoffs, backoff{dial.To, now + time.Duration(rng.Int64N(int64(most)+1))})
}

// NextSource returns the address of a member that may have metadata that this node lacks. It is not valid if nothing is lacking, or
// a pull is under way. Only a few members ask the owner, and the others fetch from each other.
func (r *Replicator) NextSource(now time.Duration, view member.View) netip.AddrPort {
	if r.pull.isBusy(now) {
		return netip.AddrPort{}
	}
	var source member.Member
	nearest := uint64(math.MaxUint64)
	for id := range r.store.Lacking() {
		m := view.Get(string(id))
		if distance := r.pull.turnOf(m.Place); m.State.Live() && distance <= nearest {
			nearest = distance
			source = m
		}
	}
	if source.Name != "" && (r.rng.IntN(view.Live()) >= ownerFanIn || r.pull.isBackingOff(now, source.Addr)) {
		for _, m := range view.Pick(r.rng, 1, func(member.Member) bool { return true }) {
			source = m
		}
	}
	return source.Addr
}
