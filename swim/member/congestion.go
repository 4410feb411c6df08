package member

import "time"

// Extension: congestion, which probe/congestion.go explains. An accuser accepts a refutation only with an ack (recheck.go). In congestion
// that ack is likely to be lost, so the accuser would send ever more probes, and then declare the member dead. It accepts the refutation
// at once instead, as in the papers.
//
// A member behind a firewall refutes too, but never acks. So this trust lasts only for the longest suspicion timeout, until the next ack.
//
// A refutation can also miss a congested node, which gossip and anti-entropy serve more slowly. So the node probes each suspect once more
// before it declares it dead (recheck.go). It is also often isolated for a moment, which must not end a suspicion at once.
type congestion struct {
	trustedSince map[string]time.Duration // the members whose refutation this node has accepted, and that have not acked since
	keptUntil    map[string]time.Duration // the suspects from before the current isolation, and their earliest deadlines
}

// keepSuspects precedes an isolation, which leaves each suspect only the shortest timeout. In congestion, that timeout counts from now.
func (t *Table) keepSuspects(now time.Duration) {
	clear(t.congestion.keptUntil)
	if !t.Congested {
		return
	}
	for _, m := range t.suspects {
		t.congestion.keptUntil[m.Name] = min(t.deadline(m), now+t.timeout(0, 0))
	}
}

// maybeTrustRefutation reports whether an alive update about a suspect is accepted without an ack, and records that.
func (t *Table) maybeTrustRefutation(now time.Duration, m *entry, c *Claim) bool {
	if !t.Congested || m.State != Suspect || c.Stamp.Life != m.Stamp.Life || c.Stamp.Incarnation <= m.Stamp.Incarnation {
		return false
	}
	since, isTrusted := t.congestion.trustedSince[m.Name]
	if !isTrusted {
		t.congestion.trustedSince[m.Name] = now
	}
	return !isTrusted || now < since+t.timeout(0, 1)
}

// IsCongested reports whether this node takes the network to be congested.
func (v View) IsCongested() bool { return v.t.Congested }

// HasFailedProbe reports whether a member is suspect because a probe of this node has failed, and not just because this node is isolated.
func (v View) HasFailedProbe(name string) bool {
	if len(v.t.suspects) == 0 || v.t.Isolated {
		return false
	}
	m := v.t.findSuspect(name)
	return m != nil && m.Suspicion.isOwn()
}
