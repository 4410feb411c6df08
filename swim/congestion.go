package swim

import "time"

// Extension: congestion, which probe/congestion.go explains. This part saves on gossip rounds and push-pulls.

// pushPullPeriods is the least time between two push-pulls that a congested node starts for a differing fingerprint. Fingerprints differ
// all the time while false alarms spread.
const pushPullPeriods = 10

// followCongestion tells the list and the scheduler of push-pulls whether this node is congested.
func (c *Core) followCongestion(now time.Duration) {
	c.members.Congested = c.probes.IsCongested(now)
	c.repairs.Pause = 0
	if c.members.Congested {
		c.repairs.Pause = pushPullPeriods * c.cfg.ProbeInterval
	}
}

// fanout returns how many of its targets a gossip round is sent to. False alarms keep the rounds running, and those are then half of all
// traffic. The retransmit limit stays, so an update takes longer, but reaches as many members. The application's data does not wait.
func (c *Core) fanout(now time.Duration, targets int) int {
	if c.probes.IsCongested(now) && !c.appGossip {
		return min(targets, 1)
	}
	return targets
}
