package engine

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/internal/wire/seal"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/repair"
	"github.com/nekton-go/nekton/transport"
)

// admits reports whether the application accepts a membership update.
func (p *Program) admits(c *member.Claim) bool {
	return p.Admit == nil || c.State != member.Alive || p.Admit(c) == nil
}

// screenRows lets the application veto the membership list of a join, and single members in any list.
func (p *Program) screenRows(f *swim.Frame, join bool) (err error) {
	if p.Unite != nil && (join || f.Join) && len(f.Rows) > 0 {
		table := make([]member.Claim, len(f.Rows))
		for i := range f.Rows {
			table[i] = f.Rows[i].Claim
		}
		err = p.Unite(table)
	}
	f.Rows = slices.DeleteFunc(f.Rows, func(r repair.Row) bool { return !p.admits(&r.Claim) })
	return err
}

// maxTCPAck limits the decompressed size in bytes of an ack over TCP, which normally has about twenty. Any host can make a node ping it.
const maxTCPAck = 4 << 10

// renewDeadline restarts a connection's timeout before the other direction begins. memberlist sends a whole list each way, and does the
// same.
func (e *Engine) renewDeadline(s *transport.Stream) {
	if e.cfg.Wire.Memberlist() {
		s.Renew()
	}
}

// isPeek reports whether a connection only reads the membership list of a process that may belong to another cluster. The application's
// state must not travel on it in either direction.
func (e *Engine) isPeek(d *swim.Dial) bool {
	return e.cfg.Wire.Memberlist() && d.Verify && d.First.Kind == swim.FrameOpen
}

// carriesState reports whether a frame is of a kind that has room for the application's state.
func (e *Engine) carriesState(f *swim.Frame) bool {
	return e.cfg.Wire.Memberlist() && (f.Kind == swim.FrameOpen || f.Kind == swim.FrameAnswer)
}

// addState adds the application's state to a push-pull. The state may be large, so if the application also gossips, it is left out of the
// extra push-pulls that only reconcile membership lists.
func (e *Engine) addState(f *swim.Frame, state func(join bool) []byte) {
	f.Bare = f.Bare && e.cfg.Fill != nil
	if f.Bare {
		return
	}
	if e.cfg.Fill != nil && !f.Join {
		e.Poll(nil) // serf ignores a leave message that arrives after the state
	}
	if e.carriesState(f) && state != nil {
		f.State = state(f.Join)
	}
}

// mergeWait is how long a peer's state waits for the verification of the members that came with it.
const mergeWait = time.Second

// mergeState passes a peer's state to the application, which should know the members in it first. If they are already verified, it does not
// wait, so the frame's memory is freed soon.
func (e *Engine) mergeState(f *swim.Frame, verified bool, merge func(state []byte, join bool)) {
	if !e.carriesState(f) || merge == nil || len(f.State) == 0 {
		return
	}

	ctx, cancel := context.WithTimeout(context.Background(), mergeWait)
	defer cancel()
	_ = e.Until(ctx, func(n *node.Node) bool { return verified || !n.IsAdmitting() })

	state := f.State
	if len(state) <= seal.MaxKept { // the next connection reuses that buffer
		state = bytes.Clone(state)
	}
	merge(state, f.Join)
}

// joinAnswerWait is how long the answer to a join waits for the joining node to be listed. It is capped at a quarter of the connection's
// timeout, which some applications set low.
const joinAnswerWait = 300 * time.Millisecond

// awaitJoiner delays the answer to a join until the joining node is listed, because applications count members as soon as Join returns. The
// answer then includes that node, so both lists agree at once. It reports whether the node is listed.
func (e *Engine) awaitJoiner(f, answer *swim.Frame) (listed bool) {
	if !e.cfg.Wire.Memberlist() || f.Kind != swim.FrameOpen || !f.Join {
		return true
	}
	e.awaitVerified(min(joinAnswerWait, e.streams.Limits().Timeout/4), f.Rows)
	e.input(func(_ time.Duration, n *node.Node) {
		*answer = n.Answer(f)
		listed = listsAll(n, f.Rows)
	})
	return listed
}

// awaitVerified waits until the members of a peer's list have answered or failed to, and reports whether that was within the limit.
func (e *Engine) awaitVerified(limit time.Duration, table []repair.Row) bool {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	return e.Until(ctx, func(n *node.Node) bool { return listsAll(n, table) || !n.Core().HasCandidates() }) == nil
}

// listsAll reports whether a node lists all live members of a peer's list.
func listsAll(n *node.Node, table []repair.Row) bool {
	return !slices.ContainsFunc(table, func(r repair.Row) bool { return r.State.Live() && !n.Core().View().Get(r.Name).State.Live() })
}

const (
	// verificationTimeouts is how long warnOfSilentJoiners waits for verifications to end, in units of ProbeTimeout. The local health score
	// can stretch a single one to eight.
	verificationTimeouts = 10

	// silentJoinerWait is the least such wait, since many joins at once take longer. It also limits the wait for late acks.
	silentJoinerWait = 5 * time.Second
)

// warnOfSilentJoiners logs the nodes of a peer's list that do not ack. Usually the joining node advertises an unreachable address.
func (e *Engine) warnOfSilentJoiners(table []repair.Row) {
	timing := e.node.Protocol()
	if !e.awaitVerified(max(silentJoinerWait, verificationTimeouts*timing.ProbeTimeout), table) {
		return
	}

	// The ack of a distant node is still accepted for up to a protocol period.
	ctx, cancel := context.WithTimeout(context.Background(), min(timing.ProbeInterval, silentJoinerWait))
	defer cancel()
	silent := slices.Clone(table)
	err := e.Until(ctx, func(n *node.Node) bool {
		// A node that is listed as failed or left is not silent: it has yet to refute that.
		silent = slices.DeleteFunc(silent, func(r repair.Row) bool {
			return !r.State.Live() || n.Core().View().Get(r.Name).State != member.Unknown
		})
		return len(silent) == 0
	})
	if !errors.Is(err, context.DeadlineExceeded) {
		return
	}

	for _, r := range silent {
		message := "nekton: a joining node does not respond at its advertised address; check that peers can reach it"
		if !member.Within(e.cfg.Networks, r.Addr.Addr()) {
			message = "nekton: a joining node advertises an address outside the allowed networks"
		}
		if e.pace.Due(message) {
			e.cfg.Logger.Warn(message, "node", r.Name, "addr", r.Addr)
		}
	}
}

// receiveMessage passes a message from a connection to the application. The connection is closed afterwards, which is the only response.
func (e *Engine) receiveMessage(f *swim.Frame) {
	if e.cfg.Receive != nil {
		e.cfg.Receive(f.State)
	}
}
