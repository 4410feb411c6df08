package sim

// This file checks the invariants about quorum.

import (
	"cmp"
	"slices"
	"time"

	"github.com/nekton-go/nekton/transport/network"
	"github.com/nekton-go/nekton/types"
)

// majority returns the number of voters that p sees as live and that share its voter list, and the length of that list. After a recent
// network fault, voters with a different list count too, because p may not have learned of the change.
func (p *process) majority() (alive, all int) {
	c := p.cluster
	hadFault := c.hadFault(c.Now() - faultAftermath)
	for _, name := range p.voters() {
		m, _ := p.node.Member(name)
		if m.State.Live() && (hadFault || !c.Running(name) || c.checker.hasTwin(name) || p.sharesVoters(name)) {
			alive++
		}
	}
	return alive, len(p.voters())
}

// majorityGrace is how long a node may keep quorum without a majority, while it queries the neighbors of the missing voters.
const majorityGrace = 5 * time.Second

// checkOwnMajority checks that p has quorum only while it sees a majority of the voters as live.
func (ch *checker) checkOwnMajority(p *process) {
	now := ch.c.Now()
	if p.needsRecount || ch.c.voters.changing { // The count changes only with an event at p, or during a voter change.
		alive, all := p.majority()
		p.needsRecount = all > 0 && 2*alive <= all && p.node.Status() == types.NODE_STATUS_UP
	}
	if !p.needsRecount || p.pauses > 0 {
		p.majorityHeldAt = now
	}
	ch.require(now-max(p.majorityHeldAt, p.impairedAt) <= majorityGrace, "majority",
		"%s has reported quorum without a majority since %v", p.name, p.majorityHeldAt)
}

// checkOneMajority checks that p gives up quorum in time if a majority excludes it.
func (ch *checker) checkOneMajority(p *process) {
	now := ch.c.Now()
	blocksTCP := func(f *fault) bool { return f.isActive() && f.Only == network.Streams && f.Lose >= 1 }
	canLearn := p.pauses == 0 && !slices.ContainsFunc(ch.c.faults, blocksTCP) && ch.sides == nil && ch.c.attacker.lies == 0
	if p.node.Status() != types.NODE_STATUS_UP || !canLearn || !ch.outvoted(p) {
		p.oneMajorityHeldAt = now
	}
	p.oneMajorityHeldAt = max(p.oneMajorityHeldAt, ch.c.attacker.replayedAt) // A replayed ping makes the node believe that it is reachable.

	limit := max(10*ch.c.settings.ProbeInterval, 10*time.Second)
	if ch.c.settings.Memberlist { // the node must wait for the next periodic push-pull
		limit += cmp.Or(ch.c.settings.PushPullInterval, 30*time.Second)
	}
	if now-p.oneMajorityHeldAt > limit && slices.ContainsFunc(ch.c.faults, p.isInLargeGroupBehind) {
		p.oneMajorityHeldAt = now
	}
	ch.require(now-max(p.oneMajorityHeldAt, p.impairedAt) <= limit, "one majority",
		"%s has reported quorum since %v, and so does a majority that excludes it", p.name, p.oneMajorityHeldAt)
}

// maxSmallGroup is the largest group behind an inbound firewall that the invariant "one majority" covers.
const maxSmallGroup = 7

// isInLargeGroupBehind reports whether a fault is an inbound firewall in front of more than maxSmallGroup processes, including p.
func (p *process) isInLargeGroupBehind(f *fault) bool {
	if !f.isActive() || f.Only != network.Entry || f.Between == nil {
		return false
	}
	up := p.cluster.upProcesses()
	var group []*process
	for _, to := range up {
		if slices.ContainsFunc(up, func(from *process) bool { return from != to && f.Between(from.host, to.host) }) {
			group = append(group, to)
		}
	}
	return len(group) > maxSmallGroup && slices.Contains(group, p)
}

// checkVerdict checks that p does not stay SUSPECT_NOT_IN_QUORUM for longer than QuorumTimeout.
func (ch *checker) checkVerdict(p *process) {
	status := p.node.Status()
	if status != types.NODE_STATUS_SUSPECT_NOT_IN_QUORUM || p.pauses > 0 {
		return
	}
	took := ch.c.Now() - max(p.statusSince, p.impairedAt)
	ch.require(took <= ch.c.settings.QuorumTimeout+time.Second, "verdict", "%s has been %v since %v", p.name, status, p.statusSince)
}

// outvoted reports whether more than half of the voters have quorum and do not see p as live. Voters with a duplicate process are skipped,
// because they can count on both sides.
func (ch *checker) outvoted(p *process) bool {
	against := 0
	voters := p.voters()
	for _, name := range voters {
		q := ch.c.latest(name)
		if q == nil || q == p || ch.hasTwin(name) || !q.isUp() || q.pauses > 0 {
			continue
		}
		if m, _ := q.node.Member(p.name); q.node.Status() == types.NODE_STATUS_UP && !m.State.Live() {
			against++
		}
	}
	return 2*against > len(voters)
}
