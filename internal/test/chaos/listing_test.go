package chaos

import (
	"slices"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
)

// A node has quorum by what its voters list, and not by what any other member does.

const (
	quorumKept      invariant = "quorum-kept"
	droppedNoQuorum invariant = "dropped-no-quorum"
)

const (
	// regainTime is how long a node may be without quorum once its voters list and reach it.
	regainTime = 10 * time.Second

	// dropTime is how long a node may keep quorum once its voters have dropped it. It learns of that from a push-pull, which may wait for
	// a whole PushPullInterval.
	dropTime = 40 * time.Second
)

// In most seeds, other faults get in the way. These have none, and in each a firewall follows the bad member.
func TestQuorumFollowsTheVotersBesideBadMembers(t *testing.T) {
	testkit.SkipIfShort(t)
	skipIfSeedsAreChosen(t)
	without := slices.Concat(workloads(), hostFaults(), networkFaults(), zoneFeatures(), featureList{sharding, together, quickSeedRestarts})
	without = slices.DeleteFunc(without, func(f feature) bool { return f == badMembers })
	total := newTally()
	for _, seed := range []uint64{17, 20, 27} {
		total.add(t, simulate(t, selection{seed: seed, with: featureList{badMembers, latency}, without: without}))
	}
	if total.checked[quorumKept] == 0 || total.checked[droppedNoQuorum] == 0 {
		t.Errorf("a case has not occurred in %v", total)
	}
}

// connectBadly plans a member that has no UDP and cannot dial some others, or that loses most packets. A majority of the voters is spared.
// Later, a firewall may shut the voters out from those others, which then have to lose quorum after all.
func (p *planner) connectBadly(at time.Duration) time.Duration {
	var spared, rest []*machine
	for _, m := range p.shuffled() {
		if slices.Contains(p.firstVoters, m.name) && 2*len(spared) <= len(p.firstVoters) {
			spared = append(spared, m)
		} else {
			rest = append(rest, m)
		}
	}
	if len(rest) < 2 {
		return 0
	}
	bad, omitted := rest[:1], rest[1:]
	firewallAt := at + p.between(20*time.Second, 40*time.Second)
	end := pick(p, firewallAt, firewallAt+dropTime+20*time.Second)
	from := func(begin time.Duration, f *fault) {
		p.at(begin, func() { p.inject(f) })
		p.at(end, func() { p.heal(f) })
	}

	if p.chance(0.2) {
		from(at, p.drop(0.7, nektontest.Link{To: bad[0].name}))
	} else {
		from(at, onLinks("cut", dead, p.cluster.Cut, nektontest.Link{To: bad[0].name, Only: nektontest.UDP}))
		from(at, p.firewall(linksBetween(bad, omitted)...))
	}
	if end > firewallAt {
		from(firewallAt, p.firewall(linksBetween(spared, omitted)...))
	}
	return end - at
}

// linksBetween returns the one-way links from some machines to others.
func linksBetween(sources, targets []*machine) (links []nektontest.Link) {
	for _, from := range sources {
		for _, to := range targets {
			links = append(links, nektontest.Link{From: from.name, To: to.name, OneWay: true})
		}
	}
	return links
}

// checkQuorumFollowsVoters needs the world's lock.
func (w *world) checkQuorumFollowsVoters() {
	running := w.running()
	for _, p := range running {
		for _, other := range running {
			if _, isListed := p.Member(other.machine.name); isListed {
				p.peer(other).lastListed = w.now()
			}
		}
	}
	if w.since(max(w.lastConflict, w.lastChange)) < settling {
		return
	}
	for _, p := range w.current() {
		w.checkQuorumKept(p)
		w.checkDropped(p)
	}
}

// checkQuorumKept: a node has quorum while a majority of its voters list it, have its voter list, and have a faultless link with it. It
// counts as checked if another member omits the node.
func (w *world) checkQuorumKept(p *process) {
	since := w.majoritySince(p, func(voter *machine) time.Duration {
		if voter.process == nil || !slices.Equal(voter.process.observed.voters, p.observed.voters) {
			return never
		}
		lastFault := max(w.path(p.machine, voter).lastFault, w.path(voter, p.machine).lastFault)
		return max(lastFault, w.reachedSince(p, voter.process), p.observed.votersSince, voter.process.observed.votersSince)
	})
	if w.since(since) < regainTime {
		return
	}
	o := p.observed
	w.verify(quorumKept, o.quorum, "%s has no quorum, although most of %v have listed it for %v", p, o.voters, w.since(since))
	if slices.ContainsFunc(w.running(), func(other *process) bool { return p.lists(other) && w.hasOmitted(other, p, regainTime) }) {
		w.count(quorumKept)
	}
}

// checkDropped: a node loses quorum if a majority of its voters omit it, and it can read that from a member with quorum that lists them.
func (w *world) checkDropped(p *process) {
	for _, source := range w.running() {
		canRead := w.since(w.path(p.machine, source.machine).lastTCPFault) >= dropTime && p.lists(source)
		if !canRead || !source.observed.quorum || !w.hasOmitted(source, p, dropTime) {
			continue
		}
		dropped := func(voter *machine) time.Duration {
			if w.hasOmitted(voter.process, p, dropTime) && source.lists(voter.process) {
				return 0
			}
			return never
		}
		if w.majoritySince(p, dropped) != never {
			o := p.observed
			hasKept := o.quorum && w.since(o.quorumSince) >= dropTime
			w.check(droppedNoQuorum, !hasKept, "%s keeps quorum, although most of %v have omitted it for %v", p, o.voters, dropTime)
		}
	}
}

// hasOmitted reports whether two processes have run for some time, in which the first has not listed the second.
func (w *world) hasOmitted(p, other *process, lasting time.Duration) bool {
	return w.isRunning(p, lasting) && w.isRunning(other, lasting) && w.since(p.peer(other).lastListed) >= lasting
}
