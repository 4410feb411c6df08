package member

import "time"

// Extension: spreading, which swim/spread.go explains. This part spreads the final probes of a suspect.

// These constants have the same values as in probe/spread.go, which gives the reasons.
const (
	spreadAbove     = 128
	spreadPerMember = 100 * time.Microsecond
)

// finalProbeLead returns how much earlier than necessary this node sends its final probe to a suspect. The lead is a hash of both members,
// so that the probes of a large cluster do not all arrive at once. It is zero in a cluster of up to spreadAbove members.
func (t *Table) finalProbeLead(m *entry) time.Duration {
	window := time.Duration(len(t.ring)-spreadAbove) * spreadPerMember
	if window <= 0 {
		return 0
	}
	return time.Duration(Extend(t.self.Place, m.Place) % uint64(window))
}
