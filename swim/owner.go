package swim

import (
	"iter"
	"net/netip"
	"time"

	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/swim/repair"
)

// View shows the members that we know.
func (c *Core) View() member.View { return c.view }

// CutOff reports whether nobody answers us.
func (c *Core) CutOff() bool { return c.members.CutOff }

// LastAnswer is when somebody answered a question of ours last.
func (c *Core) LastAnswer() time.Duration { return c.lastAnswer }

// Health is the local health score: 0 is healthy.
func (c *Core) Health() int { return c.probes.Health() }

// RoundTrip is how long a member takes to answer; 0: it was never measured.
func (c *Core) RoundTrip(name string) time.Duration { return c.probes.RoundTrip(name) }

// Stats count what has happened since New.
type Stats struct {
	Answers     int           // members that have answered our first ping
	AnswerTime  time.Duration // how long that took together
	FalseAlarms int           // suspects that have refuted
	Full        int           // claims of newcomers who were not listed, since there were MaxMembers
	Foreign     int           // push-pulls that a process of another cluster has answered at the address of a member

	// AnswerTimes is a histogram of the round trips in Answers. Element i counts those of at most 125 µs × 2^i that are in no earlier
	// element, and the last counts all longer ones.
	AnswerTimes [18]uint64
}

// Stats returns the counts.
func (c *Core) Stats() Stats {
	s := c.counts
	s.Answers, s.AnswerTime = c.probes.Answers()
	s.AnswerTimes = c.probes.AnswerTimes()
	return s
}

// Join gives addresses where others may be. We try them while we know nobody, and later whenever no
// member lives there.
func (c *Core) Join(now time.Duration, seeds []netip.AddrPort) { c.repairs.Seeds(now, seeds) }

// News says that the application has something new to tell.
func (c *Core) News() { c.rounds.Fresh() }

// Churn is News for a change of a member's metadata, which may recur at any rate. Gossip rounds come more often while it does, and
// push-pulls do not.
func (c *Core) Churn() {
	c.rounds.Churn()
	c.repairs.Churn()
}

// LeftOver says that a packet had no room for something that the application has not told yet.
func (c *Core) LeftOver() { c.rounds.LeftOver() }

// Repeat tells the news about a member once more, since the owner has something to add to it.
func (c *Core) Repeat(name string) {
	c.news.Add(name, false)
	c.rounds.Fresh()
}

// Hurry says that there was no room for all that the application has to tell. It returns when there is.
func (c *Core) Hurry(now time.Duration) time.Duration {
	c.rounds.Hurry(now)
	c.stalls.wakeAt = min(c.stalls.wakeAt, max(now, c.rounds.Next()))
	return c.stalls.wakeAt
}

// Publish notes a hash of what a member publishes now.
func (c *Core) Publish(name string, values uint64) { c.members.Publish(name, values) }

// Update changes what we say of ourselves.
func (c *Core) Update(now time.Duration, meta []byte) {
	c.handleChanges(now, c.members.Update(now, meta))
}

// Told reports whether all news about a member was sent often enough.
func (c *Core) Told(name string) bool { return !c.news.Has(name) || c.view.Others() == 0 }

// Meeting reports whether we have heard of members who have not answered us yet.
func (c *Core) Meeting() bool { return c.probes.Meeting() }

// Reached notes at which address a stream has reached us; see member.Table.Move. If others answer, and have not pinged
// us for ten periods, they do not find us: the host has another address now.
func (c *Core) Reached(now time.Duration, at netip.Addr) {
	c.noteInput(now)
	lost := c.members.Astray() || !c.members.CutOff && c.view.Others() > 0 && now-c.reach.pinged > 10*c.cfg.ProbeInterval
	c.handleChanges(now, c.members.Move(now, at, lost))
}

// Host says which addresses our host has. If the one that we name is not among them, a stream to a member shows the right
// one; see Reached.
func (c *Core) Host(now time.Duration, has []netip.AddrPort) {
	if c.members.Host(has); c.members.Astray() {
		for _, m := range c.view.Pick(c.cfg.Rand, 1, func(m member.Member) bool { return m.State == member.Alive }) {
			c.ready.Dials = append(c.ready.Dials, c.resync(m.Addr))
		}
	}
}

// Relocate says that we live at another address from now on.
func (c *Core) Relocate(now time.Duration, to netip.AddrPort) {
	c.handleChanges(now, c.members.Relocate(now, to))
}

// Spoke notes from where a member has spoken to us; see member.Table.Spoke.
func (c *Core) Spoke(name string, from netip.AddrPort) { c.members.Spoke(name, from) }

// AlsoAt notes which other addresses a member has; see member.Table.Told.
func (c *Core) AlsoAt(name string, others []netip.AddrPort) { c.members.Told(name, others) }

// Renew begins another life, so that claims about this one no longer count.
func (c *Core) Renew(now time.Duration) { c.handleChanges(now, c.members.Renew()) }

// Repairs decides when tables are compared. The owner of values tells it what its own push-pulls have brought.
func (c *Core) Repairs() *repair.Repairer { return c.repairs }

// Ping asks whether somebody is at an address. Ready.Pings has the answer.
func (c *Core) Ping(now time.Duration, to probe.Peer) {
	m := member.Member{Claim: member.Claim{Name: to.Name, Addr: to.Addr}}
	c.handleOutcome(now, c.probes.Ask(now, m, probe.Command))
}

// Changes yields what has happened to members since the last call of it or of Ready, which then leaves it out. That includes
// what the body of the loop causes.
func (c *Core) Changes() iter.Seq[member.Change] {
	return func(yield func(member.Change) bool) {
		for i := 0; i < len(c.ready.Changes); i++ {
			if !yield(c.ready.Changes[i]) {
				c.ready.Changes = c.ready.Changes[i+1:]
				return
			}
		}
		c.ready.Changes = Reuse(c.ready.Changes)
	}
}
