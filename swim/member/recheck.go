package member

import "time"

// Extension: rechecks. SWIM accepts other members' conclusions at once, although the accuser may be the one whose network has failed.
// Here a node verifies them with probes of its own, which prevents most false positives under packet loss and partial partitions.

// verifyDeath applies a dead update from another member. The member gets the shortest suspicion timeout to refute, counted from when
// this node first held it suspect.
//
// A dead entry of a push-pull may be the view from the other side of a partition, where half of all members are dead. So an alive member
// is only disputed: this node probes it, and tells it to refute. Where members may not be nekton's, an ordinary suspicion starts.
func (t *Table) verifyDeath(now time.Duration, m *entry, c Claim, trust Trust) (change Change) {
	isCurrent := supersedes(Dead, c.Stamp.Incarnation, m.State, m.Stamp.Incarnation)
	if !isCurrent {
		if m.State == Suspect && t.cfg.Rules == Nekton {
			return t.confirm(now, m, c, trust) // the sender has missed a refutation, so it can confirm in no other way
		}
		return Change{}
	}
	runsNekton := t.cfg.Rules == Nekton && m.Stamp.Life != (Life{})
	canDispute := runsNekton && m.State == Alive
	bothWereRefused := c.Refused && m.suspicion().Refused > 0 // this node has missed the gossip about a crash
	switch {
	case trust == Exchange && canDispute:
		m.Suspicion = &Suspicion{Disputed: true}
		return Change{Member: m.member(), Was: Alive, Check: true}
	case trust == Exchange && !bothWereRefused:
		if t.cfg.BelieveDeaths && m.suspicion().Silent > 0 {
			m.Suspicion.NoGossip = true // the confirmations are over, and memberlist's entries name no accuser that could count as one
		}
		c.State = Suspect
		return t.applyFailure(now, m, c, trust)
	case m.State == Alive:
		c.State = Suspect
		change = t.suspect(now, m, c, trust)
		change.Check = true
	default:
		change = t.confirm(now, m, c, trust)
		change.News = false
		if t.cfg.BelieveDeaths && !m.Suspicion.Declared {
			change.Check = true
		}
	}
	m.Suspicion.Declared = true
	return change
}

// noteOwnAccusation records that this node's own probe of a suspect has failed.
func (t *Table) noteOwnAccusation(now time.Duration, m *entry, trust Trust) {
	isFirstAccusation := trust == Own && !m.Suspicion.isOwn()
	if isFirstAccusation && t.cfg.Rules == Nekton {
		m.Suspicion.Silent = now
		m.Suspicion.Health = int8(t.Health)
	}
}

// isOwn reports whether this node is one of the accusers.
func (s *Suspicion) isOwn() bool { return s.Silent > 0 }

// acceptsRefutation reports whether a gossiped alive update is accepted without a probe. An accuser needs an ack of its own.
func acceptsRefutation(m *entry, c *Claim) bool {
	return c.Stamp.Incarnation > m.Stamp.Incarnation && m.suspicion().Silent == 0
}

// nextRecheck returns when to probe a suspect again whose timeout ends at end. The result is Never, or not later than end.
func (t *Table) nextRecheck(m *entry, end time.Duration) time.Duration {
	s := m.Suspicion
	period := t.cfg.ProbeInterval
	if period <= 0 || t.cfg.Rules != Nekton {
		return Never
	}
	if s.Declared {
		return t.nextRedial(m, end)
	}
	switch {
	case t.hasCrashed(m) || t.isTakenOver(m):
		return Never
	case s.isOwn():
		return t.nextRecheckAsAccuser(s, end)
	case s.Asked > 0 || t.CutOff:
		return Never
	case t.cfg.ForgivenPause > 0:
		return max(s.Start, end-period-t.finalProbeLead(m)) // a final probe, early enough to keep the fixed timeout
	case len(s.Accusers) <= t.expectedConfirmations(m, t.cfg.Confirmations):
		return end // a final probe, because fewer members have confirmed than could have
	}
	return Never
}

// nextRecheckAsAccuser is nextRecheck for a suspect that has failed this node's own probe.
func (t *Table) nextRecheckAsAccuser(s *Suspicion, end time.Duration) time.Duration {
	period := t.cfg.ProbeInterval
	lastProbe := s.Silent
	hasRefused := s.Refused > 0 && t.cfg.BelieveRefusals
	switch {
	case !t.CutOff && lastProbe+2*period <= end:
		return lastProbe + period // the suspicion may not have reached it, or another relay may
	case hasRefused && lastProbe+period/2 <= end:
		return max(lastProbe+period/4, end-period) // its host is up, and a firewall may open at any moment
	}
	return Never
}

// maybeRecheck asks for another probe of a suspect if one is due. The suspect is then not declared dead yet.
func (t *Table) maybeRecheck(now time.Duration, m *entry, end time.Duration) (Change, bool) {
	s := m.Suspicion
	finalProbeExpired := s.Asked > 0 && now >= end
	switch {
	case now < t.nextRecheck(m, end) || finalProbeExpired:
		return Change{}, false
	case s.isOwn():
		s.Silent = now
	default:
		s.Asked = now
	}
	return Change{Member: m.member(), Was: Suspect, Check: true}, true
}

// adjustForRecheck returns the deadline of a suspect whose timeout ends at end.
func (t *Table) adjustForRecheck(m *entry, end time.Duration) time.Duration {
	s := m.Suspicion
	probeConfirmsDeath := s.Declared && s.isOwn()
	switch {
	case probeConfirmsDeath && t.cfg.BelieveDeaths:
		return s.Start
	case s.Asked > 0 && !t.hasCrashed(m):
		return max(end, s.Asked+t.cfg.ProbeInterval) // wait for the final probe
	}
	return end
}
