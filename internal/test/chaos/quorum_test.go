package chaos

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/nekton-go/nekton/lease"
)

// The workload and the invariants of quorum.

// quorumLoss returns how long a node of a cluster of this size may take to notice that it has lost quorum. Without UDP, no member
// confirms a suspicion.
func (w *world) quorumLoss() time.Duration {
	if w.since(w.lastOnlyTCP) < time.Minute {
		return time.Minute
	}
	return 20 * time.Second
}

// checkQuorum: a node that cannot reach a majority loses quorum, and of two voter lists that are in contact at most one has it: the
// longer. It needs the world's lock.
func (w *world) checkQuorum() {
	lists, quorumLoss := map[string]*process{}, w.quorumLoss()
	for _, p := range w.current() {
		o := p.observed
		reached := func(voter *machine) time.Duration {
			if voter == p.machine || w.since(w.path(p.machine, voter).lastContact) < quorumLoss {
				return 0
			}
			return never
		}
		if w.majoritySince(p, reached) == never {
			w.check(minorityNoQuorum, !o.quorum, "%s has quorum, and has not reached a majority of %v for %v", p, o.voters, quorumLoss)
		}
		if o.quorum {
			lists[fmt.Sprint(o.voters)] = p
		}
	}
	if w.conflict && w.since(w.lastExposure) > lease.MaxTerm {
		w.check(oneVoterList, len(lists) <= 1, "several voter lists have quorum: %v", lists)
	}
	if majorities := w.majorityLists(); len(majorities) > 1 && w.since(max(w.lastDisagree, w.lastChange)) > lease.MaxTerm {
		for _, p := range w.current() {
			o := p.observed
			hasMajority := slices.ContainsFunc(majorities, func(list []string) bool { return slices.Equal(list, o.voters) })
			if hasMajority && w.wasHealthy(w.now()) && w.since(o.lastRival) > lease.MaxTerm {
				w.check(longerListGoesOn, o.quorum, "%s has no quorum, although %v is the longest of %v", p, o.voters, majorities)
			}
		}
	}
}

// changeVoters calls ChangeVoters, and again at once if a short deadline has interrupted it. If nothing else is going on, that completes
// the change.
func (p *process) changeVoters(list []string, limit time.Duration) {
	w := p.w
	var changes int
	var undisturbed bool
	began := w.now()
	p.locked(func() {
		changes, undisturbed = w.changes, w.since(w.lastChange) > lease.MaxTerm && len(w.running()) == len(w.machines)
	})
	if p.tryVoters(list, limit) == nil || limit == patient {
		return
	}
	err := p.tryVoters(list, patient)
	p.locked(func() {
		if undisturbed && w.changes == changes+2 && w.wasHealthy(began) && max(w.lastDisagree, w.lastConflict) < began-lease.MaxTerm {
			w.check(voterChangeResumes, err == nil, "%s cannot continue its interrupted change to %v: %v", p, list, err)
		}
	})
}

func (p *process) tryVoters(list []string, limit time.Duration) (err error) {
	p.note("calls ChangeVoters%v, limit %v", list, limit)
	p.w.change(func() { p.w.changes++; p.w.changing++ })
	p.callWithin(limit, "ChangeVoters", func(ctx context.Context) { err = p.current.ChangeVoters(ctx, list...) })
	p.w.change(func() { p.w.changing-- })
	p.note("returns from ChangeVoters%v: %v", list, err)
	return err
}

// repairVoters is what the operator does after the faults have ended, if the voter lists differ.
func (w *world) repairVoters() {
	list := w.currentVoters()
	if slices.ContainsFunc(w.current(), func(p *process) bool { return !slices.Equal(votersOf(p), list) }) {
		err := w.current()[0].tryVoters(list, patient)
		w.check(quorumReturns, err == nil, "the voter lists cannot be repaired: %v", err)
	}
}
