//go:build go1.25

package chaos

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/report"
)

// An invariant is named in docs/guarantees.md beside the guarantee that it checks.
type invariant string

const (
	callsSucceed     invariant = "calls-succeed"
	joins            invariant = "joins"
	readyAfterCheck  invariant = "ready-after-check"
	membersConverge  invariant = "members-converge"
	noFalsePositive  invariant = "no-false-positive"
	clustersApart    invariant = "clusters-apart"
	eventOrder       invariant = "event-order"
	valuesMonotonic  invariant = "values-monotonic"
	valuesConverge   invariant = "values-converge"
	sameOwners       invariant = "same-owners"
	broadcastOnce    invariant = "broadcast-once"
	broadcastOrder   invariant = "broadcast-order"
	broadcastArrives invariant = "broadcast-arrives"
	broadcastFresh   invariant = "broadcast-fresh"
	broadcastCounted invariant = "broadcast-counted"
	askOnce          invariant = "ask-once"
	askIsolated      invariant = "ask-isolated"
	minorityNoQuorum invariant = "minority-no-quorum"
	oneVoterList     invariant = "one-voter-list"
	quorumReturns    invariant = "quorum-returns"
	oneHolder        invariant = "one-holder"
	tokensGrow       invariant = "tokens-grow"
	leaseKept        invariant = "lease-kept"
	leaseTakeover    invariant = "lease-takeover"
	doctorQuorum     invariant = "doctor-quorum"
	doctorHealthy    invariant = "doctor-healthy"
)

func invariants() []invariant {
	return []invariant{
		callsSucceed, joins, readyAfterCheck, membersConverge, noFalsePositive, clustersApart, eventOrder, valuesMonotonic, valuesConverge,
		sameOwners, broadcastOnce, broadcastOrder, broadcastArrives, broadcastFresh, broadcastCounted,
		askOnce, askIsolated, minorityNoQuorum, oneVoterList, quorumReturns,
		oneHolder, tokensGrow, leaseKept, leaseTakeover, doctorQuorum, doctorHealthy,
	}
}

// settling is how long a network fault may have effects after it has ended: the longest suspicion, and a round of anti-entropy.
const settling = 30 * time.Second

// sample checks the invariants that are about states. Those about events are checked when the application reports one.
func (w *world) sample() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.noteDisturbances()
	w.observe()
	w.checkClustersApart()
	w.checkOwners()
	w.checkDelivery()
	w.checkQuorum()
	w.checkHolders()
	w.checkTakeover()
}

// checkEvent: a member is Joined, then Updated, then Gone. On a healthy network, no running process is declared failed.
func (w *world) checkEvent(p *process, e nekton.Event) {
	name := e.Member.Name
	if e.Kind != nekton.Updated || e.Member.State != e.Was.State {
		p.note("sees %v", e)
	}
	switch e.Kind {
	case nekton.MajorityGained, nekton.MajorityLost:
		name, w.lastQuorum = "", w.now() // quorum comes and goes like a member
	}
	arrives := e.Kind == nekton.Joined || e.Kind == nekton.MajorityGained
	w.check(eventOrder, p.told[name] != arrives, "%s gets %q out of order", p, e)
	if p.told[name] = arrives || e.Kind == nekton.Updated; !p.told[name] {
		delete(p.told, name)
	}
	for _, other := range w.running() {
		if other.machine.name == name && w.isRunning(other, settling) && w.isRunning(p, 0) && w.since(w.lastFault) > settling {
			w.check(noFalsePositive, e.Kind != nekton.Gone, "%s reports %q, and %s runs: %v", p, e, other, e.Member.Why)
		}
	}
}

// checkValue: Watch yields only values that their member has set, and never an older one of the same process. Member
// is at least as new as the event.
func (w *world) checkValue(p *process, v nekton.Value[value]) {
	if v.Err != nil {
		w.check(valuesMonotonic, errors.Is(v.Err, nekton.ErrNoValue), "%s cannot read a value: %v", p, v.Err)
		delete(p.watched, v.Member.Name)
		return
	}
	owner, version := w.processes[v.Value.Process], v.Value.Version
	w.check(valuesMonotonic, owner.machine.name == v.Member.Name && version <= owner.version && version >= p.newest[owner.id],
		"%s reads version %d of %s under the name %s, after version %d", p, version, owner, v.Member.Name, p.newest[owner.id])
	now := p.valueOf(v.Member.Name)
	w.check(valuesMonotonic, now.Version == 0 || now.Process != owner.id || now.Version >= version,
		"%s gets an event with version %d of %s, and Member still has %d", p, version, owner, now.Version)
	p.watched[v.Member.Name], p.newest[owner.id] = v.Value, version
}

// checkClustersApart: neither cluster lists a process of the other.
func (w *world) checkClustersApart() {
	isForeign := func(m nekton.Member) bool { _, err := nekton.Get[bool](m, foreignKey); return err == nil }
	for _, other := range w.foreign {
		members := other.Members()
		w.check(clustersApart, len(members) <= len(w.foreign), "the other cluster lists %v", names(members))
		for _, p := range w.running() {
			w.check(clustersApart, !slices.ContainsFunc(p.Members(), isForeign), "%s lists a foreign process among %v", p, names(p.Members()))
		}
	}
}

