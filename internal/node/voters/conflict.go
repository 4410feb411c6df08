package voters

import (
	"maps"
	"slices"
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

// Voter lists that were not derived from each other by ChangeVoters can each have a quorum: stale configuration, or SetVoters, can
// give a, b the list {a, b, c} while d, e have {c, d, e}. A node that sees a quorum for a rival list gives up its own quorum. Both
// sides apply the rule, so neither has to know which list is right, and one side that notices is enough.
type conflict struct {
	rival      []string      // another list that has a quorum of live members; nil if there is none
	rivalSince time.Duration // since when there has been a rival without interruption
	confirmed  bool          // the rival has outlasted settleTime, so it is not a step of ChangeVoters

	lists        map[uint64][]string // other members' lists, by hash
	listsMissing bool                // a member may have a list that is not in lists
	fetchAt      time.Duration       // the earliest time to ask for such lists
}

// maxLists is how many lists of other members a node stores.
const maxLists = 1 << 8

// Conflict returns another voter list that has a quorum of live members, or nil. While there is one, this node has no quorum.
func (v *Voting) Conflict() []string {
	if !v.confirmed {
		return nil
	}
	return v.rival
}

// StableFor returns how long this node has had its voter list without a conflict. It is zero while another list has a quorum.
func (v *Voting) StableFor(now time.Duration) time.Duration {
	if v.rival != nil {
		return 0
	}
	return now - v.stableSince
}

// CheckConflict looks for a rival list. It reports whether there is a conflict, and when to call it again.
func (v *Voting) CheckConflict(now time.Duration, view member.View) (conflict bool, next time.Duration) {
	rival := v.findRival(view)
	switch {
	case rival != nil && v.rival == nil:
		v.rivalSince = now
	case rival == nil && v.confirmed:
		v.stableSince = now // a lease granted under the rival list may still be held
	}
	confirmAt := v.rivalSince + settleTime
	v.rival, v.confirmed = rival, rival != nil && now >= confirmAt
	if rival != nil && !v.confirmed {
		return false, confirmAt
	}
	return v.confirmed, member.Never
}

// findRival returns a list other than ours that has a quorum, or nil.
func (v *Voting) findRival(view member.View) []string {
	if len(v.list) == 0 || len(v.lists) == 0 {
		return nil
	}
	for _, hash := range slices.Sorted(maps.Keys(v.lists)) {
		if hash != v.version.Hash && v.hasQuorum(view, hash, v.lists[hash]) {
			return v.lists[hash]
		}
	}
	return nil
}

// hasQuorum reports whether more than half of another list's voters are alive and count for it. Voters that announce no list count for
// every list, but at least one voter must have this one: only voters announce changes, so a non-voter's hash may be out of date.
func (v *Voting) hasQuorum(view member.View, hash uint64, list []string) bool {
	having, neutral := 0, 0
	for _, name := range list {
		m := view.Get(name)
		if !m.State.Live() || name == v.self {
			continue
		}
		switch v.peerOf(&m).version.Hash {
		case hash:
			having++
		case 0:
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
