package chaos

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/nekton-go/nekton/lease"
)

// The workload and the invariants of leases. The methods of the world need its lock, unless they say otherwise.

// A holder is one call of the function that was passed to Hold.
type holder struct {
	process  *process
	lease    string
	token    int64
	began    time.Duration
	ending   bool                       // its context has ended
	lastHint map[*process]time.Duration // when each node last named it, or did not have to
}

func (h *holder) String() string { return fmt.Sprintf("%s with token %d", h.process, h.token) }

// campaign waits for a lease for some time, and keeps it for another. If again is set, it repeats that.
func (p *process) campaign(name string, lasts, keep time.Duration, again bool) {
	p.note("campaigns for %s for %v", name, lasts)
	p.spawn(func() {
		ctx, cancel := context.WithTimeout(p.ctx, lasts)
		defer cancel()
		for p.hold(ctx, name, keep); again && sleep(ctx, time.Second); {
			p.hold(ctx, name, keep)
		}
	})
}

func (p *process) hold(ctx context.Context, name string, keep time.Duration) (held bool) {
	w := p.w
	p.locked(func() { p.candidates[name]++ })
	err := p.leases.Hold(ctx, name, w.ttl, func(ctx context.Context, token int64) error {
		h := &holder{process: p, lease: name, token: token, began: w.now(), lastHint: map[*process]time.Duration{}}
		held = true
		p.locked(func() { p.candidates[name]--; w.checkAcquisition(h) })
		sleep(ctx, keep)
		p.locked(func() { w.checkEnd(h, errors.Is(context.Cause(ctx), lease.ErrLost)) })
		time.Sleep(w.ttl / 20) // a holder has a tenth of the TTL to stop
		p.locked(func() { w.noteRelease(h) })
		return nil
	})
	if !held {
		p.locked(func() { p.candidates[name]--; p.note("gives up waiting: %v", err) })
	}
	if deadline, _ := ctx.Deadline(); !held && !p.isOld() && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		late := time.Since(deadline) // it has TTL/10 to release its grants
		w.check(deadlinesKept, late <= w.ttl/10+2*time.Millisecond, "Hold returns %v after its deadline on %s", late, p)
	}
	return held
}

// holderMachines takes the lock itself.
func (w *world) holderMachines() (machines []*machine) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, h := range w.holders {
		if !slices.Contains(machines, h.process.machine) {
			machines = append(machines, h.process.machine)
		}
	}
	return machines
}

// leasesAreSafe reports whether the assumptions of package lease hold. Conflicting voter lists need MaxTerm of contact, and a lease
// that was granted until then may last as long again.
func (w *world) leasesAreSafe() bool { return w.since(w.lastExposure) > 2*lease.MaxTerm }

