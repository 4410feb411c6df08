package lease

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/bits"
	"time"

	"github.com/nekton-go/nekton"
)

// The real lender, as a finite state machine for the exhaustive check. Time is relative: every request arrives at modelNow, and a tick
// moves the lender's deadlines and token into the past. So states repeat, and runs of any length have finitely many.

const (
	modelNow  = time.Hour // on the monotonic clock, and on the slowest wall clock
	modelWall = int64(modelNow / time.Millisecond)
	modelName = "job"
)

// A nodeSet is a voter list, or some of its voters. Bit 0 is node a.
type nodeSet uint8

func (s nodeSet) has(node int) bool { return s>>node&1 == 1 }

func (s nodeSet) size() int { return bits.OnesCount8(uint8(s)) }

func (s nodeSet) isQuorumOf(list nodeSet) bool { return 2*(s&list).size() > list.size() }

func (s nodeSet) names() (names []string) {
	for node := range maxNodes {
		if s.has(node) {
			names = append(names, nodeName(node))
		}
	}
	return names
}

func nodeName(node int) string { return string(rune('a' + node)) }

func candidateID(c int) string { return string(rune('X' + c)) }

// A lenderID stands for one state of a lender.
type lenderID uint16

// lenders numbers the states of a lender, and remembers its transitions.
type lenders struct {
	tick    time.Duration
	states  []lender
	ids     map[string]lenderID
	answers map[call]outcome
	ticked  map[lenderID]lenderID
}

// A call is a request, and all else that the answer depends on.
type call struct {
	lender           lenderID
	voters, asks     nodeSet // the lender's list, and the request's
	stableFor, skew  uint8   // in ticks
	candidate        uint8
	release, renewal bool
	inBatch          bool // for a renewal
	token            int32
}

type outcome struct {
	lender  lenderID
	granted bool
	isQuiet bool // the lender has just started
	token   int32
}

func newLenders(tick time.Duration) *lenders {
	return &lenders{tick: tick, ids: map[string]lenderID{}, answers: map[call]outcome{}, ticked: map[lenderID]lenderID{}}
}

// intern returns the ID of a state, without what cannot matter any more.
func (m *lenders) intern(l lender) lenderID {
	l.released = nil         // the next attempt of a candidate has a new ID
	l.sweepAt = 2 * modelNow // expired grants stay, as they do between sweeps
	if l.token < modelWall {
		l.token = 0
	}
	key := fmt.Sprint(l)
	id, known := m.ids[key]
	if !known {
		id = lenderID(len(m.states))
		m.ids[key], m.states = id, append(m.states, l)
	}
	return id
}

func (m *lenders) clone(id lenderID) lender {
	l := m.states[id]
	l.grants = maps.Clone(l.grants)
	return l
}

// started returns a lender that started some time ago.
func (m *lenders) started(ago time.Duration) lenderID {
	return m.intern(*newLender(moment{steady: modelNow - ago}))
}

func (m *lenders) answer(c call) outcome {
	out, known := m.answers[c]
	if !known {
		l := m.clone(c.lender)
		r := request{Lease: modelName, To: candidateID(int(c.candidate)), Term: MaxTerm, Number: int64(c.token), Voters: c.asks.names()}
		r.Renewal = c.renewal
		if c.release {
			r.Term = 0
		}
		now := moment{modelNow, modelNow + time.Duration(c.skew)*m.tick}
		voters := nekton.VoterList{Names: c.voters.names(), StableFor: time.Duration(c.stableFor) * m.tick}
		if c.inBatch {
			v := answerInBatch(&l, now, voters, r)
			out = outcome{m.intern(l), v.err == nil, v.quietFor > 0, int32(v.token)}
		} else {
			reply, err := l.answer(now, voters, "", r)
			out = outcome{m.intern(l), err == nil, reply.QuietFor > 0, int32(reply.Number)}
		}
		m.answers[c] = out
	}
	return out
}

// answerInBatch sends a renewal between those of two other leases: one that the voter refuses, and one that it has granted.
func answerInBatch(l *lender, now moment, voters nekton.VoterList, r request) vote {
	refused, granted := leaseKey{name: "refused"}, leaseKey{name: "granted"}
	l.grants[refused] = grant{to: "rival", until: now.steady + MaxTerm}
	l.grants[granted] = grant{to: "neighbor", until: now.steady + MaxTerm, hasToken: true}
	defer delete(l.grants, refused)
	defer delete(l.grants, granted)
	b := overTheWire(batch{Voters: r.Voters, Renewals: []renewal{
		{Lease: refused.name, To: "neighbor", Term: time.Second, Number: 1},
		renewalOf(r),
		{Lease: granted.name, To: "neighbor", Term: time.Second, Number: 1},
	}})
	results := b.judge(func(r request) (response, error) {
		reply, err := l.answer(now, voters, "", r)
		return response{reply: reply}, err
	})
	return overTheWire(results)[1].vote("", now)
}

func overTheWire[T any](sent T) (received T) {
	body, _ := json.Marshal(sent)
	if err := json.Unmarshal(body, &received); err != nil {
		panic(err)
	}
	return received
}

func (m *lenders) afterTick(id lenderID) lenderID {
	next, known := m.ticked[id]
	if !known {
		l := m.clone(id)
		l.readyAt, l.token = max(modelNow, l.readyAt-m.tick), l.token-m.tick.Milliseconds()
		for key, g := range l.grants {
			g.until = max(modelNow, g.until-m.tick)
			l.grants[key] = g
		}
		next = m.intern(l)
		m.ticked[id] = next
	}
	return next
}
