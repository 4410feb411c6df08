//go:build go1.25

package chaos

import (
	"fmt"
	"slices"
	"time"

	"github.com/nekton-go/nekton/lease"
)

// The invariants of quorum and leases. All methods need the world's lock.

// quorumLoss is how long a node of a cluster of this size may take to notice that it has lost quorum.
const quorumLoss = 20 * time.Second

// checkQuorum: a node that cannot reach a majority loses quorum, and of two voter lists that are in contact at most one has it.
func (w *world) checkQuorum() {
	lists := map[string]*process{}
	for _, p := range w.current() {
		o := p.observed
		reached := func(voter *machine) bool { return w.since(w.lastContact[[2]*machine{p.machine, voter}]) < quorumLoss }
		if !w.isMajority(p, reached) {
			w.check(minorityNoQuorum, !o.quorum, "%s has quorum, and has not reached a majority of %v for %v", p, o.voters, quorumLoss)
		}
		if o.quorum {
			lists[fmt.Sprint(o.voters)] = p
		}
	}
	if w.conflict && w.since(w.lastExposure) > lease.MaxTerm {
		w.check(oneVoterList, len(lists) <= 1, "several voter lists have quorum: %v", lists)
	}
}

// A holder is one call of the function that was passed to Hold.
type holder struct {
	process *process
	lease   string
	token   int64
}

func (h *holder) String() string { return fmt.Sprintf("%s with token %d", h.process, h.token) }

// leasesAreSafe reports whether the assumptions of package lease hold. Conflicting voter lists need MaxTerm of contact, and a lease
// that was granted until then may last as long again.
func (w *world) leasesAreSafe() bool { return w.since(w.lastExposure) > 2*lease.MaxTerm }

// checkAcquisition: fencing tokens grow, and do not run ahead of the clock.
func (w *world) checkAcquisition(h *holder) {
	h.process.note("acquires %s with token %d", h.lease, h.token)
	if last := w.lastHolder[h.lease]; last != nil && w.leasesAreSafe() {
		w.check(tokensGrow, h.token > last.token, "%s follows %s", h, last)
	}
	w.check(tokensGrow, h.token <= time.Now().UnixMilli()+100, "%s is ahead of the clock", h)
	w.holders, w.lastHolder[h.lease] = append(w.holders, h), h
	for _, p := range w.running() {
		delete(p.waitedFrom, h.lease)
	}
	w.checkHolders()
}

func (w *world) noteRelease(h *holder) {
	h.process.note("stops using %s", h.lease)
	w.holders = slices.DeleteFunc(w.holders, func(other *holder) bool { return other == h })
}

// checkHolders: a lease has at most one holder.
func (w *world) checkHolders() {
	if !w.leasesAreSafe() {
		return
	}
	for i, h := range w.holders {
		j := slices.IndexFunc(w.holders, func(other *holder) bool { return other.lease == h.lease })
		w.check(oneHolder, i == j, "%s is held by %s and by %s", h.lease, w.holders[j], h)
	}
}

// checkEnd: a holder keeps its lease unless a fault, a restart or a voter change takes it. Application traffic does not.
func (w *world) checkEnd(h *holder, lost bool) {
	if lost {
		h.process.note("loses %s", h.lease)
	}
	if calm := w.since(max(w.lastFault, w.lastChurn, w.lastChange, w.lastExposure)); calm > settling && !w.conflict {
		w.check(leaseKept, !lost, "%s loses %s after %v without a disturbance", h, h.lease, calm)
	}
}

// checkTakeover: while a lease has no holder, and a candidate is connected to a quorum of voters that have had their list for MaxTerm
// without a conflict, some candidate acquires it within 1.5 TTL.
func (w *world) checkTakeover() {
	for _, p := range w.current() {
		for name, waiting := range p.candidates {
			held := slices.ContainsFunc(w.holders, func(h *holder) bool { return h.lease == name })
			if waiting == 0 || held || !w.canAcquire(p) {
				delete(p.waitedFrom, name)
				continue
			}
			if _, waits := p.waitedFrom[name]; !waits {
				p.waitedFrom[name] = w.now()
			}
			waited := w.since(p.waitedFrom[name])
			w.check(leaseTakeover, waited <= w.ttl*3/2, "%s has waited for the free lease %s for %v", p, name, waited)
		}
	}
}

func (w *world) canAcquire(p *process) bool {
	grants := func(m *machine) bool {
		if _, listed := p.Member(m.name); !listed || !w.wereConnected(p, m.process, 5*time.Second) {
			return false
		}
		o := m.process.observed
		return o.quorum && slices.Equal(o.voters, p.observed.voters) && w.since(o.votersSince) >= lease.MaxTerm
	}
	return p.observed.quorum && w.since(max(w.lastChange, w.lastConflict)) >= lease.MaxTerm && w.isMajority(p, grants)
}
