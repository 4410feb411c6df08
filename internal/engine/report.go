package engine

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"time"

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
	a := e.snapshot()
	a.Summary, a.Stranger = q.Summary, q.Stranger
	if q.Summary {
		slow := slowAnswer(a.Members)
		a.Members = slices.DeleteFunc(a.Members, func(m report.Member) bool {
			healthy := m.State == report.Alive && !m.Path.Bad() && m.RoundTrip < slow && !m.Names.IsValid()
			longGone := (m.State == report.Failed || m.State == report.Left) && a.Time.Sub(m.Since) > failedLate
			return (healthy || longGone) && m.Name != a.Name
		})
		a.Changes = a.Changes[max(0, len(a.Changes)-maxSummary):]
	}
	e.addForeign(&a)
	for i := range a.Refused {
		if q.Stranger {
			a.Refused[i].From = netip.Addr{}
		}
	}
	slices.SortFunc(a.Refused, func(a, b report.Refusal) int { return cmp.Compare(a.Reason, b.Reason) })
	slices.SortFunc(a.Members, func(a, b report.Member) int { return cmp.Compare(a.Name, b.Name) })
	if e.cfg.Describe != nil {
		e.cfg.Describe(&a, q)
	}
	return a
}

// snapshot copies the node's state under the engine's lock. Filtering, decoding and encoding are left to the caller.
func (e *Engine) snapshot() report.Answer {
	e.mu.Lock()
	defer e.mu.Unlock()
	core := e.node.Core()
	view, self, now, protocol := core.View(), core.View().Self(), time.Since(e.began), e.node.Protocol()
	a := report.Answer{
		Name: self.Name, Addr: self.Addr, Release: e.node.Release(self.Name), Began: e.began, Time: time.Now(),
		Health: core.Health(), Alone: core.CutOff(), Unheard: core.Apart(), Table: view.Fingerprint(),
		Majority: e.node.Quorum.InQuorum(), ConflictingVoters: slices.Clone(e.node.ConflictingVoters()), Late: e.history.worst(now),
		Members: make([]report.Member, 0, view.Len()), Changes: slices.Clone(e.history.changes),
		Settings: map[string]string{
			"ProbeInterval": protocol.ProbeInterval.String(), "ProbeTimeout": protocol.ProbeTimeout.String(),
			"SuspicionMult": fmt.Sprint(protocol.SuspicionMult), "GossipInterval": protocol.GossipInterval.String(),
			"PushPullInterval": protocol.PushPullInterval.String(),
		},
	}
	for _, id := range e.node.Quorum.Nodes() { // sorted
		if n, _ := e.node.Quorum.Node(id); n.QuorumMember {
			a.Voters = append(a.Voters, string(id))
			if !e.node.Quorum.Votes(id) {
				a.MissingVoters = append(a.MissingVoters, string(id))
			}
		}
	}
	for m := range view.All() {
		if m.State == member.Alive {
			a.Alive++
		}
		a.Members = append(a.Members, e.describe(now, core, &m))
	}
	for _, u := range core.Unmet() {
		held := view.Get(u.Claim.Name)
		if u.At+unmetLately > now && !held.State.Live() && u.Claim.Stamp.Life.Compare(held.Stamp.Life) > 0 { // others are in the list
			a.Unmet = append(a.Unmet, report.Unmet{Name: u.Claim.Name, Addr: u.Claim.Says(), Time: e.began.Add(u.At)})
		}
	}
	for why, r := range e.refusals {
		r.Reason, r.Count = why, e.rejected[why]
		a.Refused = append(a.Refused, r)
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

// slowAnswer is how long an answer takes that is unlike those of most other members.
func slowAnswer(members []report.Member) time.Duration {
	const few = 20 * time.Millisecond
	var all []time.Duration
	for i := range members {
		if took := members[i].RoundTrip; took > 0 {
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
