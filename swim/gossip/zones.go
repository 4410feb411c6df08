package gossip

import (
	"slices"
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

// Extension: zones, which member/zones.go explains. The graph of rounds.go is used twice: among the members of each zone, and among the
// zones. An edge between two zones is served by carriers, which add a random member of the other zone to each of their rounds. The
// carriers follow from the zone's ring, so nothing elects them.

// carriersPerEdge is two, so that a carrier that has failed but is not suspected yet delays nothing. If both fail, updates still cross the
// zones in probes and push-pulls.
const carriersPerEdge = 2

// RoundByZone is Round for a list for which [member.View.IsZoned] is true. The targets are in this node's zone, unless the node is a
// carrier. Zones are ignored while several members are suspect, since all carriers of an edge may be among them.
func (r *Rounds) RoundByZone(now time.Duration, view member.View) (targets []member.Member, due bool) {
	self := view.Self()
	if now < r.Next() || !isGraphUsable(view) || !self.State.Live() {
		return r.Round(now, view)
	}
	zones, own := view.Zones()
	home := zones[own].Ring
	position := home.Search(self.Place)

	var local []member.Member
	followsGraph := r.begin(now)
	if followsGraph {
		local = r.aliveSuccessors(home, position)
	}
	local = append(local, home.Pick(r.rng, r.fanout-len(local), func(m member.Member) bool {
		isChosen := slices.ContainsFunc(local, func(o member.Member) bool { return o.Name == m.Name })
		return isAlive(m) && m.Name != self.Name && !isChosen
	})...)

	for edge, to := range r.successors(own, len(zones)) {
		if copies := carriedCopies(edge, position, home.Len()); copies > 0 {
			targets = append(targets, zones[to].Pick(r.rng, copies, isAlive)...)
		}
	}
	return append(targets, local...), true // other zones come first, because the first packets get the newest updates
}

// carriedCopies returns how many packets the member at a position in a zone of n sends along an edge. The carriers are opposite each
// other on the ring, since neighbors have the same predecessors in the graph. A zone's only member stands in for both.
func carriedCopies(edge, position, n int) (copies int) {
	for carrier := range carriersPerEdge {
		if (edge+carrier*n/carriersPerEdge)%n == position {
			copies++
		}
	}
	return copies
}
