package lease

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// The exhaustive check explores every order of requests, voter changes, restarts and clock ticks, breadth first. Voters run the real
// lender; candidates and ChangeVoters are modelled here. docs/internals/leases.md says what it leaves out.
//
// Time is relative, so the state space is finite although the length of a run and the number of voter changes are unbounded. The TTL is
// MaxTerm. Where tokens are checked, the number of acquisitions is bounded, and node a's wall clock is ahead by one tick less than a TTL.
//
// The regular tests explore about 100,000 states in each of three configurations: the lists a, ab and b with and without tokens, and abc
// with two restarts. The long run explores one to six million states in each of seven more, with up to five lists, five ticks per TTL,
// three restarts, or three acquisitions with tokens. It prints each configuration and its count:
//
//	NEKTON_LONG=1 GOGC=200 go test ./lease -run Exhaustively -timeout 30m -v   # 216 s of CPU and 2.2 GB on an AMD EPYC
//
// The check finds two holders if a voter notices a change of its list only when it gets a request, which make mutants repeats, or if round
// 2 is exempt from the quiet period, which takes five lists.

// bounds are the size of one exploration. The length of a run and the number of voter changes are not bounded.
type bounds struct {
	lists        string // that the voters may have. The first is the initial one
	ticks        uint8  // per MaxTerm, which is also the TTL
	restarts     uint8
	acquisitions uint8 // that reach the second round. Zero: any number, and tokens are not checked
	skew         uint8 // ticks by which the wall clock of node a is ahead
	countsAll    bool  // a holder counts every renewal of a restarted voter, without rule C5
}

func TestExhaustivelyOneHolderAndIncreasingTokens(t *testing.T) {
	testkit.SkipIfShort(t)
	all := []bounds{
		{lists: "a ab b", ticks: 2, restarts: 1},
		{lists: "a ab b", ticks: 2, acquisitions: 2, skew: 1},
		{lists: "abc", ticks: 3, restarts: 2},
	}
	if os.Getenv("NEKTON_LONG") != "" {
		all = append(all,
			bounds{lists: "a ab b", ticks: 5, restarts: 1},
			bounds{lists: "a ab b", ticks: 2, restarts: 1, acquisitions: 3, skew: 1},
			bounds{lists: "a ab b", ticks: 3, restarts: 1, acquisitions: 2, skew: 2},
			bounds{lists: "abc", ticks: 3, restarts: 2, acquisitions: 3, skew: 2},
			bounds{lists: "abc", ticks: 4, restarts: 3},
			bounds{lists: "abc ab a", ticks: 2, restarts: 1},
			bounds{lists: "abc ab a bc c", ticks: 2},
		)
	}
	for _, b := range all {
		t.Run(fmt.Sprint(b), func(t *testing.T) {
			states, violation := explore(b)
			if violation != "" {
				t.Fatalf("%+v:\n%s", b, violation)
			}
			t.Logf("%d states", states)
		})
	}
}

// Outside the assumptions the check does find a violation.
func TestExhaustivelyTokensFallIfAClockIsTooFarAhead(t *testing.T) {
	_, violation := explore(bounds{lists: "a ab b", ticks: 2, acquisitions: 2, skew: 3})
	if !strings.Contains(violation, "token has not increased") {
		t.Errorf("got %q", violation)
	}
}

// Two voters grant the lease to a candidate, restart, and renew for the holder. The third then grants the delayed round 2.
//
// For example, c grants N round 1, restarts and renews for H. Then a grants N both rounds, restarts and renews for H. Finally b's grant to
// H expires, and b grants N's delayed round 2. Counting round 2 only from the voters of round 1 would depend on every candidate's release,
// which a restarted voter cannot know. C5 depends only on the holder.
func TestExhaustivelyTwoHoldersIfEveryRenewalOfARestartedVoterCounts(t *testing.T) {
	testkit.SkipIfShort(t)
	_, violation := explore(bounds{lists: "abc", ticks: 3, restarts: 2, countsAll: true})
	if t.Log(violation); !strings.Contains(violation, "two holders") || strings.Count(violation, "restarts") != 2 {
		t.Error("want two holders after two restarts")
	}
}

const maxNodes = 3

// A world is one state of the model.
type world struct {
	nodes        [maxNodes]modelNode
	candidates   [2]modelCandidate
	proposed     nodeSet // the current step of ChangeVoters
	restarts     uint8
	acquisitions uint8
	lastToken    int32 // of the latest holder
}

type modelNode struct {
	lender    lenderID
	list      nodeSet
	stableFor uint8 // in ticks, at most MaxTerm
}

type phase uint8

const (
	idle phase = iota
	firstRound
	secondRound
	holding
)

// A modelCandidate has the state of a [candidate]. Times are ages in ticks.
type modelCandidate struct {
	phase         phase
	list, granted nodeSet // of the round, or of the latest renewal
	unbroken      nodeSet // the voters whose grant to the holder was valid at their latest start
	began, second uint8
	renewed       [maxNodes]uint8 // of the voters in granted
	token         int32           // in the first round, the highest so far
}

