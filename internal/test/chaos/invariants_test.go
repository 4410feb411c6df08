package chaos

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/report"
)

// An invariant is named in docs/reference/guarantees.md or docs/internals/rare-cases.md, beside the guarantee that it checks. After a slash
// follows a case of it that is counted apart, because it is rare and finds faults that the others do not.
type invariant string

func (i invariant) guarantee() string { name, _, _ := strings.Cut(string(i), "/"); return name }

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
	overloadIsUseful invariant = "overload-useful"
	overloadEnds     invariant = "overload-ends"
	minorityNoQuorum invariant = "minority-no-quorum"
	oneVoterList     invariant = "one-voter-list"
	quorumReturns    invariant = "quorum-returns"
	oneHolder        invariant = "one-holder"
	tokensGrow       invariant = "tokens-grow"
	leaseKept        invariant = "lease-kept"
	leaseTakeover    invariant = "lease-takeover"
	doctorQuorum     invariant = "doctor-quorum"
	doctorHealthy    invariant = "doctor-healthy"
	leaveSeen        invariant = "leave-seen"
	deadlinesKept    invariant = "deadlines-kept"
	leaseHint        invariant = "lease-hint"
	closeFlushes     invariant = "close-flushes"
	memberListed     invariant = "member-listed"

	noFalsePositiveThroughFaults invariant = "no-false-positive/broken-path"
	massLeaveSeen                invariant = "leave-seen/many"
	slowEventOrder               invariant = "event-order/slow-loop"
	broadcastReachesNewcomer     invariant = "broadcast-arrives/newcomer"
	lastBroadcastArrives         invariant = "broadcast-arrives/leaver"
	broadcastRepaired            invariant = "broadcast-arrives/repair"
	slowHandlerLosesNothing      invariant = "broadcast-arrives/slow-handler"
	lossesWereDue                invariant = "broadcast-counted/not-too-many"
	askAvoidsMuteConnections     invariant = "ask-isolated/firewall-flush"
	requestCapacityReturns       invariant = "deadlines-kept/capacity"
	voterChangeResumes           invariant = "deadlines-kept/voter-change"
	longerListGoesOn             invariant = "one-voter-list/longer-goes-on"
	leaseKeptThroughFaults       invariant = "lease-kept/faults"
	leaseTakeoverThroughFaults   invariant = "lease-takeover/faults"
	leaseHintThroughFaults       invariant = "lease-hint/faults"
)

