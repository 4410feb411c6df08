package node

import (
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/fields"
	"github.com/nekton-go/nekton/internal/node/entries"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/types"
)

// Each node has a list of voters, and a voter counts for it only while it has the same list. So two lists L and M of which M has one
// name more cannot both have a majority:
//
//	Each voter has one list, so those of L and those of M are different members, together at most |M| = |L|+1.
//	Two majorities are at least (⌊|L|/2⌋+1) + (⌊(|L|+1)/2⌋+1) = |L|+2 members.
//
// Voters without a list and those that do not tell theirs count for everybody. They are on one side of a cut only, where L and M
// have a voter in common in any two majorities.
type voting struct {
	list []string // sorted
	ballot
	voter   bool          // this node was on the list at some time, so others may count on it
	recount time.Duration // when to count the votes again
	promise promise
	fresh   time.Duration // until then, members that come may have heard of the list before
	change  *Change       // of ours, while it is under way
	rounds  []*round
	calls   map[uint32]call // by the number of the ping

	stableSince time.Duration // when the list last changed, or a conflict ended
	conflict
}

// begin is what is left of it when the node becomes a member.
func (v *voting) begin() voting {
	return voting{list: v.list, ballot: v.ballot, voter: v.voter, calls: map[uint32]call{},
		stableSince: v.stableSince, conflict: conflict{lists: map[uint64][]string{}}}
}

// A ballot says which list a member has.
type ballot struct {
	number uint32 // of lists that it has had
	mark   uint64
}

// markOf is how members compare their lists: the sum of the places of all names, 0 for an empty list.
func markOf(list []string) (mark uint64) {
	for _, name := range list {
		mark += member.Hash(name)
	}
	if mark == 0 && len(list) > 0 {
		return 1
	}
	return mark
}

// sorted returns a list in which each name stands once.
func sorted(names []string) []string {
	list := slices.Clone(names)
	slices.Sort(list)
	return slices.DeleteFunc(slices.Compact(list), func(name string) bool { return name == "" })
}

// settleVotes is how long a voter still counts when its list or ours has changed. A change of the voters reaches all members within
// this time, and none of them loses its majority meanwhile.
const settleVotes = 3 * time.Second

// Vote gives this node a list of voters, and tells the others.
func (n *Node) Vote(now time.Duration, names []string) {
	v, list := &n.voting, sorted(names)
	if slices.Equal(list, v.list) {
		return
	}
	before := n.voting
	v.list, v.ballot = list, ballot{v.ballot.number + 1, markOf(list)}
	v.stableSince, v.rivalSince, v.listsMissing = now, now, true
	v.storeList(now, before.list)
	for name, k := range n.known {
		k.compare(now, before.mark, v.mark, k.voters.mark)
		n.known[name] = k
	}
	updates := map[types.NodeId]types.NodeUpdate{}
	for _, name := range list {
		updates[types.NodeId(name)] = types.NodeUpdate{QuorumMember: true}
	}
	n.SetVoters(now, updates)
	if v.voter = v.voter || slices.Contains(list, n.cfg.Name); v.voter {
		v.rounds = slices.DeleteFunc(v.rounds, func(r *round) bool { return r.change == nil })
		if others := n.others(); len(others) > 0 {
			v.fresh = now + settleVotes
			n.tellVoters(others)
		}
	}
}

// tellVoters tells members which list we have.
func (n *Node) tellVoters(members []string) {
	if !n.memberlist {
		own := n.ownAccount()
		n.beginRound(&round{entry: entries.Append(nil, entries.Account, own.append(nil)), waits: members})
	}
}

// tellReturned tells a member which list we have, if it has heard of another one: it was here before, or has met us before we have
// met it. If the member has not said yet that it tells its own, nothing is sent, and this is called again when it has.
func (n *Node) tellReturned(now time.Duration, name string, before bool) {
	v := &n.voting
	v.noteMark(n.known[name].voters.mark)
	if v.number > 1 && (before || now < v.fresh) && v.voter {
		n.tellVoters([]string{name})
	}
}

// VoterList returns the voters of this node.
func (n *Node) VoterList() []string { return n.voting.list }

