package swim

import (
	"time"

	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
)

// applyClaim takes in what somebody says about a member.
func (c *Core) applyClaim(now time.Duration, claim *member.Claim, trust member.Trust) member.Change {
	held := c.view.Get(claim.Name)
	if c.cfg.Moves && claim.State == member.Alive && held.State.Live() && claim.Addr != held.Addr && !held.Addr.Addr().IsUnspecified() {
		c.ready.Rivals = append(c.ready.Rivals, *claim)
	}
	return c.members.Apply(now, *claim, trust)
}

// handleChanges acts on what has changed about members.
func (c *Core) handleChanges(now time.Duration, changes ...member.Change) {
	for _, change := range changes {
		c.handleChange(now, change, probe.Meet)
	}
}

// handleChange acts on one change. meet is why a member is asked that has never answered: if it is probe.Learn, all others know
// about it, and need not be told.
func (c *Core) handleChange(now time.Duration, change member.Change, meet probe.Reason) {
	c.reportChange(now, change)
	if meet != probe.Learn {
		c.spreadChange(now, change)
	}
	switch m := change.Member; {
	case change.Meet:
		c.handleOutcome(now, c.probes.Ask(now, m, meet))
	case change.Check && m.Refused:
		c.tryRefuser(now, m)
	case change.Check:
		c.handleOutcome(now, c.probes.Ask(now, m, probe.Doubt))
	case m.State == member.Left && change.Was.Live() && m.Name != c.cfg.Self.Name:
		c.sendPacket(probe.Peer{Name: m.Name, Addr: m.Addr}, probe.Message{}) // if the claim was false, the member refutes at once
	}
}

// reportChange tells the owner, and the parts that remember something of the member.
func (c *Core) reportChange(now time.Duration, change member.Change) {
	m, self := change.Member, change.Member.Name == c.cfg.Self.Name
	if change.Full {
		c.counts.Full++
	}
	again := change.Was == member.Dead && m.State == member.Dead // only others do not know it yet
	if change.News && !again || change.Replaced {
		c.repairs.MembersChanged()
		c.ready.Changes = append(c.ready.Changes, change)
	}
	switch {
	case !change.News:
	case self && change.Was > member.Alive:
		c.probes.Refuted()
	case !m.State.Live():
		c.probes.Forget(m.Name)
		c.reach.accept(m.Name)
	case !self && m.State == member.Alive && change.Was == member.Suspect:
		c.counts.FalseAlarms++
	}
	if change.News && m.State.Live() && !change.Was.Live() && c.view.Others() == 1 {
		c.reach.ping(now, "") // there was nobody who could have pinged us
	}
}

// manyNews is how much may wait for gossip before we stop telling of newcomers. Then many start together. Each of them greets the
// others itself, so gossip would come too late.
const manyNews = 64

// spreadChange queues the latest claim about a member for gossip. What we think while we are cut off is told to nobody.
func (c *Core) spreadChange(now time.Duration, change member.Change) {
	m := change.Member
	if !change.News || c.members.CutOff && m.Name != c.cfg.Self.Name { // then only what we say of ourselves is sure
		return
	}
	if change.Was == member.Unknown && m.State == member.Alive && c.news.Len() >= manyNews && !c.cfg.GossipAll {
		return
	}
	c.news.Add(m.Name, m.State == member.Suspect || change.Was == member.Suspect || m.Name == c.cfg.Self.Name)
	if m.State != member.Left || !c.cfg.Talks && !c.cfg.ByesWait {
		c.rounds.Fresh()
	}
	if m.State == member.Dead && m.Refused {
		c.rounds.Hurry(now) // "suspect" has just used the early rounds, and if the first "dead" is lost, nobody knows for a while
	}
	if c.selection != nil && m.State.Live() && !change.Was.Live() {
		c.news.Add(c.cfg.Self.Name, false) // others may not be allowed to tell it that we are here
	}
	if m.State == member.Suspect && m.From == c.cfg.Self.Name && c.cfg.Rules == Nekton {
		// Members that know it are told at once. Newcomers do not, and pass nothing on.
		for _, o := range c.view.Pick(c.cfg.Rand, c.cfg.GossipNodes, func(o member.Member) bool {
			return o.State == member.Alive && o.Came < m.Heard
		}) {
			c.sendPacket(probe.Peer{Name: o.Name, Addr: o.Addr}, probe.Message{})
		}
	}
}

