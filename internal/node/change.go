package node

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
)

// A Change gives all living members another list of voters, one name at a time. Before a member takes a list, it promises to follow
// this change and no other one for a while, and says what its list is. So what follows is decided by lists that stay as they are:
//
//   - If one list has a majority, the next one has one name more or less. Both cannot have a majority: see voting. The one after that
//     begins when the next one has a majority, and then all older lists have lost theirs for good.
//   - If none has, because a change was interrupted, or several have, because they were given by hand, and all voters of all lists
//     have promised, any list may follow.
//
// A change may be interrupted at any time. Another one goes on from where it was.
type Change struct {
	turn
	round   uint32
	goal    []string
	lists   map[string][]string // of the members that have promised, and answered in this round
	old     []string            // members that cannot follow
	refused string              // a member that follows another change
	later   uint32              // the highest term of such changes
	Done    bool
	Err     error // why it has ended early
}

// Why a change of the voters ends early.
var (
	ErrOldRelease = errors.New("some members run a version that does not support voter changes")
	ErrTwoChanges = errors.New("another voter change was in progress within the last five seconds")
	ErrNoMajority = errors.New("too few voters are alive")
	ErrNoVoters   = errors.New("no member has a voter list")
)

// A turn orders all changes: each has a higher term than those that its member has heard of. Of two with the same term, that of the higher
// mark is later.
type turn struct{ term, by uint32 }

func (t turn) compare(u turn) int {
	return cmp.Or(cmp.Compare(t.term, u.term), cmp.Compare(t.by, u.by))
}

// A promise is to follow one change, and none with an earlier turn. So when all have promised to follow a change, it knows all lists that
// earlier ones have given, and they give no more.
type promise struct {
	turn
	first, latest uint32 // round of that change
	taken         bool   // we have taken a list from it
	until         time.Duration
}

// promiseTime is how long after a round we follow no later change, either. That only keeps changes from disturbing each other.
const promiseTime = 5 * time.Second

// lastTerm is the term that no change can outbid. Only a faulty peer gets there, since each change adds one.
const lastTerm = math.MaxUint32

// forgetLastTerm drops an expired promise for lastTerm, which would otherwise block all changes until the node restarts.
func (p *promise) forgetLastTerm(now time.Duration) {
	if p.term == lastTerm && now >= p.until {
		*p = promise{}
	}
}

// consider answers a proposal. We take a list only if we have promised in an earlier round: what follows was decided by our answer.
func (n *Node) consider(now time.Duration, p *proposal) proposal {
	held, answer := &n.voting.promise, proposal{kind: promises}
	held.forgetLastTerm(now)
	order := p.turn.compare(held.turn)
	switch {
	case p.kind == asks:
	case order == 0 && p.round >= held.latest:
		held.latest, held.until = p.round, now+promiseTime
		if p.kind != promises && p.round > held.first {
			held.taken = true
			n.Vote(now, p.names)
		}
		if p.kind == ends {
			held.until = now
		}
	case order > 0 && (now >= held.until || p.by == held.by || p.term == held.term && !held.taken):
		*held = promise{turn: p.turn, first: p.round, latest: p.round, until: now + promiseTime}
	default:
		answer.kind = refuses
	}
	answer.turn, answer.names = held.turn, n.voting.list
	return answer
}

// ChangeVoters begins to give all members another list of voters. The result is written to until it is Done.
func (n *Node) ChangeVoters(now time.Duration, names []string) *Change {
	c := &Change{goal: sorted(names), lists: map[string][]string{}}
	if !n.open || n.memberlist {
		c.Done, c.Err = true, errors.New("the node is not running, or uses memberlist's wire protocol")
		return c
	}
	if c.Err = CheckVoters(names); c.Err != nil {
		c.Done = true
		return c
	}
	if other := n.voting.change; other != nil {
		c.Done, c.Err = true, ErrTwoChanges
		return c
	}
	n.voting.change = c
	n.takeTurn(now)
	return c
}

// CheckVoters returns an error if a list is longer than a cluster can be, or has a name that no member can have.
func CheckVoters(names []string) error {
	if len(names) > MaxMembers {
		return fmt.Errorf("%d voters, the limit is %d", len(names), MaxMembers)
	}
	for _, name := range names {
		switch {
		case name == "":
			return errors.New("a voter's name is empty")
		case len(name) > member.MaxName:
			return fmt.Errorf("voter %.20q… has a name of %d bytes, the limit is %d", name, len(name), member.MaxName)
		case !member.Printable(name):
			return fmt.Errorf("voter %q contains invalid UTF-8 or unprintable characters", name)
		}
	}
	return nil
}

// takeTurn begins our change, after all others that we have heard of.
func (n *Node) takeTurn(now time.Duration) {
	c, self := n.voting.change, n.core.View().Self()
	n.voting.promise.forgetLastTerm(now)
	highest := max(c.later, n.voting.promise.term)
	if highest == lastTerm {
		c.Done, c.Err = true, fmt.Errorf("%w: %s has promised to follow the highest possible term", ErrTwoChanges, cmp.Or(c.refused, self.Name))
		n.StopChange(c)
		return
	}
	c.turn = turn{highest + 1, swim.Mark(self.Name, self.Stamp.Life)}
	c.refused = ""
	n.propose(now, promises, nil)
}