// checkOwners: the documented sharding recipe gives all nodes the same members, and so the same owners. Nodes learn of a failure
// some seconds apart, so nothing is checked while one is about to age out. A sole survivor needs some seconds to confirm its
// verdicts before it passes them on.
func (w *world) checkOwners() {
	const grace, skew = time.Minute, 10 * time.Second
	if w.since(max(w.lastFault, w.lastAmnesia)) < grace+settling || w.since(w.lastDisagree) < 5*time.Second {
		return
	}
	lists := map[string][]*process{}
	for _, p := range w.current() {
		members := p.Members()
		for _, m := range p.current.Gone() {
			age := time.Since(m.Since)
			if (age - grace).Abs() < skew {
				return
			}
			if m.State == nekton.Failed && age < grace {
				members = append(members, m)
			}
		}
		list := fmt.Sprint(names(nekton.Owners("key", members, len(members))))
		lists[list] = append(lists[list], p)
	}
	w.check(sameOwners, len(lists) <= 1, "the owners of a key differ: %v", lists)
}

// checkDiagnosis: if no node has had quorum, that is the doctor's first finding.
func (w *world) checkDiagnosis(p *process, began time.Duration, findings []report.Finding) {
	p.note("runs the doctor: %+v", findings)
	if w.lastQuorum < began-2*time.Second && w.lastChurn < began-2*time.Second && p.joined {
		first := len(findings) > 0 && !findings[0].Note && regexp.MustCompile("(?i)quorum|majority").MatchString(findings[0].What)
		w.check(doctorQuorum, first, "no node has quorum, and the doctor of %s finds %+v", p, findings)
	}
}

// checkRecovery runs after the last fault has ended and all processes have started. The operator only repairs conflicting voter lists.
func (w *world) checkRecovery() {
	w.note("the faults have ended")
	time.Sleep(settling)
	running := w.current()
	list := w.currentVoters()
	if slices.ContainsFunc(running, func(p *process) bool { return !slices.Equal(votersOf(p), list) }) {
		err := running[0].tryVoters(list)
		w.check(quorumReturns, err == nil, "the voter lists cannot be repaired: %v", err)
	}
	time.Sleep(settling)
	for _, p := range w.running() {
		p.locked(func() { w.checkConverged(p) })
	}
	for _, p := range running {
		w.check(joins, p.isReady(), "%s is not ready, and lists %v", p, names(p.Members()))
		p.locked(func() { w.checkObservers(p) })
		w.checkBroadcastsCounted(p)
	}
	p := running[len(running)-1]
	if w.has(doctor) {
		findings, err := p.findings()
		faults := slices.DeleteFunc(findings, func(f report.Finding) bool { return f.Note })
		w.check(doctorHealthy, err == nil && (len(faults) == 0 || len(w.foreign) > 0), "the doctor of %s finds %+v, %v", p, faults, err)
	}
	if w.has(holds) || w.has(campaigns) {
		ctx, cancel := context.WithTimeout(p.ctx, w.ttl/2)
		defer cancel()
		w.check(leaseTakeover, p.hold(ctx, "unused", 0), "%s does not get a free lease at once", p)
	}
}

// checkConverged: a node of any release lists the running processes, with their latest values, and has quorum.
func (w *world) checkConverged(p *process) {
	w.check(membersConverge, slices.Equal(names(p.Members()), w.runningNames()), "%s lists %v", p, names(p.Members()))
	w.check(quorumReturns, p.InMajority(), "%s has no quorum of %v", p, votersOf(p))
	for _, owner := range w.running() {
		w.checkLatest(p, owner, p.valueOf(owner.machine.name))
		m, _ := p.Member(owner.machine.name)
		w.check(valuesConverge, m.Problem() == "", "%s sees the problem %q of %s", p, m.Problem(), owner)
	}
}

// checkObservers: WaitJoined, Events and Watch have told the application the same.
func (w *world) checkObservers(p *process) {
	told := slices.DeleteFunc(slices.Sorted(maps.Keys(p.told)), func(name string) bool { return name == "" })
	w.check(joins, p.joined, "WaitJoined hangs on %s, which lists %v", p, names(p.Members()))
	w.check(eventOrder, slices.Equal(told, names(p.Members())), "the events of %s add up to %v", p, told)
	w.check(quorumReturns, p.told[""], "the events of %s end without quorum", p)
	for _, owner := range w.running() {
		w.checkLatest(p, owner, p.watched[owner.machine.name])
	}
}

func (w *world) checkLatest(p, owner *process, v value) {
	w.check(valuesConverge, v.Version == owner.version && (v.Process == owner.id || v.Version == 0),
		"%s has version %d of process %d, but %s has set %d", p, v.Version, v.Process, owner, owner.version)
}