// A step is one transition, for the trace.
type step struct {
	format          uint8
	node, candidate uint8
	list            nodeSet
}

const (
	stepTick = iota
	stepPropose
	stepAdopt
	stepRestart
	stepRelease
	stepAsk // plus the phase of the candidate
)

func (s step) String() string {
	formats := []string{
		"one tick passes", "ChangeVoters proposes {list}", "{node} adopts {list}", "{node} restarts", "{candidate} releases",
		"{candidate} asks {node} in round 1", "{candidate} asks {node} in round 1", "{candidate} asks {node} in round 2",
		"{candidate} renews with {node}",
	}
	return strings.NewReplacer("{list}", fmt.Sprint(s.list.names()), "{node}", nodeName(int(s.node)),
		"{candidate}", candidateID(int(s.candidate))).Replace(formats[s.format])
}

// An explorer holds the states that have been reached.
type explorer struct {
	bounds
	lenders *lenders
	lists   []nodeSet
	members nodeSet
	usable  uint8 // a candidate's age at which it has expired

	seen      map[world]struct{}
	queue     []visit
	current   int32 // the index in queue that is being expanded
	violation string
}

type visit struct {
	world  world
	parent int32
	step   step
}

// explore returns the number of reachable states, or the shortest run that violates an invariant.
func explore(b bounds) (states int, violation string) {
	tick := (MaxTerm/time.Duration(b.ticks) + time.Millisecond - 1).Truncate(time.Millisecond)
	e := &explorer{bounds: b, lenders: newLenders(tick), seen: map[world]struct{}{}}
	e.usable = uint8(((&candidate{ttl: MaxTerm}).usable() + tick - 1) / tick)
	for names := range strings.FieldsSeq(b.lists) {
		var list nodeSet
		for _, name := range names {
			list |= 1 << (name - 'a')
		}
		e.lists, e.members = append(e.lists, list), e.members|list
	}
	first := world{proposed: e.lists[0]}
	for i := range first.nodes {
		first.nodes[i] = modelNode{e.lenders.started(MaxTerm), e.lists[0], b.ticks}
	}
	e.reach(first, step{})
	for ; int(e.current) < len(e.queue) && e.violation == ""; e.current++ {
		e.expand(e.queue[e.current].world)
	}
	return len(e.queue), e.violation
}

func (e *explorer) reach(w world, by step) {
	if _, seen := e.seen[w]; !seen {
		e.seen[w], e.queue = struct{}{}, append(e.queue, visit{w, e.current, by})
	}
}

// fail records the run that has led to the current state, and its last step.
func (e *explorer) fail(last step, what string) {
	lines := []string{last.String() + ": " + what}
	for i := e.current; i > 0; i = e.queue[i].parent {
		lines = append(lines, e.queue[i].step.String())
	}
	slices.Reverse(lines)
	e.violation = strings.Join(lines, "\n")
}

// expand reaches every successor of a state.
func (e *explorer) expand(w world) {
	e.reach(e.tick(w), step{format: stepTick})
	e.changeVoters(w)
	for node := range maxNodes {
		if !e.members.has(node) {
			continue
		}
		if next := w; w.restarts < e.restarts {
			e.restart(&next, node)
			e.reach(next, step{format: stepRestart, node: uint8(node)})
		}
		for c := range w.candidates {
			e.ask(w, c, node)
		}
	}
	for c := range w.candidates {
		if w.candidates[c].phase != idle {
			e.reach(e.release(w, c), step{format: stepRelease, candidate: uint8(c)})
		}
	}
}

// restart replaces a voter's process, and notes for each holder what [holder.countsLocked] works out from the uptime.
func (e *explorer) restart(w *world, node int) {
	w.restarts++
	w.nodes[node].lender = e.lenders.started(0)
	for i := range w.candidates {
		if c := &w.candidates[i]; c.phase == holding {
			c.unbroken = c.unbroken&^(1<<node) | c.granted&(1<<node)
		}
	}
}

// changeVoters lets any node adopt the proposed list. Once that has a quorum, a list with one name more or less may be proposed.
func (e *explorer) changeVoters(w world) {
	var adopted nodeSet
	for node, n := range w.nodes {
		if next := w; n.list == w.proposed {
			adopted |= 1 << node
		} else if e.members.has(node) {
			next.nodes[node].list, next.nodes[node].stableFor = w.proposed, 0
			e.reach(next, step{format: stepAdopt, node: uint8(node), list: w.proposed})
		}
	}
	for _, list := range e.lists {
		if next := w; adopted.isQuorumOf(w.proposed) && (list^w.proposed).size() == 1 {
			next.proposed = list
			e.reach(next, step{format: stepPropose, list: list})
		}
	}
}

