package voters

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

// A change calls all members in each step, but waits only for voters. A non-voter that holds up a round is late: the steps go on without
// it, and it gets the last list directly. That is safe because the steps are safe whichever members are declared failed, and because
// taking the list that has the quorum gives no other list one.

const (
	// stepPatience is how long a round goes without an answer before it stops waiting for non-voters.
	stepPatience = time.Second
	// catchUpTime is how long failed calls to late members are repeated. One that has crashed is usually declared failed by then.
	catchUpTime = 10 * time.Second
)

// voterFilter returns a function that reports whether the next step may depend on a member: it is a voter of the goal, or of the list that
// has the quorum. Until the answers show exactly one such list, the voters of all lists count.
func (c *Change) voterFilter() func(name string) bool {
	lists := listsWithQuorum(c.lists)
	if len(lists) != 1 {
		lists = slices.Collect(maps.Values(c.lists))
	}
	isVoter := map[string]bool{}
	for _, list := range append(lists, c.goal) {
		for _, name := range list {
			isVoter[name] = true
		}
	}
	return func(name string) bool { return isVoter[name] }
}

// toCall returns the members that the next round calls. Voters come first, so that they do not queue behind members that are silent.
func (v *Voting) toCall(view member.View) []string {
	var voters, others []string
	for _, name := range v.others(view) {
		switch {
		case slices.Contains(v.change.late, name):
		case slices.Contains(v.list, name) || slices.Contains(v.change.goal, name):
			voters = append(voters, name)
		default:
			others = append(others, name)
		}
	}
	return append(voters, others...)
}

// unanswered returns the members that a round is waiting for, beginning with those that it has not called yet.
func (v *Voting) unanswered(r *round) []string {
	var called []string
	for _, c := range v.calls {
		if c.round == r {
			called = append(called, c.to)
		}
	}
	return slices.Concat(r.pending, r.failed, sorted(called))
}

// dropLate removes the non-voters from a round that has stalled.
func (v *Voting) dropLate(r *round) {
	late := slices.DeleteFunc(v.unanswered(r), r.change.voterFilter())
	r.pending, r.failed = without(r.pending, late...), without(r.failed, late...)
	for seq, c := range v.calls {
		if c.round == r && slices.Contains(late, c.to) {
			v.takeCall(seq)
		}
	}
	r.change.late = append(r.change.late, late...)
}

// catchUp gives the late members the goal, which all others have.
func (v *Voting) catchUp(now time.Duration) {
	c := v.change
	v.rounds = append(v.rounds, &round{state: c.lastProposal(), pending: slices.Clone(c.late), change: c, giveUpAt: now + catchUpTime})
}

// lastProposal returns the request to take the goal, with a new round number.
func (c *Change) lastProposal() []byte {
	c.round++
	return (&proposal{kind: kindFinish, ballot: c.ballot, round: c.round, names: c.goal}).entry()
}

// catchesUp reports whether catchUp has begun the round.
func (r *round) catchesUp() bool { return r.giveUpAt != 0 }

// describeWait returns an error that names the members that a change is waiting for, or nil.
func (v *Voting) describeWait(c *Change) error {
	i := slices.IndexFunc(v.rounds, func(r *round) bool { return r.change == c })
	switch {
	case i < 0 || len(v.unanswered(v.rounds[i])) == 0:
		return nil
	case v.rounds[i].catchesUp():
		return leftBehind(v.unanswered(v.rounds[i]))
	}
	return fmt.Errorf("waiting for %v to answer over TCP", sorted(v.unanswered(v.rounds[i])))
}

func leftBehind(names []string) error {
	return fmt.Errorf("the voters have changed, but the non-voters %v have not answered over TCP; call again to update them", sorted(names))
}
