package repair

import (
	"math"
	"net/netip"
	"slices"
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

// Extension: reconnects. After a partition, each side lists the other as dead, and one has to find the other among perhaps hundreds of
// members that have really failed. Trying them all would be expensive, and random attempts slow. But the other side has failed together,
// and often last, so each attempt tries one member of the largest such group, one recent failure, and one seed.
type reconnect struct {
	seeds   []netip.AddrPort
	seed    int           // the index of the last one tried, modulo their number
	next    time.Duration // this node's next turn
	backoff time.Duration // between two turns while this node is alone
}

const (
	minBackoff    = 250 * time.Millisecond
	maxBackoff    = time.Second
	attemptsAlone = 6                // addresses per turn while this node is alone
	groupWindow   = 10 * time.Second // within which the other side of a partition is declared dead
)

// Seeds sets the seed addresses. If they have changed, they are tried at once.
func (r *Repairer) Seeds(now time.Duration, seeds []netip.AddrPort) {
	if c := &r.reconnect; !slices.Equal(seeds, c.seeds) {
		c.seeds, c.next, c.backoff = seeds, now, minBackoff
	}
}

// IsSeed reports whether an address is one of the seeds.
func (r *Repairer) IsSeed(addr netip.AddrPort) bool { return slices.Contains(r.reconnect.seeds, addr) }

// Seek returns the addresses to reconnect to, if it is this node's turn. The live members take turns by the wall clock, one per
// HealInterval. A node that is alone or isolated does not wait for its turn, which is also how it joins.
func (r *Repairer) Seek(now, wall time.Duration, view member.View, alone bool) (places []netip.AddrPort) {
	c, interval := &r.reconnect, r.cfg.HealInterval
	if now < c.next {
		return nil
	}
	alone = alone || view.Live() == 1
	if alone {
		c.next, c.backoff = now+c.backoff, min(2*c.backoff, maxBackoff)
	} else {
		clock := wall + time.Duration(view.Fingerprint()%uint64(interval)) // so that the sides of a partition do not try at the same time
		c.next, c.backoff = now+interval-clock%interval, minBackoff
		if int(clock/interval)%view.Live() != view.Position() {
			return nil
		}
	}
	strategies := r.strategies(view)
	count := len(strategies)
	if alone && count > 0 {
		count = attemptsAlone
	}
	for i := range count {
		addr := strategies[i%len(strategies)]()
		if !slices.Contains(places, addr) {
			places = append(places, addr)
		}
	}
	return places
}

// strategies returns functions that each draw an address to try.
func (r *Repairer) strategies(view member.View) (all []func() netip.AddrPort) {
	seeds, dead := r.vacant(view)
	if len(seeds) > 0 {
		all = append(all, func() netip.AddrPort { r.reconnect.seed++; return seeds[r.reconnect.seed%len(seeds)] })
	}
	if n := len(dead); n > 0 {
		group := largestGroup(dead)
		all = append(all,
			func() netip.AddrPort { return group[r.rng.IntN(len(group))].Addr },
			func() netip.AddrPort { // log-uniform: one of the latest 10 as often as one of the 90 before them
				return dead[n-int(math.Pow(float64(n+1), r.rng.Float64()))].Addr
			})
	}
	return all
}

// largestGroup returns the most members that have failed within groupWindow, and of equal groups the latest. dead is sorted by time.
func largestGroup(dead []member.Member) (group []member.Member) {
	first := 0
	for i, m := range dead {
		for m.Since-dead[first].Since > groupWindow {
			first++
		}
		if i+1-first >= len(group) {
			group = dead[first : i+1]
		}
	}
	return group
}

// vacant returns the seeds and the dead members, oldest first, at whose addresses no live member is.
func (r *Repairer) vacant(view member.View) (seeds []netip.AddrPort, dead []member.Member) {
	taken := map[netip.AddrPort]bool{}
	for m := range view.All() { // live members come first
		if m.State.Live() {
			for _, at := range view.Addrs(m) {
				taken[at] = true
			}
		} else if m.State == member.Dead && !taken[m.Addr] {
			dead = append(dead, m)
		}
	}
	return slices.DeleteFunc(slices.Clone(r.reconnect.seeds), func(at netip.AddrPort) bool { return taken[at] }), dead
}
