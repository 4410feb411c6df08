package swim

import (
	"net/netip"
	"time"

	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/swim/repair"
)

// ownRow is what we say of ourselves.
func (c *Core) ownRow() repair.Row { return repair.Row{Claim: c.view.Self().Claim} }

// PushPull returns a push-pull with the process at an address. If a member has or had that address, the process has to belong to this
// cluster: see foreign.go.
func (c *Core) PushPull(with netip.AddrPort) Dial { return c.pushPull(with, c.view.Whose(with) != "") }

// resync is PushPull for an address that the core has chosen itself, from its seeds or its member list.
func (c *Core) resync(with netip.AddrPort) Dial { return c.pushPull(with, true) }

func (c *Core) pushPull(with netip.AddrPort, verify bool) Dial {
	f := Frame{Kind: FrameOpen, From: c.ownRow(), Join: c.view.Live() == 1}
	switch {
	case f.Join || c.members.CutOff: // others would not believe the table of a member that was cut off
	case c.cfg.WholeTables:
		f.Rows = repair.All(c.view)
	default:
		f.Sums = repair.Sums(c.view)
	}
	verify = verify && !c.cfg.WholeTables && !c.isTrustedSeed(with) // memberlist has no instance IDs: see peek
	f.Join = f.Join && !verify
	return Dial{To: with, Name: c.dialect.Name(c.view, with), First: f, Verify: verify}
}

// pingFrame is a ping on a stream. If we hold the member suspect or gone, the frame says so.
func (c *Core) pingFrame(d probe.Dial) Frame {
	f := Frame{Kind: FramePing, From: c.ownRow(), Seq: d.Seq, Print: c.view.Fingerprint(), Name: d.To.Name, Life: d.Life}
	if held := c.view.Get(d.To.Name); held.State > member.Alive && !c.members.CutOff {
		f.Rows = []repair.Row{{Claim: held.Claim}}
	}
	return f
}

// ackFrame is the answer to a ping on a stream.
func (c *Core) ackFrame(ping *Frame) Frame {
	return Frame{Kind: FrameAck, From: c.ownRow(), Seq: ping.Seq, Print: c.view.Fingerprint()}
}

// Frame takes a frame of a stream. dial is nil if the other side has opened the stream. It returns our
// answer, whose kind is 0 if there is none. ok is false if the frame makes no sense there, and was not
// taken.
func (c *Core) Frame(now time.Duration, dial *Dial, f *Frame) (answer Frame, ok bool) {
	c.noteInput(now)
	c.completeFrame(dial, f)
	if f.Kind.asks() != (dial == nil) {
		return answer, false // only the side that has opened the stream asks
	}
	if f.Kind == FrameAck && f.Seq != dial.First.Seq {
		return answer, false // it may have been recorded
	}
	if c.cfg.WholeTables && f.Kind == FrameAnswer && dial.Verify {
		c.finishPeek(now, dial, f)
		return answer, false
	}
	if !c.isTrusted(dial, f) {
		return c.answerUntrusted(now, dial, f)
	}
	var at netip.AddrPort // where the sender has answered us, if it has
	if dial != nil {
		c.Spoke(f.From.Name, dial.To)
		at = dial.To
		c.noteAnswer(now)
	} else {
		c.checkReconnected(now, f.From.Name)
	}
	switch f.Kind {
	case FrameOpen:
		answer = c.Answer(f)
		meet := probe.Meet
		if f.Join {
			meet = probe.Join
		}
		c.mergeFrame(now, f, at, meet)
	case FrameAnswer:
		c.lookForUs(now, dial, f)
		if c.cfg.WholeTables {
			c.mergeTable(now, dial, f)
			return answer, true // both sides have told all
		}
		answer = Frame{Kind: FrameRest, From: c.ownRow()}
		if len(dial.First.Sums) > 0 { // if none, we were cut off when we asked, and would accuse all others
			answer.Rows = repair.Better(c.view, f.Buckets, f.Rows)
		}
		if !dial.First.Join && (len(dial.First.Sums) == 0 || len(f.Buckets) == 0) {
			answer.Rows = []repair.Row{answer.From} // the other side may not know us, and then waits for this frame: see isTrusted
		}
		meet := probe.Meet
		if c.view.Live() == 1 {
			meet = probe.Learn
		}
		c.mergeFrame(now, f, at, meet)
	case FramePing:
		c.mergeFrame(now, f, at, probe.Meet)
		if c.view.Answers(f.From.Name, f.Name, f.Life) {
			c.reach.ping(now, f.From.Name)
			answer = c.ackFrame(f)
		}
	case FrameAck:
		c.mergeFrame(now, f, at, probe.Meet)
		c.handleOutcome(now, c.probes.Acked(now, f.Seq))
		if c.cfg.WholeTables { // the frame has no fingerprint, and the member may not list us
			c.repairs.Seen(now, dial.To, c.view.Fingerprint(), 0)
		}
	case FrameRest, FrameState:
		c.mergeFrame(now, f, at, probe.Meet)
	}
	who := f.From.Name
	if who == "" && dial != nil {
		who = dial.First.Name
	}
	c.noteFingerprint(now, who, f.Print)
	return answer, true
}

