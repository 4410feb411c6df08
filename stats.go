package nekton

import (
	"time"

	"github.com/nekton-go/nekton/internal/node"
)

// Stats holds a node's metrics. Counters start at zero when the node starts. Package metrics exports them to Prometheus.
type Stats struct {
	// Alive, Suspect and Gone count the members by state, including this node. Gone is the length of [Node.Gone].
	Alive, Suspect, Gone int
	// InMajority reports whether this node has quorum.
	InMajority bool
	// HealthScore is Lifeguard's local health score, from 0 (healthy) to 7. It rises when this node misses acks from many members,
	// because it is overloaded or poorly connected.
	HealthScore int

	// Joined, Failed and Left count membership changes. A restart counts as a departure and a join.
	Joined, Failed, Left uint64
	// FalseAlarms counts refuted suspicions: suspects that turned out to be alive.
	FalseAlarms uint64

	// These count UDP packets and their bytes. They do not include TCP connections.
	PacketsSent, PacketsReceived, BytesSent, BytesReceived uint64
	// Answers counts the acks to this node's direct probes, and AnswerTime is the sum of their round-trip times.
	Answers    uint64
	AnswerTime time.Duration
	// MessagesLost counts the incoming broadcasts and requests that were dropped because a handler's queue was full.
	MessagesLost uint64
	// KeyUses counts this process's encryptions with the current primary key.
	KeyUses uint64
	// Refused counts rejected traffic by reason. The reasons are listed in docs/metrics.md.
	Refused map[string]uint64
}

// Stats returns the current values of the node's counters and gauges.
func (n *Node) Stats() Stats {
	n.cluster.mu.Lock()
	s := n.cluster.stats
	n.cluster.mu.Unlock()
	n.engine.Do(func(_ time.Duration, node *node.Node) {
		view, c := node.Core().View(), node.Core().Stats()
		s.Alive, s.Suspect, s.HealthScore = view.Live()-view.Suspects(), view.Suspects(), node.Core().Health()
		s.FalseAlarms, s.Answers, s.AnswerTime = uint64(c.FalseAlarms), uint64(c.Answers), c.AnswerTime
	})
	s.Gone, s.InMajority = n.cluster.forget(), n.InMajority()
	t := n.engine.Traffic()
	s.PacketsSent, s.PacketsReceived, s.BytesSent, s.BytesReceived = t.PacketsOut, t.PacketsIn, t.PacketBytesOut, t.PacketBytesIn
	s.MessagesLost, s.KeyUses, s.Refused = n.lost.Load(), n.keys.Uses(), n.engine.Refused()
	return s
}