// StopChange ends a change of ours, wherever it is.
func (n *Node) StopChange(c *Change) {
	if n.voting.change == c {
		n.voting.change = nil
		n.voting.rounds = slices.DeleteFunc(n.voting.rounds, func(r *round) bool { return r.change == c })
	}
}

// propose begins a round of our change. This node considers the proposal, too.
func (n *Node) propose(now time.Duration, kind byte, names []string) {
	c := n.voting.change
	c.round++
	p := proposal{kind: kind, turn: c.turn, round: c.round, names: names}
	clear(c.lists)
	reply := n.consider(now, &p)
	c.hear(n.cfg.Name, &reply, true)
	n.beginRound(&round{entry: p.entry(), waits: n.others(), change: c})
}

// hear takes the answer of a member.
func (c *Change) hear(from string, p *proposal, told bool) {
	switch {
	case !told:
		c.old = append(c.old, from)
	case p.kind != promises:
		c.refused, c.later = from, max(c.later, p.term)
	default:
		c.lists[from] = p.names
	}
}

// continueChange goes on when all members have answered.
func (n *Node) continueChange(now time.Duration) {
	c, alive := n.voting.change, append(n.others(), n.cfg.Name)
	for name := range c.lists {
		if !slices.Contains(alive, name) {
			delete(c.lists, name)
		}
	}
	var next []string
	slices.Sort(c.old)
	switch {
	case len(c.old) > 0:
		c.Err = fmt.Errorf("%w: %v", ErrOldRelease, c.old)
	case c.refused != "" && c.later >= c.term: // it may be over by now
		n.takeTurn(now)
		return
	case c.refused != "":
		c.Err = fmt.Errorf("%w: %s is taking part in it", ErrTwoChanges, c.refused)
	case len(c.lists) < len(alive): // some have just come
		n.propose(now, promises, nil)
		return
	default:
		next, c.Err = nextVoters(c.lists, c.goal)
	}
	if c.Err != nil || next == nil {
		c.Done = true
		n.StopChange(c)
		return
	}
	kind := takes
	if slices.Equal(next, c.goal) {
		kind = ends
	}
	n.propose(now, kind, next)
}

// nextVoters returns the list that all members are to take next; nil if each has the goal. lists has those of the living members.
func nextVoters(lists map[string][]string, goal []string) (next []string, err error) {
	alive := func(name string) bool { _, is := lists[name]; return is }
	var having [][]string // lists with a majority
	done, free, some := true, true, false
	for _, list := range lists {
		done = done && slices.Equal(list, goal)
		free = free && !slices.ContainsFunc(list, func(voter string) bool { return !alive(voter) })
		some = some || len(list) > 0
		if !slices.ContainsFunc(having, func(l []string) bool { return slices.Equal(l, list) }) && hasMajority(lists, list) {
			having = append(having, list)
		}
	}
	switch {
	case done:
		return nil, nil
	case !some:
		return nil, ErrNoVoters
	case 2*count(goal, alive) <= len(goal):
		return nil, fmt.Errorf("%w for a quorum of %v", ErrNoMajority, goal)
	case len(having) == 1:
		return step(having[0], goal, alive), nil
	case free:
		return goal, nil
	}
	return nil, fmt.Errorf("%w, or their voter lists differ", ErrNoMajority)
}

// hasMajority reports whether more than half of the voters of a list have it, or have none.
func hasMajority(lists map[string][]string, list []string) bool {
	return 2*count(list, func(voter string) bool {
		theirs, alive := lists[voter]
		return alive && (len(theirs) == 0 || slices.Equal(theirs, list))
	}) > len(list)
}

func count(names []string, is func(string) bool) (sum int) {
	for _, name := range names {
		if is(name) {
			sum++
		}
	}
	return sum
}

// step returns a list with one name more or less, on the way to the goal. First go the dead and come the living, so that a list on the
// way has a majority if the first and the last one have.
func step(from, goal []string, alive func(string) bool) []string {
	var more, less []string
	for _, name := range goal {
		if !slices.Contains(from, name) {
			more = append(more, name)
		}
	}
	for _, name := range from {
		if !slices.Contains(goal, name) {
			less = append(less, name)
		}
	}
	dead := func(name string) bool { return !alive(name) }
	without := func(i int) []string {
		return slices.DeleteFunc(slices.Clone(from), func(name string) bool { return name == less[i] })
	}
	if i := slices.IndexFunc(less, dead); i >= 0 {
		return without(i)
	}
	if i := slices.IndexFunc(more, alive); i >= 0 {
		return sorted(append(slices.Clone(from), more[i]))
	}
	if len(less) > 0 {
		return without(0)
	}
	if len(more) > 0 {
		return sorted(append(slices.Clone(from), more[0]))
	}
	return goal // some members do not have it yet
}
