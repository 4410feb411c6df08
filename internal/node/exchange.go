package node

import (
	"net/netip"
	"time"

	"github.com/nekton-go/nekton/internal/node/entries"
	"github.com/nekton-go/nekton/store"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/repair"
)

// Frame handles a frame of a TCP connection. dial is nil if the peer has opened the connection. Frame returns the answer, whose kind
// is 0 if there is none, and whether another frame may follow. If answer.Idle is set, the connection stays open in that slot.
func (n *Node) Frame(now time.Duration, dial *swim.Dial, f *swim.Frame) (answer swim.Frame, more bool) {
	view := n.core.View()
	before := view.Fingerprint()
	answer, ok := n.core.Frame(now, dial, f)
	n.followCore(now)
	if n.memberlist && ok {
		n.negotiateIdle(now, dial, f, &answer)
	}
	if n.memberlist || !ok {
		return answer, false
	}
	n.broadcasts.Contacted(now)
	for i := range f.Rows {
		n.noteGoodbye(now, &f.Rows[i].Claim)
	}
	requested, out := n.values.Frame(now, view, dial, f, &answer)
	n.applyValues(now, out)
	if f.Kind != swim.FramePing { // its sender may not be a member: see handlePing
		n.readAccount(now, f)
	}
	switch f.Kind {
	case swim.FrameOpen:
		if !n.core.CutOff() { // it would have declared all members failed
			n.departures.answer(now, f, &answer)
		}
		isSoleVoter := n.core.CutOff() && n.Quorum.Votes(n.ID(n.cfg.Name)) && n.Quorum.InQuorum()
		if isSoleVoter && !view.Get(f.From.Name).State.Live() {
			answer.Rows = []repair.Row{answer.From} // we accuse no member, but the peer has to know that we do not list it
		}
	case swim.FrameAnswer:
		n.emitMissed(n.departures.learn(now, &dial.First, f))
		if len(answer.Rows)+len(answer.State) == 0 {
			answer.Kind = 0 // the peer lacks nothing
		}
	case swim.FramePing:
		n.applyIdle(now, n.idle.accept(f, &answer))
		n.handlePing(now, f, &answer)
		n.serveBroadcasts(now, f, &answer)
	case swim.FrameAck:
		n.applyIdle(now, n.idle.settle(&dial.First, f.State, &answer))
		n.Voting.HandleAck(now, view, dial.First.Seq, f.State)
		n.broadcasts.CallEnded(now, dial.First.Seq, true)
		n.receiveBroadcasts(now, f)
	}
	if f.Print == view.Fingerprint() { // where UDP is blocked, this is the only sign
		n.departures.maybeAsk(now, f.From.Name)
	}
	if answer.Kind == swim.FrameAnswer || answer.Kind == swim.FrameAck { // now the peer lists us
		answer.State = n.announced.appendOwn(answer.State, n.Voting.Version())
	}
	if answer.Kind != 0 {
		n.values.Describe(&answer)
	}
	learned := view.Fingerprint() != before
	isResponse := f.Kind == swim.FrameAnswer || f.Kind == swim.FrameState
	if isResponse && (learned || !requested) { // otherwise the requested metadata decides whether the push-pull has helped
		source := n.core.PreferOwnZone(n.values.NextSource(now, view))
		n.core.Repairs().Compared(now, learned, source)
	}
	if learned && len(f.State) >= store.MaxDelta {
		n.core.Repairs().Again(now) // there may be more
	}
	return answer, requested || f.Kind == swim.FrameOpen
}

// handlePing handles the state of a ping over TCP, if its sender is a listed process.
func (n *Node) handlePing(now time.Duration, f, answer *swim.Frame) {
	sender := n.core.View().Get(f.From.Name)
	if sender.Stamp.Life != f.From.Stamp.Life || f.From.Name == n.cfg.Name || answer.Kind == 0 {
		return
	}
	n.readAccount(now, f)
	if padding, ok := entries.Find(f.State, entries.Padding); ok { // a path test covers both directions, since either may lose large segments
		answer.State = entries.Append(answer.State, entries.Padding, padding)
	}
	n.applyValues(now, n.values.ServePing(now, n.core.View(), f, answer))
	if sender.State.Live() {
		answer.State = append(answer.State, n.Voting.HandlePing(now, n.core.View(), f.State)...)
	}
}

// readAccount notes what the sender of a frame says about itself.
func (n *Node) readAccount(now time.Duration, f *swim.Frame) {
	if body, ok := entries.Find(f.State, entries.Account); ok {
		told := parseAccount(body, f.From.Addr.Addr().Zone())
		n.learn(now, f.From.Name, &told)
		if f.Kind != swim.FramePing {
			n.core.AlsoAt(f.From.Name, told.addrs)
		}
	}
}

// Broken reports that a connection of ours could not be opened, or has ended before it was answered.
func (n *Node) Broken(now time.Duration, dial *swim.Dial, connRefused bool) {
	if connRefused {
		n.core.Refused(now, dial)
		n.values.Refused(dial.Name)
	}
	n.idle.settle(&dial.First, nil, nil)
	n.Voting.CallFailed(now, dial.First.Seq)
	n.broadcasts.CallEnded(now, dial.First.Seq, false)
	n.values.CallEnded(now, dial.First.Seq)
	if dial.First.Kind == swim.FrameOpen && !n.memberlist {
		n.values.PushPullFailed(now, n.core.View(), dial)
	}
}

// PushPull returns a push-pull with the member at an address.
func (n *Node) PushPull(with netip.AddrPort) swim.Dial {
	d := n.core.PushPull(with)
	n.introduce(&d.First)
	return d
}

// introduce completes the first frame of a connection. A joining node asks for all departures.
func (n *Node) introduce(f *swim.Frame) {
	if n.memberlist {
		return
	}
	if f.Kind == swim.FrameOpen && f.Join {
		f.State = entries.Append(f.State, entries.Departures, []byte{departureRequest})
	}
	n.values.Introduce(f)
}