// checkAcquisition: fencing tokens grow, and do not run ahead of the clock.
func (w *world) checkAcquisition(h *holder) {
	h.process.note("acquires %s with token %d", h.lease, h.token)
	if last := w.lastHolder[h.lease]; last != nil && w.leasesAreSafe() {
		w.check(tokensGrow, h.token > last.token, "%s follows %s", h, last)
	}
	w.verify(tokensGrow, h.token <= time.Now().UnixMilli()+100, "%s is ahead of the clock", h)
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

// checkHolders: a lease has at most one holder. That counts as checked while another candidate wants it.
func (w *world) checkHolders() {
	if !w.leasesAreSafe() {
		return
	}
	for i, h := range w.holders {
		j := slices.IndexFunc(w.holders, func(other *holder) bool { return other.lease == h.lease })
		w.verify(oneHolder, i == j, "%s is held by %s and by %s", h.lease, w.holders[j], h)
		if slices.ContainsFunc(w.running(), func(p *process) bool { return p.candidates[h.lease] > 0 }) {
			w.count(oneHolder)
		}
	}
}

// quorumSince returns since when p has reached a quorum of voters over TCP that have had its list, without a conflict, for MaxTerm.
// If mutual is set, they have also reached p.
func (w *world) quorumSince(p *process, mutual bool) time.Duration {
	since := w.majoritySince(p, func(m *machine) time.Duration {
		voter := m.process
		if voter == nil || !slices.Equal(voter.observed.voters, p.observed.voters) {
			return never
		}
		since := max(w.reachedSince(p, voter), voter.observed.votersSince+lease.MaxTerm)
		if mutual {
			since = max(since, w.reachedSince(voter, p))
		}
		return since
	})
	return max(since, max(w.lastChange, w.lastStopped(p))+lease.MaxTerm)
}

// checkEnd: a holder keeps its lease while it and a quorum reach each other, whatever happens to the rest of the cluster.
func (w *world) checkEnd(h *holder, lost bool) {
	p := h.process
	if h.ending = true; lost {
		p.note("loses %s", h.lease)
	}
	reached := w.since(max(w.quorumSince(p, true), h.began-settling))
	if reached < 2*lease.MaxTerm {
		return
	}
	if w.ttl < 25*w.roundTrip && w.wasJustSilenced(p) {
		return
	}
	name := leaseKept
	if w.lastFault > h.began {
		name = leaseKeptThroughFaults
	}
	if w.verify(name, !lost, "%s loses %s after it has reached a quorum for %v", h, h.lease, reached); w.since(h.began) > w.ttl {
		w.count(name)
	}
}

// wasJustSilenced reports whether a firewall has forgotten the connections between p and one of its voters within the last two TTLs.
// The first renewal to meet such a connection is sent within one TTL, and the lease that it fails to renew ends within another.
func (w *world) wasJustSilenced(p *process) bool {
	return slices.ContainsFunc(w.machines, func(m *machine) bool {
		last := max(w.path(p.machine, m).lastSilenced, w.path(m, p.machine).lastSilenced)
		return slices.Contains(p.observed.voters, m.name) && w.since(last) <= 2*w.ttl
	})
}

// hasLossyCompetitor reports whether another candidate for the lease loses packets on its connections to a voter. A release is tried
// once, for TTL/10, so that candidate can leave grants that last a TTL.
func (w *world) hasLossyCompetitor(p *process, name string) bool {
	for _, other := range w.running() {
		for _, m := range w.machines {
			if other == p || other.candidates[name] == 0 || m == other.machine || !slices.Contains(other.observed.voters, m.name) {
				continue
			}
			if slices.ContainsFunc(w.faults, func(f *fault) bool { _, tcp := f.hits(other.machine.host, m.host); return f.lossy && tcp }) {
				return true
			}
		}
	}
	return false
}

// checkTakeover: while a lease has no holder, and a candidate with quorum reaches a quorum of voters, some candidate acquires it within
// 1.5 TTL. That counts as checked once it has waited for half of a TTL. The time starts when no competing candidate loses packets.
func (w *world) checkTakeover() {
	const loserWait = 14 * time.Second // for the leases of a shorter list to end
	awaitsLoser := w.since(w.lastConflict) < lease.MaxTerm && w.since(max(w.lastDisagree, w.lastChange)) < loserWait
	for _, p := range w.current() {
		for name, waiting := range p.candidates {
			held := slices.ContainsFunc(w.holders, func(h *holder) bool { return h.lease == name })
			hasQuorum := p.observed.quorum && w.since(w.quorumSince(p, false)) >= 5*time.Second
			isFull := w.now() < w.leasesFullUntil+w.ttl
			if waiting == 0 || held || isFull || awaitsLoser || !hasQuorum || w.hasLossyCompetitor(p, name) {
				delete(p.waitedFrom, name)
				continue
			}
			if _, waits := p.waitedFrom[name]; !waits {
				p.waitedFrom[name] = w.now()
			}
			invariant := leaseTakeover
			if w.lastFault == w.now() {
				invariant = leaseTakeoverThroughFaults
			}
			if waited := w.since(p.waitedFrom[name]); waited >= w.ttl/2 {
				w.check(invariant, waited <= w.takeoverTime(), "%s has waited for the free lease %s for %v", p, name, waited)
			}
		}
	}
}

// takeoverTime is 1.5 TTL on a LAN. On a slower network, competing candidates collide more often.
func (w *world) takeoverTime() time.Duration {
	if w.roundTrip <= w.ttl/200 {
		return w.ttl * 3 / 2
	}
	return w.ttl*3/2 + 100*w.roundTrip
}

// checkHints: while all nodes agree on the members and can reach each other, if only through a third, each names the holder within
// seconds.
func (w *world) checkHints() {
	name, within := leaseHint, 3*time.Second
	if !w.wasHealthy(w.now()) {
		name, within = leaseHintThroughFaults, 10*time.Second
	}
	applies := w.lastDisagree < w.now() && w.since(max(w.lastSplit, w.lastConflict)) > settling
	for _, h := range w.holders {
		for _, p := range w.current() {
			hint, _ := p.current.LeaseHint(h.lease)
			if _, known := h.lastHint[p]; !known || !applies || h.ending || hint.Holder == h.process.machine.name && hint.Token == h.token {
				h.lastHint[p] = w.now()
			}
			if wrong := w.since(h.lastHint[p]); applies && w.since(h.began) > within {
				w.check(name, wrong <= within, "%s has had the hint %+v for %v, and the holder is %s", p, hint, wrong, h)
			}
		}
	}
}
