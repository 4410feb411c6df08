package report

// This file finds the sides of a network partition.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// sides numbers the sides of a partition, starting with 0 for that of the first node.
//
// A side consists of a node with a full answer and the nodes that it sees as live and that do not see it as failed. AskAll fetches
// a full answer from every node that the first one does not see as live, so each side has one. A starved node is no side of
// its own, because no link to it is broken.
func (c *Cluster) sides(slow map[string]slowness) map[string]int {
	answered := map[string]*Reply{}
	for i := range c.Nodes {
		if r := &c.Nodes[i]; r.Err == nil {
			answered[r.Name] = r
		}
	}

	side := map[string]int{}
	next := 0
	for i := range c.Nodes {
		r := &c.Nodes[i]
		_, isPlaced := side[r.Name]
		isWithFirst := r.Summary && !r.seesFailed(c.Nodes[0].Name)
		if isPlaced || r.Err != nil || r.isStarting() || isWithFirst || slow[r.Name].isStarved() {
			continue
		}

		var peers []string
		joined := next
		for _, m := range r.Members {
			if other := answered[m.Name]; other != nil && m.isLive() && !other.seesFailed(r.Name) {
				peers = append(peers, m.Name)
				if known, placed := side[m.Name]; placed { // r has just joined, or only some nodes fail to reach it
					joined = min(joined, known)
				}
			}
		}
		if joined == next && r.awaitsReconnect(&c.Nodes[0]) {
			continue
		}

		for _, name := range append(peers, r.Name) {
			if _, placed := side[name]; !placed {
				side[name] = joined
			}
		}
		next = max(next, joined+1)
	}
	return side
}

// reconnectTime is how long a cluster needs for two attempts to reach its seeds.
const reconnectTime = 12 * time.Second

// awaitsReconnect reports whether a node has just restarted, and a survivor has yet to find it. If all seeds restart, they form a cluster
// of their own until then, although no link is broken.
func (r *Reply) awaitsReconnect(survivor *Reply) bool {
	self, _ := r.Sees(r.Name)
	listed, _ := survivor.Sees(r.Name)
	hasLostPeer := slices.ContainsFunc(r.Members, func(m Member) bool { return m.State == Failed })
	return r.Joined && r.Time.Sub(r.Began) < reconnectTime && listed.Instance != self.Instance && !hasLostPeer
}

// partition returns a finding if the nodes that answered are on more than one side.
func (s *survey) partition(groups []*group) (f Finding, found bool) {
	var sides [][]string
	var withoutQuorum, outside []string
	for i := range s.Nodes {
		r := &s.Nodes[i]
		side, placed := s.side[r.Name]
		if !placed || r.Err != nil {
			continue
		}
		for len(sides) <= side {
			sides = append(sides, nil)
		}
		sides[side] = addSorted(sides[side], r.Name)
		if !r.Majority && len(groups) > 0 {
			withoutQuorum = addSorted(withoutQuorum, r.Name)
		}
		if side > 0 {
			outside = addSorted(outside, r.Name)
		}
	}
	if len(sides) < 2 {
		return f, false
	}

	slices.SortStableFunc(sides, func(a, b []string) int { return cmp.Or(cmp.Compare(len(b), len(a)), slices.Compare(a, b)) })
	var sets []string
	for _, names := range sides[:min(len(sides), maxListed)] {
		sets = append(sets, "{"+commaList(names)+"}")
	}
	what := sets[0] + " cannot reach " + sets[1]
	if len(sides) > 2 {
		what = fmt.Sprintf("%d groups cannot reach each other: %s", len(sides), strings.Join(sets, " "))
	}

	f = Finding{Kind: Partition, Members: withoutQuorum, What: "Network partition: " + what}
	if len(groups) > 0 {
		f.What += ". " + quorumLine(groups)
	}
	f.Do = "check firewalls and routes between the groups; UDP and TCP must be open in both directions"
	if len(withoutQuorum) == 0 {
		f.Members = outside
	} else if slices.ContainsFunc(groups, func(g *group) bool { return g.quorum }) {
		f.Do += fmt.Sprintf(". Do not lower the votes needed on %s, or both sides can have quorum", commaList(withoutQuorum))
	}
	return f, true
}

func (s *survey) isSplit() bool {
	_, found := s.partition(nil)
	return found
}
