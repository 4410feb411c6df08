package swim

import (
	"net/netip"
	"time"

	"github.com/nekton-go/nekton/internal/dialect"
	"github.com/nekton-go/nekton/swim/gossip"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/swim/repair"
)

// A Core is one member of a group. It connects SWIM's two components (§3): the failure detector's results change the membership list,
// and the dissemination component spreads the changes.
//
//	a probe fails ──▶ suspect ───────┐
//	an update arrives ───────────────┼──▶ members ── change ──▶ disseminate ──▶ updates ──▶ piggyback
//	a suspicion times out ───────────┘
type Core struct {
	cfg     Config
	members *member.Table
	view    member.View // of members
	probes  *probe.Prober
	updates *gossip.Queue[string] // the names of the members whose entries are being disseminated

	ready     Ready         // the output since the last call of Ready
	wakeAt    time.Duration // the Ready.Next that the caller was given
	appGossip bool          // the application has data to piggyback too

	dialect   *dialect.Dialect   // nil on nekton's wire protocol (memberlist.go)
	selection *dialect.Selection // nil: all members get gossip (memberlist.go)
	rounds    *gossip.Rounds     // the schedule of dedicated gossip (rounds.go)
	repairs   *repair.Repairer   // the schedule of push-pulls (repair.go)
	foreign   foreign
	isolation isolation
	leave     leave
	reach     reach
	report    report
	stalls    stalls
	witnesses witnesses
}

// Tick runs the timers that are due. wall is the wall clock, as the time since an epoch that all members share.
func (c *Core) Tick(now time.Duration, wall time.Duration) {
	c.noteInput(now)
	c.handleChanges(now, c.members.Expire(now)...)
	c.handleOutcome(now, c.probes.Tick(now, wall, c.view))
	c.checkReach(now)
	c.gossipRound(now)
	c.runAntiEntropy(now, wall)
}

// Receive handles a UDP packet, and removes from it what must not be trusted: updates and pieces that are meant for another instance,
// and the payload of an unsolicited ack. Updates come first, so that the ack to a ping can already carry a refutation.
func (c *Core) Receive(now time.Duration, from netip.AddrPort, p *Packet) {
	c.noteInput(now)
	sender := c.checkPacket(now, from, p)
	for i := range p.Claims {
		c.receiveUpdate(now, &p.Claims[i])
	}
	c.notePing(now, sender, p)

	out := c.probes.Receive(now, sender, p.Probe, c.view)
	c.checkAck(p, out.Answered)
	c.noteWitness(now, &p.Probe)
	c.handleOutcome(now, out)

	c.answerPingInAck(now, sender, p)
	c.checkReconnected(now, sender.Name)
	c.compareFingerprint(now, sender.Name, p.Print)
}

// Ready moves the output since the last call into r, whose memory it reuses. more says that the application has data to disseminate,
// so that gossip rounds are due even without membership updates.
func (c *Core) Ready(now time.Duration, more bool, r *Ready) {
	c.noteInput(now)
	c.handleOutcome(now, c.probes.Meet(now, c.view)) // here, so that all candidates of a batch of inputs are queued first
	c.continueLeave(now)
	spare := r.emptied()
	*r = c.ready
	c.ready = spare
	c.appGossip = more
	next := min(c.members.Next(), c.probes.Next(), c.nextRound(), c.nextAntiEntropy(), c.nextReachCheck())
	c.wakeAt = max(now, next)
	r.Next = c.wakeAt
}

// handleOutcome carries out the prober's output.
func (c *Core) handleOutcome(now time.Duration, out *probe.Outcome) {
	for _, s := range out.Sends {
		c.send(s.To, s.Msg)
	}
	c.dialPings(out)
	answered := out.Answered
	verdicts := out.Verdicts
	out.Verdicts = nil // the calls below may start probes, which reuse out
	if answered {
		c.noteResponse(now)
	}
	for _, v := range verdicts {
		handled := c.maybeHandleExtraVerdict(now, v) // reason.go: probes for admission, for a leave or for the application
		if !handled && !v.Alive {
			c.suspect(now, v)
		}
	}
	out.Verdicts = Reuse(verdicts)
}

// suspect marks the target of a failed probe as suspect (SWIM §4.2). If it already is, this node confirms that (Lifeguard §IV-B).
func (c *Core) suspect(now time.Duration, v probe.Verdict) {
	c.detectIsolation(now, v.Start, v.Member.Name) // if no relay has responded either, the suspicion is not disseminated
	m := c.view.Get(v.Member.Name)
	if !m.State.Live() || m.Stamp.Life != v.Member.Stamp.Life {
		return // it has failed, left or restarted in the meantime
	}
	c.members.Health = c.probes.Health() // history.go
	accusation := m.Claim
	accusation.State = member.Suspect
	accusation.From = c.cfg.Self.Name
	accusation.Refused = v.Refused
	change := c.members.Apply(now, accusation, member.Own)
	c.handleChanges(now, change)
	c.addCrashEvidence(now, &v)
}

// handleChanges acts on changes of the membership list.
func (c *Core) handleChanges(now time.Duration, changes ...member.Change) {
	for _, change := range changes {
		c.recordChange(now, change)
		c.disseminate(now, change)
		c.verifyChange(now, change)
	}
}