func invariants() []invariant {
	return []invariant{
		callsSucceed, joins, readyAfterCheck, membersConverge, noFalsePositive, noFalsePositiveThroughFaults, leaveSeen, massLeaveSeen,
		clustersApart, eventOrder, slowEventOrder, valuesMonotonic, valuesConverge, sameOwners, zoneKnown,
		broadcastOnce, broadcastOrder, broadcastFresh, broadcastCounted, lossesWereDue,
		broadcastArrives, broadcastReachesNewcomer, lastBroadcastArrives, broadcastRepaired, slowHandlerLosesNothing,
		askOnce, askIsolated, askAvoidsMuteConnections, deadlinesKept, requestCapacityReturns, voterChangeResumes, overloadIsUseful, overloadEnds,
		minorityNoQuorum, quorumKept, droppedNoQuorum, oneVoterList, longerListGoesOn, quorumReturns, doctorQuorum, doctorHealthy,
		oneHolder, tokensGrow, leaseKept, leaseKeptThroughFaults, leaseTakeover, leaseTakeoverThroughFaults, leaseHint, leaseHintThroughFaults,
		oneOwner, keyTokensGrow, everyKeyIsOwned, moveEnds, routeOnce, keyFailover, keyFailoverAtCapacity, callsKeptInRestart, callsKeptInChange,
		closeAnswers, closeFlushes, memberListed, seedRejoins,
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
	if name, applies := w.accuracy(); applies && w.now() > settling {
		w.count(name)
	}
	w.checkClustersApart()
	w.checkZones()
	w.checkListed()
	w.checkOwners()
	w.checkDelivery()
	w.checkQuorum()
	w.checkQuorumFollowsVoters()
	w.checkHolders()
	w.checkTakeover()
	w.checkHints()
	w.checkKeyOwners()
}

// checkJoin: WaitJoined returns only after the node has met another member, unless it has no seed.
func (w *world) checkJoin(p *process) {
	p.joined = true
	p.note("has joined")
	if len(w.seedsOf(p.machine, p.how)) > 0 && !p.how.isLoneSeed {
		w.check(joins, len(p.Members())+len(p.current.Gone()) > 1, "WaitJoined returns on %s, which has met no member", p)
	}
}

// checkEvent: a member is Joined, then Updated, then Gone.
func (w *world) checkEvent(p *process, o *observer, e nekton.Event) {
	name, order := e.Member.Name, slowEventOrder
	if e.Kind == nekton.MajorityGained || e.Kind == nekton.MajorityLost {
		name = "" // quorum comes and goes like a member
	}
	if !o.isSlow {
		order = eventOrder
		w.checkPromptEvent(p, e)
	}
	arrives := e.Kind == nekton.Joined || e.Kind == nekton.MajorityGained
	w.check(order, o.told[name] != arrives, "%s gets %q out of order", p, e)
	if o.told[name] = arrives || e.Kind == nekton.Updated; !o.told[name] {
		delete(o.told, name)
	}
}

func (w *world) checkPromptEvent(p *process, e nekton.Event) {
	if e.Kind != nekton.Updated || e.Member.State != e.Was.State {
		p.note("sees %v", e)
	}
	switch e.Kind {
	case nekton.MajorityGained, nekton.MajorityLost:
		w.lastQuorum = w.now()
	case nekton.Gone:
		for _, other := range slices.Backward(w.processes) {
			if other.machine.name == e.Member.Name && other != p && w.isRunning(p, 0) {
				w.checkDeparture(p, other, e.Member)
				break
			}
		}
	}
}

// checkDeparture: no running process is declared failed while all have a path to each other. On a healthy network, one that has shut down
// is seen as Left.
func (w *world) checkDeparture(p, other *process, m nekton.Member) {
	peer := p.peer(other)
	peer.lastUnlisted = w.now()
	if name, applies := w.accuracy(); applies && w.isRunning(other, settling) && !other.isSuccessorOf(m) {
		w.verify(name, false, "%s sees %s as %v, although it runs: %v", p, other, m.State, m.Why)
	}
	if other.ended == never || other.killed || other.isOld() || peer.met > other.ended || !w.wasHealthy(other.ended) {
		return
	}
	name := leaveSeen
	if slices.ContainsFunc(w.processes, func(third *process) bool { return third != other && third.ended == other.ended }) {
		name = massLeaveSeen
	}
	w.check(name, m.State == nekton.Left, "%s sees %s as %v, although it has shut down: %v", p, other, m.State, m.Why)
	if last, _ := nekton.Get[value](m, valueKey); w.has(loadedCloses) && m.State == nekton.Left {
		w.check(closeFlushes, last.Version == other.version, "%s sees %s leave with version %d of %d", p, other, last.Version, other.version)
	}
}

// listingTime is how long a member may be missing from a list while a relay could vouch for it.
const listingTime = 10 * time.Second

// checkListed: two processes list each other if a third lists both, and has UDP to both. It counts as checked if they have no link.
// A process has not heard the joins from before its start, so for those it needs a push-pull, which packet loss only delays.
func (w *world) checkListed() {
	running := w.current()
	for _, p := range running {
		for _, other := range running {
			isRelay := func(relay *process) bool {
				canPushPull := w.path(p.machine, relay.machine).tcp != dead && !w.breaking.Load()
				canLearn := p.began <= other.began || canPushPull
				reachesBoth := w.hasUDP(p.machine, relay.machine) && w.hasUDP(relay.machine, other.machine)
				return canLearn && reachesBoth && relay.knows(p) && relay.knows(other)
			}
			peer := p.peer(other)
			if p == other || p.lists(other) || !slices.ContainsFunc(running, isRelay) {
				peer.lastExcused = w.now()
				continue
			}
			if !w.areLinked(p.machine, other.machine) {
				w.count(memberListed)
			}
			missing := w.since(peer.lastExcused)
			w.verify(memberListed, missing <= listingTime, "%s has not listed %s for %v, although a relay reaches both", p, other, missing)
		}
	}
}

// knows reports whether two different processes list each other.
func (p *process) knows(other *process) bool { return p != other && p.lists(other) && other.lists(p) }

// isSuccessorOf reports whether m is known to be an earlier process with the name of p. A peer can list that one while p has no TCP.
func (p *process) isSuccessorOf(m nekton.Member) bool {
	self, _ := p.Member(m.Name)
	return self.Instance != 0 && m.Instance != 0 && self.Instance != m.Instance
}

// accuracy returns the case of no-false-positive that applies now, if one does.
func (w *world) accuracy() (name invariant, applies bool) {
	if w.wasHealthy(w.now()) {
		return noFalsePositive, true
	}
	return noFalsePositiveThroughFaults, w.since(w.lastSplit) > settling
}

// checkValue: Watch yields only values that their member has set, and never an older one of the same process. Member
// is at least as new as the event.
func (w *world) checkValue(p *process, o *observer, v nekton.Value[value]) {
	if v.Err != nil {
		w.check(valuesMonotonic, errors.Is(v.Err, nekton.ErrNoValue), "%s cannot read a value: %v", p, v.Err)
		delete(o.watched, v.Member.Name)
		return
	}
	owner, version := w.processes[v.Value.Process], v.Value.Version
	w.check(valuesMonotonic, owner.machine.name == v.Member.Name && version <= owner.version && version >= o.newest[owner.id],
		"%s reads version %d of %s under the name %s, after version %d", p, version, owner, v.Member.Name, o.newest[owner.id])
	w.checkPadding(p, v.Value)
	now := p.valueOf(v.Member.Name)
	w.check(valuesMonotonic, now.Version == 0 || now.Process != owner.id || now.Version >= version,
		"%s gets an event with version %d of %s, and Member still has %d", p, version, owner, now.Version)
	o.watched[v.Member.Name], o.newest[owner.id] = v.Value, version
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
// verdicts before it passes them on. It counts as checked if a node has started within the grace period of a failure.
func (w *world) checkOwners() {
	const grace, skew = time.Minute, 10 * time.Second
	if w.since(max(w.lastFault, w.lastAmnesia)) < grace+settling || w.since(w.lastDisagree) < 5*time.Second {
		return
	}
	lists, newcomer := map[string][]*process{}, false
	for _, p := range w.current() {
		members := p.Members()
		for _, m := range p.current.Gone() {
			age := time.Since(m.Since)
			if (age - grace).Abs() < skew {
				return
			}
			if m.State == nekton.Failed && age < grace && !w.keepsAsVoter(p, m) {
				members, newcomer = append(members, m), newcomer || age > w.since(p.began)
			}
		}
		list := fmt.Sprint(names(nekton.Owners("key", members, len(members))))
		lists[list] = append(lists[list], p)
	}
	if w.verify(sameOwners, len(lists) <= 1, "the owners of a key differ: %v", lists); newcomer {
		w.count(sameOwners)
	}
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
	w.change(func() { w.areKeysSteady = true })
	time.Sleep(settling)
	w.repairVoters()
	time.Sleep(settling)
	for _, p := range w.running() {
		p.locked(func() { w.checkConverged(p) })
	}
	w.checkKeysRecover()
	running := w.current()
	for _, p := range running {
		w.verify(joins, p.isReady(), "%s is not ready, and lists %v", p, names(p.Members()))
		p.locked(func() {
			w.verify(joins, p.joined, "WaitJoined hangs on %s, which lists %v", p, names(p.Members()))
			w.checkObserver(p, &p.observers[0], eventOrder)
			w.checkObserver(p, &p.observers[1], slowEventOrder)
			w.checkRepair(p, w.now())
			w.checkLossCount(p)
		})
	}
	for _, p := range running {
		w.checkCapacity(p)
	}
	p := running[len(running)-1]
	if w.has(doctor) && len(w.foreign) == 0 {
		findings, err := p.findings()
		faults := slices.DeleteFunc(findings, func(f report.Finding) bool {
			isTrue := w.old != nil && strings.Contains(f.What, "shard group") // the voters of the old release do not join it here
			return f.Note || isTrue
		})
		w.check(doctorHealthy, err == nil && len(faults) == 0, "the doctor of %s finds %+v, %v", p, faults, err)
	}
	if w.has(holds) || w.has(campaigns) {
		ctx, cancel := context.WithTimeout(p.ctx, w.ttl/2+10*w.roundTrip)
		defer cancel()
		w.verify(leaseTakeover, p.hold(ctx, "unused", 0), "%s does not get a free lease at once", p)
	}
}

// checkConverged: a node of any release lists the running processes, with their latest values, and has quorum.
func (w *world) checkConverged(p *process) {
	w.check(membersConverge, slices.Equal(names(p.Members()), w.runningNames()), "%s lists %v", p, names(p.Members()))
	w.check(quorumReturns, p.InMajority(), "%s has no quorum of %v", p, votersOf(p))
	for _, owner := range w.running() {
		w.checkLatest(p, owner, p.valueOf(owner.machine.name))
		m, _ := p.Member(owner.machine.name)
		w.verify(valuesConverge, m.Problem() == "", "%s sees the problem %q of %s", p, m.Problem(), owner)
	}
}

// checkObserver: Events and Watch have told the application what the accessors say.
func (w *world) checkObserver(p *process, o *observer, order invariant) {
	told := slices.DeleteFunc(slices.Sorted(maps.Keys(o.told)), func(name string) bool { return name == "" })
	w.check(order, slices.Equal(told, names(p.Members())) && o.told[""] == p.InMajority(), "the events of %s add up to %v", p, o.told)
	for _, owner := range w.running() {
		w.checkLatest(p, owner, o.watched[owner.machine.name])
	}
}

func (w *world) checkLatest(p, owner *process, v value) {
	w.checkPadding(p, v)
	if owner.version > 0 {
		w.count(valuesConverge)
	}
	w.verify(valuesConverge, v.Version == owner.version && (v.Process == owner.id || v.Version == 0),
		"%s has version %d of process %d, but %s has set %d", p, v.Version, v.Process, owner, owner.version)
}
