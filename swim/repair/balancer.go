package repair

import (
	"net/netip"
	"slices"
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

// Extension: load balancers. If the seed is a load balancer, nodes that start together join whichever backend it picks, and can form
// several clusters. None of them misses a seed or a member, so only the regular reconnects would merge them.
//
// A node that has just gained its first peer therefore dials the balancer again for a short time. The members take turns as for any
// reconnect, so a cluster of any size opens about balancerTurns connections.
type balancer struct {
	next  time.Duration // the next turn of any member; member.Never once the turns have ended
	until time.Duration // when they end
}

// balancerTurns is the number of turns, which take half of a HealInterval. Two equal clusters stay apart with a chance of one half for each
// connection that either of them opens.
const balancerTurns = 16

func (r *Repairer) balancerInterval() time.Duration {
	return max(r.cfg.HealInterval/2/balancerTurns, time.Millisecond)
}

func (r *Repairer) beginBalancerTurns(now time.Duration) {
	interval := r.balancerInterval()
	r.balancer = balancer{next: now + interval, until: now + balancerTurns*interval}
}

// balancerTurn returns the load balancer, if there is one and it is this node's turn to dial it.
func (r *Repairer) balancerTurn(now, wall time.Duration, view member.View) netip.AddrPort {
	b := &r.balancer
	interval := r.balancerInterval()
	b.next = now + interval - wall%interval
	if b.next > b.until {
		b.next = member.Never
	}
	if !hasTurn(wall, interval, view) {
		return netip.AddrPort{}
	}
	return r.findBalancer(view)
}

// findBalancer returns a seed at which a live member has responded, although that is none of its addresses. It returns no address if some
// seed does belong to a live member, because all nodes meet there.
func (r *Repairer) findBalancer(view member.View) (found netip.AddrPort) {
	for m := range view.All() {
		if !m.State.Live() {
			continue
		}
		if slices.ContainsFunc(view.Addrs(m), r.IsSeed) {
			return netip.AddrPort{}
		}
		for _, addr := range view.AlternateAddrs(m.Claim) {
			if r.IsSeed(addr) {
				found = addr
			}
		}
	}
	return found
}
