package node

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
	confirmed  bool          // the rival has outlasted settleVotes, so it is not a step of ChangeVoters

	lists        map[uint64][]string // other members' lists, by mark
	listsMissing bool                // a member may have a list that is not in lists
	fetchAt      time.Duration       // the earliest time to ask for such lists
}

// maxLists is how many lists of other members a node stores.
const maxLists = 1 << 8

// ConflictingVoters returns another voter list that has a quorum of live members, or nil. While there is one, this node has no quorum.
func (n *Node) ConflictingVoters() []string {
	if !n.voting.confirmed {
		return nil
	}
	return n.voting.rival
}

// VotersStableFor returns how long this node has had its voter list without a conflict. It is zero while another list has a quorum.
func (n *Node) VotersStableFor(now time.Duration) time.Duration {
	if n.voting.rival != nil {
		return 0
	}
	return now - n.voting.stableSince
}

// checkConflict looks for a rival list, and tells the quorum machine whether there is a conflict.
func (n *Node) checkConflict(now time.Duration) {
	v, rival := &n.voting, n.findRival()
	switch {
	case rival != nil && v.rival == nil:
		v.rivalSince = now
	case rival == nil && v.confirmed:
		v.stableSince = now // a lease granted under the rival list may still be held
	}
	confirmAt := v.rivalSince + settleVotes
	v.rival, v.confirmed = rival, rival != nil && now >= confirmAt
	if rival != nil && !v.confirmed {
		v.recount = min(v.recount, confirmAt)
	}
	n.Quorum.HandleConflict(now, v.confirmed)
}

// findRival returns a list other than ours that has a quorum, or nil.
func (n *Node) findRival() []string {
	v := &n.voting
	if !n.open || len(v.list) == 0 || len(v.lists) == 0 {
		return nil
	}
	for _, mark := range slices.Sorted(maps.Keys(v.lists)) {
		if mark != v.mark && n.hasQuorum(mark, v.lists[mark]) {
			return v.lists[mark]
		}
	}
	return nil
}

// hasQuorum reports whether more than half of another list's voters are alive and count for it. Voters that announce no list count for
// every list, but at least one voter must have this one: only voters announce changes, so a non-voter's mark may be out of date.
func (n *Node) hasQuorum(mark uint64, list []string) bool {
	having, neutral := 0, 0
	for _, name := range list {
		m := n.core.View().Get(name)
		if !m.State.Live() || name == n.cfg.Name {
			continue
		}
		switch n.markOfMember(&m) {
		case mark:
			having++
		case 0:
			neutral++
		}
	}
	return having > 0 && 2*(having+neutral) > len(list)
}

// markOfMember returns the mark of the list that a member's current process has announced, or 0.
func (n *Node) markOfMember(m *member.Member) uint64 {
	if k := n.known[m.Name]; k.life == m.Stamp.Life {
		return k.voters.mark
	}
	return 0
}

// noteMark schedules a fetch if a member has announced a list whose names are unknown.
func (v *voting) noteMark(mark uint64) {
	if mark != 0 && mark != v.mark && v.lists[mark] == nil {
		v.listsMissing = true
	}
}

// storeList remembers the names of a list that other members may have.
func (v *voting) storeList(now time.Duration, list []string) {
	if len(list) > 0 && v.lists != nil && len(v.lists) < maxLists {
		v.lists[markOf(list)], v.recount = list, now
	}
}

// fetchLists asks one member for each unknown list, at most once per callAgain, and forgets the lists that no live member has. It
// returns when to call it again.
func (n *Node) fetchLists(now time.Duration) (next time.Duration) {
	v := &n.voting
	if !v.listsMissing || len(v.list) == 0 {
		return member.Never
	}
	if now < v.fetchAt {
		return v.fetchAt
	}
	having := map[uint64][]string{}
	for m := range n.core.View().All() {
		if mark := n.markOfMember(&m); m.State.Live() && mark != 0 && mark != v.mark {
			having[mark] = append(having[mark], m.Name)
		}
	}
	maps.DeleteFunc(v.lists, func(mark uint64, _ []string) bool { return having[mark] == nil })
	maps.DeleteFunc(having, func(mark uint64, _ []string) bool { return v.lists[mark] != nil })
	if v.listsMissing = len(having) > 0; !v.listsMissing {
		return member.Never
	}
	var members []string
	for _, mark := range slices.Sorted(maps.Keys(having)) {
		name := having[mark][n.rng.IntN(len(having[mark]))]
		// A list that has only just begun to differ is usually a step of ChangeVoters, which this node is about to take as well.
		if now-callAgain >= n.known[name].differs && len(v.lists)+len(members) < maxLists {
			members = append(members, name)
		}
	}
	n.askForLists(members)
	v.fetchAt = now + callAgain
	return v.fetchAt
}

// askForLists asks members for their lists. It ends the retries of earlier calls, so that they do not pile up.
func (n *Node) askForLists(members []string) {
	v := &n.voting
	v.rounds = slices.DeleteFunc(v.rounds, func(r *round) bool { return r.fetch })
	n.beginRound(&round{entry: (&proposal{kind: asks}).entry(), waits: members, fetch: true})
}
