package report

import "time"

const (
	// FailureWindow is how long a failure counts in [Member.Failures]. It spans several restarts at the longest backoff of Kubernetes.
	FailureWindow = 30 * time.Minute
	// FlappingFailures is the number of failures within [FailureWindow] from which a member is flapping.
	FlappingFailures = 3
)

// IsFlapping reports whether the member has failed [FlappingFailures] times or more, and has not left since.
func (m *Member) IsFlapping() bool { return m.Failures >= FlappingFailures && m.State != Left }
