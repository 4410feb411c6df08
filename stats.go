package nekton

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/nekton-go/nekton/internal/monitor"
	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/internal/requests"
	"github.com/nekton-go/nekton/swim/probe"
)

// Stats holds a node's metrics. Counters start at zero when the node starts. Package metrics exports them to Prometheus.
type Stats struct {
	// Alive, Suspect and Gone count the members by state, including this node. Gone is the length of [Node.Gone].
	Alive, Suspect, Gone int
	// Down counts those of the Gone members that are [Failed].
	Down int
	// Flapping counts the members with three or more [Member.Failures], whether they are up or down, unless they have left.
	Flapping int
	// InMajority reports whether this node has quorum.
	InMajority bool
	// Voters is the length of this node's voter list, and VotersAlive the number that count toward its quorum: see [Node.Voters].
	Voters, VotersAlive int
	// HealthScore is Lifeguard's local health score, from 0 (healthy) to 7. It rises when this node misses acks from many members,
	// because it is overloaded or poorly connected.
	HealthScore int

	// Joined, Failed and Left count membership changes. A restart counts as a departure and a join.
	Joined, Failed, Left uint64
	// FalseAlarms counts refuted suspicions: suspects that turned out to be alive.
	FalseAlarms uint64

	// These count UDP packets and their bytes. They do not include TCP connections.
	PacketsSent, PacketsReceived, BytesSent, BytesReceived uint64
	// These count the bytes of all TCP connections.
	TCPBytesSent, TCPBytesReceived uint64
	// Answers counts the acks to this node's direct probes, and AnswerTime is the sum of their round-trip times.
	Answers    uint64
	AnswerTime time.Duration
	// RoundTrips is the distribution of those round-trip times.
	RoundTrips Histogram
	// Asks counts the application's requests.
	Asks AskStats
	// MessagesLost counts the incoming broadcasts and requests that were dropped because a handler's queue was full, and the
	// broadcasts that were skipped because no member had them any more.
	MessagesLost uint64
	// RequestsSkipped counts the application's incoming requests that were not handled because their caller gave up while they were queued.
	RequestsSkipped uint64
	// KeyUses counts this process's encryptions with the current primary key.
	KeyUses uint64
	// KeyFingerprint identifies that key without revealing it. It is empty without keys.
	KeyFingerprint string
	// Refused counts rejected traffic by reason. The reasons are listed at
	// https://github.com/nekton-go/nekton/blob/main/docs/metrics.md#rejection-reasons.
	Refused map[string]uint64

	// Leases is the result of [Node.LeaseHints].
	Leases []LeaseHint
	// LeasesHeld is the number of leases that this node holds.
	LeasesHeld int
	// LeasesAcquired counts this node's acquisitions, and LeasesLost those that ended before the application released them.
	LeasesAcquired, LeasesLost uint64

	// OverdueShards has each group of package shard that this node has joined, with the time for which some of its keys have not run.
	// That is zero until it is longer than a deployment or a failover explains.
	OverdueShards map[string]time.Duration
}

// Stats returns the current values of the node's counters and gauges.
func (n *Node) Stats() Stats {
	c := monitor.Read(n.engine, n.inspector, n.membership, &n.keys)
	s := Stats{
		Joined: c.Joined, Failed: c.Failed, Left: c.Left, Flapping: c.Flapping,
		HealthScore: c.HealthScore, FalseAlarms: uint64(c.Protocol.FalseAlarms),
		Answers: uint64(c.Protocol.Answers), AnswerTime: c.Protocol.AnswerTime,
		RoundTrips:  Histogram{Counts: c.Protocol.AnswerTimes, Sum: c.Protocol.AnswerTime},
		PacketsSent: c.UDP.PacketsOut, PacketsReceived: c.UDP.PacketsIn,
		BytesSent: c.UDP.PacketBytesOut, BytesReceived: c.UDP.PacketBytesIn,
		TCPBytesSent: c.TCPBytesSent, TCPBytesReceived: c.TCPBytesReceived,
		KeyUses: c.KeyUses, KeyFingerprint: c.KeyFingerprint, Refused: c.Refused,
	}
	n.engine.Do(func(_ time.Duration, us *node.Node) {
		view := us.Core().View()
		s.Alive = view.Live() - view.Suspects()
		s.Suspect = view.Suspects()
		alive, missing := votersOf(us)
		s.Voters = len(alive) + len(missing)
		s.VotersAlive = len(alive)
	})
	s.Gone = n.cluster.forget()
	s.Down = n.cluster.down()
	s.InMajority = n.InMajority()
	s.Asks = n.asks.read()
	s.MessagesLost = n.server.Lost()
	s.RequestsSkipped = n.server.Skipped()
	s.Leases = n.LeaseHints()
	s.LeasesHeld, s.LeasesAcquired, s.LeasesLost = n.leases.Counts()
	s.OverdueShards = n.overdueShards()
	return s
}

// down returns the number of listed departures that were failures.
func (c *cluster) down() (count int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range c.departed {
		if r.State == Failed {
			count++
		}
	}
	return count
}

// AskStats counts a node's finished calls of [Node.Ask] by result, including those of [Node.AskAll]. It omits the topics of nekton's own
// packages.
type AskStats struct {
	OK           uint64
	RemoteErrors uint64 // an [AnswerError]
	NoMember     uint64 // [ErrNoMember]
	Busy         uint64 // [ErrBusy]
	Canceled     uint64 // by the caller
	Failed       uint64 // any other error, such as a timeout
	// Durations has all of these calls, whatever their result.
	Durations Histogram
}

// An askCounter collects AskStats. The zero value is ready for use.
type askCounter struct {
	mu    sync.Mutex // guards stats
	stats AskStats
}

// count records a call of Ask. It is meant to be deferred, so it takes a pointer to the call's error.
func (c *askCounter) count(topic string, began time.Time, err *error) {
	if requests.IsInternal(topic) {
		return
	}
	result, took := c.stats.counterOf(*err), time.Since(began)
	c.mu.Lock()
	defer c.mu.Unlock()
	*result++
	c.stats.Durations.add(took)
}

func (c *askCounter) read() AskStats {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stats
}

// counterOf returns the field that counts calls with this error.
func (s *AskStats) counterOf(err error) *uint64 {
	switch {
	case err == nil:
		return &s.OK
	case errors.As(err, new(*AnswerError)):
		return &s.RemoteErrors
	case errors.Is(err, ErrNoMember):
		return &s.NoMember
	case errors.Is(err, ErrBusy):
		return &s.Busy
	case errors.Is(err, context.Canceled):
		return &s.Canceled
	}
	return &s.Failed
}

// A Histogram is a distribution of durations.
type Histogram struct {
	// Counts[i] is the number of durations of at most [Histogram.Bound](i) that are in no earlier bucket. The last bucket has all
	// longer ones.
	Counts [18]uint64
	Sum    time.Duration
}

// Bound returns the upper bound of bucket i: 125 µs × 2^i, up to 8.192 s. It does not apply to the last bucket.
func (Histogram) Bound(i int) time.Duration { return 125 * time.Microsecond << i }

func (h *Histogram) add(d time.Duration) {
	h.Counts[probe.Bucket(d)]++
	h.Sum += d
}
