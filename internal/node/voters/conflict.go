package voters

import (
	"maps"
	"slices"
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

// Voter lists that were not derived from each other by ChangeVoters can each have a quorum: stale configuration, or SetVoters, can
// give a, b the list {a, b, c} while d, e have {c, d, e}. The other list is a loser if its nodes are sure to stop for ours (loser.go), and
// otherwise a rival, for which this node gives up its own quorum. docs/internals/leases.md has the rules K1 to K4, and the safety argument.
//
// Length decides between two lists, because both sides judge it alike without a further message. Age would need agreed clocks.
type conflict struct {
	rival      []string      // another list that has a quorum of live members; nil if there is none
	rivalSince time.Duration // the start of the current period in which there has always been a rival
	confirmed  bool          // the rival has outlasted settleTime, so it is not a step of ChangeVoters
	losers

	lists        map[uint64][]string // other members' lists, by hash
	listsMissing bool                // a member may have a list that is not in lists
	fetchAt      time.Duration       // the earliest time to ask for such lists
}

// maxLists is how many lists of other members a node stores.
const maxLists = 1 << 8

// Conflict returns a confirmed rival list, or nil. While there is one, this node has no quorum.
func (v *Voting) Conflict() []string {
	if !v.confirmed {
		return nil
	}
	return v.rival
}

// StableFor returns how long this node has had its voter list without a conflict. It is zero while there is a rival, and
// until the voters of a loser have stopped.
func (v *Voting) StableFor(now time.Duration) time.Duration {
	if v.rival != nil {
		return 0
	}
	return max(0, now-max(v.stableSince, v.losersStopAt))
}

// CheckConflict judges the other lists. It reports whether there is a conflict, and when to call it again.
func (v *Voting) CheckConflict(now time.Duration, view member.View) (conflict bool, next time.Duration) {
	rival, losing := v.judgeLists(view)
	switch {
	case rival != nil && v.rival == nil:
		v.rivalSince = now
	case rival == nil && v.confirmed:
		v.stableSince = now // a lease granted under the rival list may still be held
	}
	confirmAt := v.rivalSince + settleTime
	v.rival = rival
	v.confirmed = rival != nil && now >= confirmAt
	hasCalls := v.followLosers(now, view, losing)
	switch {
	case hasCalls:
		return v.confirmed, now
	case rival != nil && !v.confirmed:
		return false, confirmAt
	}
	return v.confirmed, member.Never
}

// judgeLists sorts the other lists that have a quorum into rivals, of which it returns the longest, and losers (K1).
func (v *Voting) judgeLists(view member.View) (rival []string, losing []uint64) {
	if len(v.list) == 0 || len(v.lists) == 0 {
		return nil, nil
	}
	for _, hash := range slices.Sorted(maps.Keys(v.lists)) {
		switch list := v.lists[hash]; {
		case hash == v.version.Hash || !v.hasQuorum(view, hash, list):
		case len(list) < len(v.list) && v.hasQuorum(view, v.version.Hash, v.list):
			losing = append(losing, hash)
		case len(list) > len(rival):
			rival = list
		}
	}
	return rival, losing
}

// hasQuorum reports whether more than half of a list's voters are alive and count for it. Voters that announce no list count for every
// list, but at least one voter must have this one: only voters announce changes, so a non-voter's hash may be out of date.
func (v *Voting) hasQuorum(view member.View, hash uint64, list []string) bool {
	having, neutral := 0, 0
	for _, name := range list {
		m := view.Get(name)
		theirs := v.peerOf(&m).version.Hash
		if name == v.self {
			theirs = v.version.Hash
		}
		switch {
		case !m.State.Live():
		case theirs == hash:
			having++
		case theirs == 0:
			neutral++
		}
	}
	return having > 0 && 2*(having+neutral) > len(list)
}

// noteHash schedules a fetch if a member has announced a list whose names are unknown.
func (v *Voting) noteHash(hash uint64) {
	if hash != 0 && hash != v.version.Hash && v.lists[hash] == nil {
		v.listsMissing = true
	}
}

// storeList remembers the names of a list that other members may have.
func (v *Voting) storeList(list []string) {
	if len(list) > 0 && v.lists != nil && len(v.lists) < maxLists {
		v.lists[Hash(list)], v.out.Recount = list, true
	}
}

// fetchLists asks one member for each unknown list, at most once per retryDelay, and forgets the lists that no live member has. It
// returns when to call it again.
//
// A member gives its list only to a node that it lists, so contact begins a few round trips after the two have listed each other. That
// takes a second longer if a call fails, or if this node has just asked for another list.
func (v *Voting) fetchLists(now time.Duration, view member.View) (next time.Duration) {
	if !v.listsMissing || len(v.list) == 0 {
		return member.Never
	}
	if now < v.fetchAt {
		return v.fetchAt
	}
	having := map[uint64][]string{}
	for m := range view.All() {
		if hash := v.peerOf(&m).version.Hash; m.State.Live() && hash != 0 && hash != v.version.Hash {
			having[hash] = append(having[hash], m.Name)
		}
	}
	maps.DeleteFunc(v.lists, func(hash uint64, _ []string) bool { return having[hash] == nil })
	maps.DeleteFunc(having, func(hash uint64, _ []string) bool { return v.lists[hash] != nil })
	v.listsMissing = len(having) > 0
	if !v.listsMissing {
		return member.Never
	}
	var members []string
	for _, hash := range slices.Sorted(maps.Keys(having)) {
		name := having[hash][v.rng.IntN(len(having[hash]))]
		// A list that has only just begun to differ is usually a step of ChangeVoters, which this node is about to take as well.
		if now-retryDelay >= v.peers[name].differsSince && len(v.lists)+len(members) < maxLists {
			members = append(members, name)
		}
	}
	v.askForLists(members)
	v.fetchAt = now + retryDelay
	return v.fetchAt
}

// askForLists asks members for their lists. It ends the retries of earlier calls, so that they do not pile up.
func (v *Voting) askForLists(members []string) {
	v.rounds = slices.DeleteFunc(v.rounds, func(r *round) bool { return r.fetches })
	v.rounds = append(v.rounds, &round{state: (&proposal{kind: kindQuery}).entry(), pending: members, fetches: true})
}