// tick advances all clocks. A candidate whose time is over gives up.
func (e *explorer) tick(w world) world {
	for i := range w.nodes {
		n := &w.nodes[i]
		n.lender, n.stableFor = e.lenders.afterTick(n.lender), min(n.stableFor+1, e.ticks)
		if e.lenders.states[n.lender].readyAt == modelNow { // it no longer matters, so states repeat sooner
			w.candidates[0].unbroken &^= 1 << i
			w.candidates[1].unbroken &^= 1 << i
		}
	}
	w.lastToken = e.older(w.lastToken)
	for i := range w.candidates {
		c := &w.candidates[i]
		if c.phase == idle {
			continue
		}
		c.began, c.token = c.began+1, e.older(c.token)
		if c.phase == secondRound && c.granted != 0 {
			c.second++
		}
		for node := range c.renewed {
			if c.phase != holding || !c.granted.has(node) {
				continue
			}
			if c.renewed[node]++; c.renewed[node] >= e.usable {
				c.granted, c.renewed[node] = c.granted&^(1<<node), 0
			}
		}
		if c.began >= e.usable {
			w = e.release(w, i)
		}
	}
	return w
}

// older returns a token relative to the clock one tick later. Those that no candidate can still choose are all 1.
func (e *explorer) older(token int32) int32 {
	if aged := int64(token) - e.lenders.tick.Milliseconds(); aged > modelWall-MaxTerm.Milliseconds() {
		return int32(aged)
	}
	return min(token, 1)
}

// release ends an attempt. Every voter hears of it at once: a lost release would only cause more refusals.
func (e *explorer) release(w world, c int) world {
	for i := range w.nodes {
		w.nodes[i].lender = e.lenders.answer(call{lender: w.nodes[i].lender, candidate: uint8(c), release: true}).lender
	}
	w.candidates[c] = modelCandidate{}
	return w
}

// ask delivers the next request of a candidate to a voter. An attempt or a renewal may use any list that this voter would accept, and
// counts from the latest moment at which it can have been sent.
func (e *explorer) ask(w world, who, node int) {
	c, n := &w.candidates[who], &w.nodes[node]
	by := step{format: stepAsk + uint8(c.phase), node: uint8(node), candidate: uint8(who)}
	request := call{lender: n.lender, voters: n.list, asks: c.list, stableFor: n.stableFor, candidate: uint8(who)}
	if c.phase == idle || c.phase == holding {
		request.asks = n.list
	}
	if c.phase >= secondRound {
		request.token, request.renewal = c.token, c.phase == holding
	}
	if node == 0 {
		request.skew = e.skew
	}
	if !request.asks.has(node) || c.phase != holding && c.granted.has(node) {
		return
	}
	out := e.lenders.answer(request)
	if request.renewal { // V4: a batch leads to the same state, so the runs with batches are those without
		request.inBatch = true
		if batched := e.lenders.answer(request); batched != out {
			e.fail(by, fmt.Sprintf("the outcome is %+v alone, but %+v in a batch", out, batched))
		}
	}
	switch n.lender = out.lender; {
	case !out.granted:
	case c.phase == holding && out.isQuiet && !c.unbroken.has(node) && !e.countsAll:
	case c.phase == holding:
		c.countRenewal(node, request.asks)
	case c.phase == secondRound:
		if c.granted |= 1 << node; c.granted.isQuorumOf(c.list) {
			e.beginHolding(&w, who, by)
		}
	default:
		c.phase, c.list, c.granted = firstRound, request.asks, c.granted|1<<node
		if !e.countFirstRound(&w, c, out.token) {
			return
		}
	}
	e.reach(w, by)
}

// countFirstRound chooses the token once a quorum has granted. It returns false if that would exceed the bounds.
func (e *explorer) countFirstRound(w *world, c *modelCandidate, reported int32) bool {
	if e.acquisitions > 0 {
		c.token = max(c.token, reported)
	}
	if !c.granted.isQuorumOf(c.list) {
		return true
	}
	c.phase, c.granted, c.token = secondRound, 0, c.token+1
	if e.acquisitions > 0 {
		w.acquisitions++
	}
	return w.acquisitions <= e.acquisitions
}

// beginHolding checks the invariants.
func (e *explorer) beginHolding(w *world, who int, by step) {
	c := &w.candidates[who]
	*c = modelCandidate{phase: holding, began: c.second, token: c.token}
	if w.candidates[1-who].phase == holding {
		e.fail(by, "two holders")
	}
	if e.acquisitions == 0 {
		return
	}
	if c.token <= w.lastToken {
		e.fail(by, "the token has not increased")
	}
	w.lastToken = c.token
}

// countRenewal is the arithmetic of [holder.extend].
func (c *modelCandidate) countRenewal(node int, list nodeSet) {
	if c.list != list {
		c.list, c.granted, c.renewed = list, 0, [maxNodes]uint8{}
	}
	c.granted, c.renewed[node] = c.granted|1<<node, 0
	for age := range c.began {
		var since nodeSet
		for i, renewed := range c.renewed {
			if c.granted.has(i) && renewed <= age {
				since |= 1 << i
			}
		}
		if since.isQuorumOf(list) {
			c.began = age
			return
		}
	}
}
