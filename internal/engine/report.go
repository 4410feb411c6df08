package engine

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/logs"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
)

// unmetLately is how long somebody is told of who has not answered when we wanted to meet him.
const unmetLately = time.Minute

// maxSummary is how many changes a summary has.
const maxSummary = 20

// Report returns what the node knows.
func (e *Engine) Report(q report.Question) report.Answer {
	a := report.Answer{Time: time.Now(), Summary: q.Summary, Stranger: q.Stranger, Members: []report.Member{}}
	e.mu.Lock()
	core := e.node.Core()
	view, self, now := core.View(), core.View().Self(), time.Since(e.began)
	slow, protocol := slowAnswer(core), e.node.Protocol()
	a.Settings = map[string]string{
		"ProbeInterval": protocol.ProbeInterval.String(), "ProbeTimeout": protocol.ProbeTimeout.String(),
		"SuspicionMult": fmt.Sprint(protocol.SuspicionMult), "GossipInterval": protocol.GossipInterval.String(),
		"PushPullInterval": protocol.PushPullInterval.String(),
	}
	for _, id := range e.node.Quorum.Nodes() { // sorted
		if n, _ := e.node.Quorum.Node(id); n.QuorumMember {
			a.Voters = append(a.Voters, string(id))
			if !e.node.Quorum.Votes(id) {
				a.MissingVoters = append(a.MissingVoters, string(id))
			}
		}
	}
	a.Name, a.Addr, a.Release, a.Began = self.Name, self.Addr, e.node.Release(self.Name), e.began
	a.Health, a.Alone, a.Unheard, a.Table = core.Health(), core.CutOff(), core.Apart(), view.Fingerprint()
	a.Majority, a.Late = e.node.Quorum.InQuorum(), e.history.worst(now)
	for m := range view.All() {
		if m.State == member.Alive {
			a.Alive++
		}
		r := e.describe(now, core, &m)
		well := r.State == report.Alive && !r.Path.Bad() && r.RoundTrip < slow && !r.Names.IsValid() ||
			m.State > member.Suspect && m.Since+failedLate < now
		if !q.Summary || !well || m.Name == self.Name {
			a.Members = append(a.Members, r)
		}
	}
	for _, u := range core.Unmet() {
		held := view.Get(u.Claim.Name)
		if u.At+unmetLately > now && !held.State.Live() && u.Claim.Stamp.Life.Compare(held.Stamp.Life) > 0 { // others are in the list
			a.Unmet = append(a.Unmet, report.Unmet{Name: u.Claim.Name, Addr: u.Claim.Says(), Time: e.began.Add(u.At)})
		}
	}
	for why, r := range e.refusals {
		if r.Reason, r.Count = why, e.rejected[why]; q.Stranger {
			r.From = netip.Addr{}
		}
		a.Refused = append(a.Refused, r)
	}
	a.Changes = slices.Clone(e.history.changes)
	e.mu.Unlock()
	e.addForeign(&a)
	slices.SortFunc(a.Refused, func(a, b report.Refusal) int { return cmp.Compare(a.Reason, b.Reason) })
	if q.Summary {
		a.Changes = a.Changes[max(0, len(a.Changes)-maxSummary):]
	}
	slices.SortFunc(a.Members, func(a, b report.Member) int { return cmp.Compare(a.Name, b.Name) })
	if e.cfg.Describe != nil {
		e.cfg.Describe(&a, q)
	}
	for i := range a.Members {
		for key, value := range a.Members[i].Values {
			a.Members[i].Values[key] = shown(value)
		}
	}
	return a
}

// addForeign adds members of a node beside ours that speak only memberlist's wire.
func (e *Engine) addForeign(a *report.Answer) {
	var other *Engine
	if e.cfg.Other != nil {
		other = e.cfg.Other(false)
	}
	if other == nil {
		return
	}
	other.mu.Lock()
	defer other.mu.Unlock()
	for m := range other.node.Core().View().All() {
		name := string(other.node.ID(m.Name))
		if e.node.Core().View().Get(name).State == member.Unknown {
			r := other.describe(time.Since(e.began), other.node.Core(), &m)
			r.Name, r.Foreign = name, true
			a.Members = append(a.Members, r)
		}
	}
}

// maxShown is how long a value is in a report, as JSON. Bytes.
const maxShown = 1 << 10

// shown returns a value in a form that JSON can express. Of a long one, it has the beginning.
func shown(value any) any {
	b, err := json.Marshal(value)
	if err != nil { // such as NaN
		value = fmt.Sprint(value)
	}
	if len(b) > maxShown {
		return logs.Cut(string(b), maxShown)
	}
	return value
}

// slowAnswer is how long an answer takes that is unlike those of most other members.
func slowAnswer(core *swim.Core) time.Duration {
	const few = 20 * time.Millisecond
	var all []time.Duration
	for m := range core.View().All() {
		if took := core.RoundTrip(m.Name); took > 0 {
			all = append(all, took)
		}
	}
	if len(all) == 0 {
		return few
	}
	slices.Sort(all)
	return max(few, 5*all[len(all)/2])
}

// describe tells what the node knows of a member. It is called with the lock held.
func (e *Engine) describe(now time.Duration, core *swim.Core, m *member.Member) report.Member {
	r := report.Member{
		Name: m.Name, Addr: m.Addr, State: stateOf(m.State), Since: e.began.Add(m.Since), Why: Why(e.node, m),
		Release: e.node.Release(m.Name), RoundTrip: core.RoundTrip(m.Name), Heard: e.began.Add(m.Heard),
	}
	if m.Named != nil {
		r.Names = *m.Named
	}
	if now < e.paths.last+triedLately {
		r.Path = e.paths.found[process{m.Name, m.Stamp.Life}]
	}
	return r
}
