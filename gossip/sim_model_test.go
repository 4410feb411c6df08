package gossip_test

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/nekton-go/nekton/types"
)

func (r *trial) usesDomains() bool {
	return r.provider == types.QUORUM_PROVIDER_FAILURE_DOMAINS || r.provider == exclusive
}

// domainOf returns the domain in which a process places a node.
func (p *process) domainOf(name string) string {
	return cmp.Or(p.cluster[types.NodeId(name)].ClusterDomain, name[:1])
}

func (r *trial) isActive(p *process, name string) bool { return r.isActiveDomain(p, p.domainOf(name)) }

func (r *trial) isActiveDomain(p *process, domain string) bool {
	return !r.usesDomains() || p.active[domain] == types.CLUSTER_DOMAIN_STATE_ACTIVE
}

func (r *trial) reaches(a, b string) bool {
	return r.processes[b] != nil && r.processes[a].isOpen && r.processes[b].isOpen && r.side[a] == r.side[b]
}

// hasQuorum is the rule of the guide.
func (r *trial) hasQuorum(name string) bool {
	p := r.processes[name]
	voters, alive := r.count(name,
		func(domain string) bool { return r.isActiveDomain(p, domain) },
		func(voter string) bool {
			if !r.reaches(name, voter) {
				return r.hasWrittenVote(name, voter)
			}
			return !r.withholds(voter, name)
		})
	return r.provider == types.QUORUM_PROVIDER_NOOP || r.isActive(p, name) && 2*alive > voters
}

// withholds reports whether a voter has deactivated a domain that is active on a node, which has no majority by the voter's map.
func (r *trial) withholds(voter, name string) bool {
	v := r.processes[voter]
	isDropped, differs := map[string]bool{}, false
	for id, n := range v.cluster {
		if n.QuorumMember && !r.isActive(v, string(id)) {
			isDropped[n.ClusterDomain] = true
			differs = differs || r.isActiveDomain(r.processes[name], n.ClusterDomain)
		}
	}
	voters, alive := r.count(name,
		func(domain string) bool { return !isDropped[domain] },
		func(other string) bool { return r.reaches(name, other) || r.hasWrittenVote(name, other) })
	return r.usesDomains() && v.old == nil && differs && voters > 0 && 2*alive <= voters
}

// count returns how many of a node's quorum members are in the domains that count, and how many votes it has there.
func (r *trial) count(name string, counts func(domain string) bool, votes func(voter string) bool) (voters, alive int) {
	p := r.processes[name]
	for _, domain := range p.counted {
		if counts(domain) {
			voters++
		}
	}
	for id, n := range p.cluster {
		if n.QuorumMember && counts(n.ClusterDomain) && votes(string(id)) {
			alive++
		}
	}
	return voters, alive
}

// allowed returns the statuses that a node may show for another one, or for itself.
func (r *trial) allowed(name, of string) []types.NodeStatus {
	p := r.processes[name]
	_, isKnown := p.cluster[types.NodeId(of)]
	switch {
	case of == name && r.hasQuorum(name):
		return []types.NodeStatus{up}
	case of == name:
		return []types.NodeStatus{out}
	case !isKnown:
		return []types.NodeStatus{types.NODE_STATUS_INVALID}
	case r.reaches(name, of):
		return []types.NodeStatus{up}
	case p.written[types.NodeId(of)]:
		return []types.NodeStatus{up, out, down, suspectDown}
	case r.hasQuorum(name) || of[0] == name[0] && !p.hasMoved || !r.usesDomains():
		return []types.NodeStatus{down}
	}
	return []types.NodeStatus{down, types.NODE_STATUS_SUSPECT_DOWN}
}

// settle checks the guarantees that hold a minute and five minutes after the last fault. It returns once the cluster has agreed with the
// model for the given time.
func (r *trial) settle(steady time.Duration) {
	began := time.Now()
	for wrong := began; time.Since(wrong) < steady; {
		r.wait(5 * time.Second)
		for _, name := range r.newNodes() {
			if time.Since(began) >= time.Minute && !r.hasQuorum(name) && r.isUp(name) {
				r.fail("%s is still UP without a majority", name)
			}
			if err := r.checkSettled(r.processes[name]); err != nil {
				wrong = time.Now()
				if time.Since(began) >= 5*time.Minute {
					r.fail("%v", err)
				}
			}
		}
	}
}

func (r *trial) checkSettled(p *process) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	state := p.node.GetLocalState()
	for _, of := range r.names {
		got, isKnown := state[types.NodeId(of)]
		if want := r.allowed(p.name, of); !slices.Contains(want, got.Status) {
			return fmt.Errorf("%s shows %s as %v, want %v", p.name, of, got.Status, want)
		}
		if isKnown && r.reaches(p.name, of) && !r.areCurrent(got.Value, r.processes[of].values) {
			return fmt.Errorf("%s has the values %.6v of %s, want %.6v", p.name, got.Value, of, r.processes[of].values)
		}
		if seen := p.mirror[types.NodeId(of)]; seen.Status != got.Status || !r.areCurrent(seen.Value, got.Value) {
			return fmt.Errorf("the events of %s leave %s at %v %.6v, want %v %.6v", p.name, of, seen.Status, seen.Value, got.Status, got.Value)
		}
	}
	s := p.node.Stats()
	if s.InMajority != r.hasQuorum(p.name) || s.Alive != len(p.node.GetNodes()) {
		return fmt.Errorf("%s has %+v", p.name, s)
	}
	return p.checkLog(state, s)
}

// areCurrent compares values. A record that changes all the time may lag, by as long as a slow loop over Events takes for all nodes.
func (r *trial) areCurrent(got, want types.StoreMap) bool {
	return maps.EqualFunc(got, want, func(a, b any) bool {
		is := r.origin(a)
		return a == b || is.key == heartbeatKey && is.by == r.origin(b).by && time.Since(is.at) < time.Minute
	})
}

// checkRealLoss loses a process or a host of a site that has others, while all links are healthy and no original runs. The limits are those
// of the failure detector alone, whatever has happened just before.
func (r *trial) checkRealLoss() {
	const victim = "e1"
	period := r.intervals().ProbeInterval
	switch r.rng.IntN(4) {
	case 0:
		r.note("pause", victim)
		r.Pause(victim)
		r.wait(3 * period)
		r.Pause()
	case 1:
		r.restart(victim, r.names...)
	case 2:
		repair := r.hangUp("proxy")
		r.restart("w1", append([]string{"proxy"}, r.names...)...)
		r.wait(time.Second)
		repair()
	}
	r.wait(3*period + time.Duration(r.rng.IntN(60))*time.Second)
	failed := map[string]uint64{}
	for name, g := range r.nodes {
		failed[name] = g.Stats().Failed
	}
	limit := period/10 + 2*time.Second
	if r.oneIn(2) {
		r.stop(victim, 0)
	} else {
		r.loseHost(victim)
		limit += 9 * period
	}
	r.wait(limit)
	for name, g := range r.nodes {
		if got := r.shows(name, victim); got != down || g.Stats().Failed != failed[name]+1 {
			r.fail("slow: after %v, %s shows %s as %v, with %d new failures", limit, name, victim, got, g.Stats().Failed-failed[name])
		}
	}
}
