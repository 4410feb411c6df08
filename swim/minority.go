package swim

import (
	"time"

	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
)

// Extension: minorities. A few members that are cut off together respond to each other, so none of them stays isolated. With one probe per
// period they would find the voters only by chance, and keep quorum long after the other side has declared them dead. So a node probes the
// voters as soon as it may be on the smaller side of a partition:
//
//   - when an isolation ends, since the member that has responded may be cut off too;
//   - when a scheduled probe fails and at most one of its relays acks, since that relay has prevented the isolation.
//
// The health score stretches these probes like any other, so a node on a bad link accuses voters no sooner than other members.
type minority struct {
	lastAcker   string        // the member that has last acked a probe
	lastAck     time.Duration // when it did
	previousAck time.Duration // when any other member last did
	probedAt    time.Duration // when the voters were last probed
}

const (
	// maxVoterProbes limits the probes that start at once, because all members may be voters. It is a majority of up to 127 voters.
	maxVoterProbes = 64

	// sharedVoterProbes is the limit for a node that has heard from more than a few members. It covers the usual three voters.
	sharedVoterProbes = 3

	// maxCompanions is the most members that count as a few in a large cluster. Under heavy packet loss, a node hears from 10 to 20 during
	// one failing probe.
	maxCompanions = 8
)

func (m *minority) noteAck(now time.Duration, by string) {
	if by != m.lastAcker {
		m.lastAcker = by
		m.previousAck = m.lastAck
	}
	m.lastAck = now
}

// suggestsMinority reports whether a failed probe is a reason to probe the voters, unless that has happened since it began. The health
// score shows that a nack is missing, but that is common under packet loss. The relays then still ack their own probes, which are retried.
func (c *Core) suggestsMinority(result *probe.Result) bool {
	if result.Why != probe.Scheduled || c.IsIsolated() || c.minority.probedAt > result.Start {
		return false
	}
	return c.probes.Health() > 0 && c.minority.previousAck < result.Start
}

// probeVoters probes the alive voters, or a random sample of them. Like relays, they have no relays of their own probed. The node may have
// been cut off since the given time.
func (c *Core) probeVoters(now, since time.Duration) {
	var voters []member.Member
	heard := 0
	for m := range c.view.All() {
		if m.Name == c.cfg.Self.Name {
			continue
		}
		if m.Heard > since {
			heard++
		}
		if m.State == member.Alive && c.isVoter(m.Name) {
			voters = append(voters, m)
		}
	}
	c.cfg.Rand.Shuffle(len(voters), func(i, j int) { voters[i], voters[j] = voters[j], voters[i] })

	for _, m := range voters[:min(len(voters), c.voterProbes(heard))] {
		c.minority.probedAt = now
		c.probeFor(now, m, probe.RelayCheck)
	}
}

// voterProbes returns how many voters to probe, given the number of members that this node has heard from. A high number has two possible
// causes. The network may be congested, and many probes would make that worse. Or the minority is large, so that its members can share the
// probes: they receive each other's gossip once they are about an eighth of the cluster.
func (c *Core) voterProbes(heard int) int {
	if heard > min(maxCompanions, c.view.Others()/8) {
		return sharedVoterProbes
	}
	return maxVoterProbes
}

// isVoterProbe reports whether probeVoters has started a probe. Its failure begins no isolation: a member had just responded, and if that
// member responded again, the suspicions of the voters would be withdrawn.
func (c *Core) isVoterProbe(result *probe.Result) bool {
	return result.Why == probe.RelayCheck && result.Start == c.minority.probedAt
}
