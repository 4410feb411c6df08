package shard

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/lease"
)

// A request goes to a voter. It is sent as JSON, and other releases rely on the field names, as on those of the reply.
type request struct {
	Kind    string
	Session uint64   `json:",omitempty"`
	Voters  []string // the sender's voter list

	IsStopping bool `json:",omitempty"` // the session is ending as planned. Release 0.4 does not send it
}

const checkIn, checkOut, census = "in", "out", "census" // the kinds of requests

// A reply answers a census.
type reply struct {
	Roster   int64 // the highest number that the voter has seen
	Sessions []entry
}

// An entry is a voter's record of a session.
type entry struct {
	Name    string
	Session uint64
	Age     time.Duration // since its latest check-in, at the time of the reply
	IsOut   bool          `json:",omitempty"`

	at         time.Time
	isStopping bool
}

// A registry is a voter's record of the sessions that have checked in. docs/shard-safety.md rests on its rules V1 to V3.
type registry struct {
	mu        sync.Mutex // guards what follows
	began     time.Time
	entries   map[uint64]entry
	due, next int64     // the roster that members must have acknowledged, and the one that will be due next
	rotated   time.Time // when next was the latest roster
}

func newRegistry(now time.Time) *registry { return &registry{began: now, entries: map[uint64]entry{}} }

func (g *Group) handle(m nekton.Message) ([]byte, error) {
	var r request
	if err := json.Unmarshal(m.Body, &r); err != nil {
		return nil, err
	}
	answer, err := g.registry.answer(time.Now(), g.node.VoterList(), g.view.Load(), m.From, r)
	if err != nil || r.Kind != census {
		return nil, err
	}
	return json.Marshal(answer)
}

// answer handles a request of a member. The error is the refusal.
func (x *registry) answer(now time.Time, voters nekton.VoterList, v *view, from string, r request) (reply, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if now.Sub(x.rotated) >= ttl {
		x.due, x.next, x.rotated = x.next, v.Number, now
		maps.DeleteFunc(x.entries, func(_ uint64, e entry) bool { return now.Sub(e.at) > lease.MaxTerm })
	}
	e, isKnown := x.entries[r.Session]
	switch sender := v.peers[from]; {
	case !slices.Equal(r.Voters, voters.Names) || voters.Conflict != nil:
		return reply{}, fmt.Errorf("its voter list %q differs from the sender's, or is in conflict with another", voters.Names)
	case r.Kind == census && min(now.Sub(x.began), voters.StableFor) < lease.MaxTerm:
		return reply{}, errors.New("it has just started, or got other voters")
	case r.Kind == census:
		return reply{v.Number, x.listLocked(now)}, nil
	case r.Kind == checkOut && isKnown && e.Name == from:
		e.IsOut = true
	case r.Kind != checkIn:
		return reply{}, fmt.Errorf("unexpected request %.20q", r.Kind)
	case r.Session == 0 || sender.Term.Session != r.Session || sender.Seen < x.due: // it would delay every start in the group
		return reply{}, errors.New("the sender's metadata is out of date there: gossip does not get through")
	case v.isStalled && !isKnown && sender.Term.Tenure == 0: // V3
		return reply{}, errors.New("it accepts no new session until those that have crashed have expired")
	default:
		e.Name, e.Session, e.at = from, r.Session, now
	}
	e.isStopping = e.isStopping || r.IsStopping
	x.entries[r.Session] = e
	return reply{}, nil
}

func (x *registry) listLocked(now time.Time) (entries []entry) {
	for _, e := range x.entries {
		e.Age = now.Sub(e.at)
		entries = append(entries, e)
	}
	return entries
}

// live returns the sessions that are live according to this voter alone.
func (x *registry) live(now time.Time) map[uint64]string {
	x.mu.Lock()
	defer x.mu.Unlock()
	return liveSessions(x.listLocked(now), 0)
}

// checkIns is what the judge needs to know of a registry, by session.
type checkIns struct {
	live     map[uint64]string
	stopping map[uint64]bool
}

func (x *registry) checkIns(now time.Time) checkIns {
	x.mu.Lock()
	defer x.mu.Unlock()
	seen := checkIns{live: liveSessions(x.listLocked(now), 0), stopping: map[uint64]bool{}}
	for id, e := range x.entries {
		if e.isStopping {
			seen.stopping[id] = true
		}
	}
	return seen
}

// liveSessions returns the members' names by session, for the entries of a census that took so long.
func liveSessions(entries []entry, took time.Duration) map[uint64]string {
	live := map[uint64]string{}
	for _, e := range entries {
		if e.Age < ttl+took {
			live[e.Session] = e.Name
		}
	}
	for _, e := range entries {
		if e.IsOut {
			delete(live, e.Session)
		}
	}
	return live
}

// askVoters sends a request to this node's voters, and returns the responses as soon as a quorum has accepted it.
func (g *Group) askVoters(ctx context.Context, tasks *sync.WaitGroup, r request) (bodies [][]byte, err error) {
	r.Voters = g.node.VoterList().Names
	body, _ := json.Marshal(r) // a request can always be encoded
	answers := make(chan nekton.Answer, len(r.Voters))
	for _, voter := range r.Voters {
		spawn(tasks, func() {
			ctx, cancel := context.WithTimeout(ctx, usable)
			defer cancel()
			body, err := g.node.Ask(ctx, voter, g.config.key("voter"), body)
			answers <- nekton.Answer{Body: body, Err: err}
		})
	}
	err = fmt.Errorf("no quorum of the voters %q, each of which must call shard.Join", r.Voters)
	for range r.Voters {
		if a := <-answers; a.Err != nil {
			err = fmt.Errorf("%w; %w", err, a.Err)
		} else if bodies = append(bodies, a.Body); len(bodies) > len(r.Voters)/2 {
			return bodies, nil
		}
	}
	return nil, err
}