// others are the names of the living members besides this node.
func (n *Node) others() (names []string) {
	if !n.open {
		return nil
	}
	for m := range n.core.View().All() {
		if m.State.Live() && m.Name != n.cfg.Name {
			names = append(names, m.Name)
		}
	}
	return names
}

// compare notes that our list or that of a member has changed, and since when they differ. before is our list until now.
func (k *knowledge) compare(now time.Duration, before, ours, theirs uint64) {
	agreed := before != 0 && before == k.voters.mark && !k.gone
	switch {
	case ours == 0 || theirs == 0 || ours == theirs:
		k.differs = member.Never
	case agreed:
		k.differs = now
	case k.differs == member.Never: // they have never had the same list
		k.differs = now - settleVotes
	}
}

// votesForOthers reports whether a member has had other voters than we for a while.
func (n *Node) votesForOthers(now time.Duration, id types.NodeId) bool {
	k, ok := n.known[string(id)]
	if !ok || k.differs == member.Never || k.life != n.core.View().Get(string(id)).Stamp.Life {
		return false
	}
	if end := k.differs + settleVotes; now < end {
		n.voting.recount = min(n.voting.recount, end)
		return false
	}
	return true
}

// countVotes tells quorum which of the living voters do not vote for us.
func (n *Node) countVotes(now time.Duration) {
	n.voting.recount = member.Never
	n.Quorum.HandleApart(now, func(id types.NodeId) bool {
		return n.isApart(now, id) || n.open && !n.memberlist && n.votesForOthers(now, id)
	})
	n.checkConflict(now)
}

// OtherVoters returns, by member name, the lists of live members that have differed from ours for a while, as far as they are known.
//
// A non-voter does not announce a new list, so it may have changed along with ours. Such members are left out until they have answered
// since then, and each call asks one of them.
func (n *Node) OtherVoters(now time.Duration) map[string][]string {
	v, lists := &n.voting, map[string][]string{}
	var unverified []string
	for m := range n.core.View().All() {
		list := v.lists[n.markOfMember(&m)]
		if list == nil || !m.State.Live() || !n.votesForOthers(now, types.NodeId(m.Name)) {
			continue
		}
		_, isVoter := slices.BinarySearch(list, m.Name)
		if isVoter || v.number == 1 || n.known[m.Name].toldAt >= v.stableSince+settleVotes {
			lists[m.Name] = list
		} else {
			unverified = append(unverified, m.Name)
		}
	}
	if len(unverified) > 0 {
		n.askForLists([]string{unverified[n.rng.IntN(len(unverified))]})
	}
	return lists
}

// A proposal is what members say to each other about their lists:
//
//	kind 1 │ term 4 │ by 4 │ round 4 │ name │ name …
//
// The one that changes the voters proposes, and all others answer with their lists.
type proposal struct {
	kind byte
	turn
	round uint32 // of the change
	names []string
}

const (
	asks     byte = iota // what is your list?
	promises             // follow nobody else for a while; as an answer: yes
	takes                // take this list, if you have promised before
	ends                 // the same, and then you are free
	refuses              // as an answer: I follow somebody else
)

func (p *proposal) entry() []byte {
	b := []byte{p.kind}
	for _, number := range []uint32{p.term, p.by, p.round} {
		b = binary.BigEndian.AppendUint32(b, number)
	}
	for _, name := range p.names {
		b = fields.Append(b, name)
	}
	return entries.Append(nil, entries.Proposal, b)
}

// proposalIn returns the proposal in the state of a frame.
func proposalIn(state []byte) (p proposal, ok bool) {
	b, ok := entries.Find(state, entries.Proposal)
	r := fields.Reader{B: b}
	p = proposal{kind: r.Byte(), turn: turn{r.Uint32(), r.Uint32()}, round: r.Uint32()}
	for len(r.B) > 0 && !r.Bad {
		if len(p.names) == MaxMembers {
			return proposal{}, false
		}
		p.names = append(p.names, r.Text())
	}
	p.names = sorted(p.names)
	return p, ok && !r.Bad
}

// A round brings the same to several members, with pings on streams, until each has answered or is gone.
type round struct {
	entry  []byte   // of the state
	waits  []string // who has to get it
	failed []string // who has not answered, and gets it again later
	again  time.Duration
	open   int
	change *Change // that it belongs to
	fetch  bool    // it asks for lists: see askForLists
}

