package member

import "time"

// Extension: spreading, which swim/spread.go explains. This part spreads the final probes of a suspect.

// These constants have the same values as in probe/spread.go, which gives the reasons.
const (
	spreadAbove     = 128
	spreadPerMember = 100 * time.Microsecond
)

// finalProbeLead returns how much earlier than necessary this node probes a suspect that all members are going to probe.
func (t *Table) finalProbeLead(m *entry) time.Duration {
	window := time.Duration(len(t.ring)-spreadAbove) * spreadPerMember
	if window <= 0 {
		return 0
	}
	return time.Duration(Extend(t.self.Place, m.Place) % uint64(window))
}
