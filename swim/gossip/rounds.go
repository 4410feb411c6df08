package gossip

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

// Rounds decide when to tell the news, and whom.
type Rounds struct {
	Rules member.Rules // other than Nekton: no round is early, and all targets are random

	interval time.Duration
	nodes    int
	rng      *rand.Rand
	next     time.Duration // not before this time
	fresh    bool          // there is news that no round has told
	last     time.Duration // when the latest round began
	churn    bool          // some of the fresh news is a metadata change: see Churn
	leftOver bool          // there is some for which the last round had no room
}

// NewRounds makes rounds to as many members as nodes says, at most one per interval on average. If
// interval is zero, there are none.
func NewRounds(interval time.Duration, nodes int, rng *rand.Rand) *Rounds {
	return &Rounds{interval: interval, nodes: nodes, rng: rng}
}

// Fresh says that there is something that was not told yet.
func (r *Rounds) Fresh() { r.fresh = r.Rules == member.Nekton }

// Churn is Fresh for a change of metadata, which may recur at any rate. When the early rounds are used up, it waits only
// interval/hurry after the previous round. That bounds both the delay per hop and the packet rate.
func (r *Rounds) Churn() {
	r.Fresh()
	r.churn = r.fresh
}

// LeftOver says that something was not told yet for lack of room. The next round goes to the same members as for fresh news, but
// no earlier for that.
func (r *Rounds) LeftOver() { r.leftOver = true }

// Hurry says that the last round had no room for all that is new. The next one comes soon, or at once if more is new.
func (r *Rounds) Hurry(now time.Duration) {
	if r.interval > 0 {
		r.next = min(r.next, now+r.interval/hurry)
	}
}

// hurry is how many rounds there are per interval while one has no room for all that is new.
const hurry = 20

// burst is how many rounds may come early for what was not told yet. Later ones wait for longer.
const burst = 5

// Next is when the next round may be: at once if there were few lately.
func (r *Rounds) Next() time.Duration {
	if r.churn && r.interval > 0 {
		return min(r.budgeted(), r.last+r.interval/hurry)
	}
	return r.budgeted()
}

// budgeted is when the average of one round per interval allows the next one.
func (r *Rounds) budgeted() time.Duration {
	switch {
	case r.interval <= 0:
		return member.Never
	case r.fresh:
		return r.next - burst*r.interval
	}
	return r.next
}

// Due reports whether a round is due, for what was not told yet.
func (r *Rounds) Due(now time.Duration) bool { return r.fresh && now >= r.Next() }

// Round reports whether a round is due, and begins it. New news goes to targets, along a graph that reaches
// everybody soon. What is told again goes to random members, and so does everything while there are several
// suspects: the graph has no way round links that are broken.
func (r *Rounds) Round(now time.Duration, view member.View) (targets []member.Member, due bool) {
	if now < r.Next() {
		return nil, false
	}
	if now >= r.budgeted() { // an extra round for churn does not delay other news
		r.next = max(r.next, now) + r.interval/2 + time.Duration(r.rng.Int64N(int64(r.interval)))
	}
	if (r.fresh || r.leftOver) && r.Rules == member.Nekton && view.Suspects() < 2 {
		targets = r.successors(view)
	}
	r.fresh, r.churn, r.leftOver, r.last = false, false, false, now
	return targets, true
}

// successors are the next on a graph that all members see in the same way, since they see
// the same ring of n members: from place i to places k·i, k·i + 1, … k·i + k - 1, modulo n.
// Each member has k successors and k predecessors, and news is everywhere after ⌈log_k n⌉
// hops (Imase and Itoh 1981; for n = k^m it is the graph of de Bruijn).
func (r *Rounds) successors(view member.View) (targets []member.Member) {
	i, k := view.Position(), r.nodes
	targets = make([]member.Member, 0, min(k, view.Live()))
	for next := range k {
		places := k*i + next - i
		if places%view.Live() == 0 {
			continue // that is us
		}
		m := view.At(places)
		if m.State == member.Alive && !slices.ContainsFunc(targets, func(o member.Member) bool { return o.Name == m.Name }) {
			targets = append(targets, m)
		}
	}
	return targets
}