// handleOutcome carries out what the prober wants.
func (c *Core) handleOutcome(now time.Duration, out *probe.Outcome) {
	for _, s := range out.Sends {
		c.sendPacket(s.To, s.Msg)
	}
	for _, d := range out.Dials {
		c.ready.Dials = append(c.ready.Dials, Dial{To: d.To.Addr, Name: d.To.Name, First: c.pingFrame(d), Verify: d.Life == member.Life{}})
	}
	answered, verdicts := out.Answered, out.Verdicts
	out.Verdicts = nil // the calls below may begin further probes, which use the memory of out again
	if answered {
		c.noteAnswer(now)
	}
	for _, v := range verdicts {
		c.handleVerdict(now, v)
	}
	out.Verdicts = Reuse(verdicts)
}

// handleVerdict acts on the outcome of a probe, by its reason.
func (c *Core) handleVerdict(now time.Duration, v probe.Verdict) {
	c.AlsoAt(v.Member.Name, v.OtherAddrs)
	switch {
	case v.Why.IsStranger():
		c.noteMeeting(now, v.Member.Claim, v.Alive)
		c.handleChange(now, c.members.Met(now, v.Member.Claim, v.Alive), v.Why)
	case v.Why == probe.Farewell:
		c.heardFarewell(now, v)
	case v.Moved:
		if change := c.members.Found(v.Member.Claim); change.Member.Name != "" {
			c.ready.Changes = append(c.ready.Changes, change)
		}
	case v.Why == probe.Command || v.Alive && c.cfg.Payloads:
		c.ready.Pings = append(c.ready.Pings, v)
	case !v.Alive:
		c.suspectMember(now, v)
	}
}

// suspectMember begins a suspicion of a member that has not answered (SWIM §4.2), or confirms one. If neither the member
// nor anybody who was asked for help has answered anything, we are cut off.
func (c *Core) suspectMember(now time.Duration, v probe.Verdict) {
	if c.lastAnswer < v.Start && !c.members.CutOff && c.view.Others() > 0 && c.cfg.Rules == Nekton {
		c.cutOffSince = now
		c.handleChanges(now, c.members.Distrust(now)...)
		c.seekSurvivors()
	}
	held := c.view.Get(v.Member.Name)
	if !held.State.Live() || held.Stamp.Life != v.Member.Stamp.Life {
		return // it is gone, or has restarted
	}
	claim := held.Claim
	claim.State, claim.From, claim.Refused = member.Suspect, c.cfg.Self.Name, v.Refused
	c.members.Health = c.probes.Health()
	c.handleChanges(now, c.members.Apply(now, claim, member.Own))
	if v.Refused {
		c.members.Refused(now, claim.Name)
	}
	if v.Refused && !c.cfg.IgnoreRefusals && now > c.probes.LastHeard()+pingOverdue*c.cfg.ProbeInterval {
		c.members.NoGossip(claim.Name)
	}
	if v.Crashed {
		c.members.CrashedAt(now, claim.Name)
	}
}

// survivorSample is how many members are pinged when we seem to be cut off.
const survivorSample = 64

// seekSurvivors pings other members once. We also seem to be cut off when the few that we have asked have all crashed, and then an
// ack ends it: see checkReconnected.
func (c *Core) seekSurvivors() {
	for _, m := range c.view.Pick(c.cfg.Rand, survivorSample, func(member.Member) bool { return true }) {
		c.sendPacket(probe.Peer{Name: m.Name, Addr: m.Addr}, probe.Message{Kind: probe.Ping, Seq: c.cfg.Rand.Uint32(), Name: m.Name})
	}
}

// noteAnswer notes that somebody has answered us. If we were cut off until now, we take back the verdicts of that time.
func (c *Core) noteAnswer(now time.Duration) {
	c.lastAnswer = now
	if !c.members.CutOff {
		return
	}
	for _, change := range c.members.TakeBack(now, c.cutOffSince) {
		if !change.Meet && !change.Check {
			c.ready.Changes = append(c.ready.Changes, change)
		}
		c.handleChanges(now, change)
	}
}