// A call is a ping of a round.
type call struct {
	*round
	to  string
	end time.Duration // when we give it up
}

const (
	maxCalls     = 8               // of a round at a time. The engine leaves out pings if there are many
	callPatience = 3 * time.Second // an answer takes no longer, or is lost
	callAgain    = time.Second     // after a failure
)

func (n *Node) beginRound(r *round) { n.voting.rounds = append(n.voting.rounds, r) }

// continueRounds adds the pings that are due, and returns when there are more.
func (n *Node) continueRounds(now time.Duration, ready *swim.Ready) (next time.Duration) {
	v := &n.voting
	next = n.fetchLists(now)
	if len(v.rounds) == 0 {
		clear(v.calls)
		return next
	}
	for _, seq := range slices.Sorted(maps.Keys(v.calls)) { // those that fail are called again in this order
		if c := v.calls[seq]; now < c.end {
			next = min(next, c.end)
		} else {
			n.endCall(now, seq, false)
		}
	}
	for i := 0; i < len(v.rounds); {
		r := v.rounds[i]
		if at, over := n.continueRound(now, r, ready); !over {
			next = min(next, at)
			i++
			continue
		}
		v.rounds = slices.Delete(v.rounds, i, i+1)
		if r.change != nil {
			n.continueChange(now) // which may begin and end others
			i = 0
		}
	}
	return next
}

func (n *Node) continueRound(now time.Duration, r *round, ready *swim.Ready) (next time.Duration, over bool) {
	if now >= r.again {
		r.waits, r.failed = append(r.waits, r.failed...), nil
	}
	view := n.core.View()
	for len(r.waits) > 0 && r.open < maxCalls {
		m := view.Get(r.waits[0])
		r.waits = r.waits[1:]
		if !m.State.Live() || r.change == nil && !n.Knows(m.Name, tellsVoters) {
			continue
		}
		seq := n.rng.Uint32()
		r.open++
		n.voting.calls[seq] = call{r, m.Name, now + callPatience}
		ready.Dials = append(ready.Dials, entries.Ping(view, &m, seq, r.entry))
	}
	switch {
	case r.open > 0:
		return now + callPatience, false
	case len(r.failed) > 0:
		return r.again, false
	}
	return 0, true
}

// endCall notes that a ping of a round was answered, or that it was not.
func (n *Node) endCall(now time.Duration, seq uint32, answered bool) (c call, ok bool) {
	if c, ok = n.voting.calls[seq]; ok {
		delete(n.voting.calls, seq)
		if c.open--; !answered {
			c.failed, c.again = append(c.failed, c.to), now+callAgain
		}
	}
	return c, ok
}

// hearPing handles the account in a ping over TCP, and answers its proposal if the sender is a listed, live member.
func (n *Node) hearPing(now time.Duration, f, answer *swim.Frame) {
	sender := n.core.View().Get(f.From.Name)
	if sender.Stamp.Life != f.From.Stamp.Life || f.From.Name == n.cfg.Name || answer.Kind == 0 {
		return
	}
	if b, ok := entries.Find(f.State, entries.Account); ok {
		told := parseAccount(b, "")
		n.learn(now, f.From.Name, &told)
	}
	if !sender.State.Live() {
		return
	}
	if p, ok := proposalIn(f.State); ok {
		reply := n.consider(now, &p)
		answer.State = append(answer.State, reply.entry()...)
	}
}

// hearAck takes the answer to a ping of a round.
func (n *Node) hearAck(now time.Duration, dial *swim.Dial, f *swim.Frame) {
	c, ok := n.endCall(now, dial.First.Seq, true)
	if !ok {
		return
	}
	p, told := proposalIn(f.State)
	if !told && n.Knows(c.to, tellsVoters) && c.change != nil { // it has not met us yet
		c.failed, c.again = append(c.failed, c.to), now+callAgain
		return
	}
	if told && c.fetch {
		n.voting.storeList(now, p.names)
	}
	if c.change != nil && c.change == n.voting.change {
		c.change.hear(c.to, &p, told)
	}
}