// Answer returns the answer to the frame with which a push-pull begins.
func (c *Core) Answer(open *Frame) Frame {
	answer := Frame{Kind: FrameAnswer, From: c.ownRow(), Join: open.Join, Bare: open.Bare}
	if !c.members.CutOff {
		answer.Buckets = repair.Differ(repair.Sums(c.view), open.Sums)
		answer.Rows = repair.Rows(c.view, answer.Buckets)
		if open.Join {
			c.introduce(&answer)
		}
	}
	return answer
}

// introduce prepares a table for a node that joins, which asks the members at the end first. Others may join at the same time, so each
// begins with other members, and hears of those that have not answered us yet.
func (c *Core) introduce(table *Frame) {
	c.cfg.Rand.Shuffle(len(table.Rows), func(i, j int) { table.Rows[i], table.Rows[j] = table.Rows[j], table.Rows[i] })
	for _, claim := range c.probes.Joining() {
		table.Rows = append(table.Rows, repair.Row{Claim: claim})
	}
}

// mergeTable takes in a whole table.
func (c *Core) mergeTable(now time.Duration, dial *Dial, f *Frame) {
	held := c.view.Get(f.From.Name)
	c.mergeFrame(now, f, dial.To, probe.Meet)
	if held.State == member.Dead {
		// Each side has now read that the other holds it dead. A ping and its ack carry both refutations.
		c.handleOutcome(now, c.probes.Ask(now, held, probe.Doubt))
	}
	c.repairs.Seen(now, dial.To, c.view.Fingerprint(), f.Print) // they will be equal if members that we are just meeting answer
}

// Refused says that nothing listens where a stream of ours was to go.
func (c *Core) Refused(now time.Duration, dial *Dial) {
	c.noteInput(now)
	if dial.First.Kind == FramePing {
		if c.view.Get(dial.First.Name).Addr == dial.To { // another host may have refused elsewhere
			c.noteRefusal(now, dial.First.Name)
		}
		c.handleOutcome(now, c.probes.Refused(now, dial.First.Seq))
	}
}

// mergeFrame takes in what a frame says about members. What the sender says of itself is fully trusted
// if it has answered us at the address that it names, or at which it usually does. meet is as in handleChange.
func (c *Core) mergeFrame(now time.Duration, f *Frame, at netip.AddrPort, meet probe.Reason) {
	trust := member.Exchange
	if held := c.view.Get(f.From.Name); f.From.Addr == at || at.IsValid() && held.Addr == at && held.Stamp.Life == f.From.Stamp.Life {
		trust, f.From.Claim = member.Own, f.From.At(at)
	}
	if f.From.Name != "" {
		c.members.Heard(now, f.From.Name)
		c.handleChange(now, c.applyClaim(now, &f.From.Claim, trust), meet)
	}
	for i := range f.Rows {
		c.handleChange(now, c.applyClaim(now, &f.Rows[i].Claim, member.Exchange), meet)
	}
}
