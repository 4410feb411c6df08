package broadcast

import (
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/node/entries"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
)

// A call is a ping over TCP that carries pieces to a member. Its ack has the response. Calls repair what UDP cannot: where it is blocked,
// where large packets vanish, and where a gap is too large for batches of packets. They carry the same pieces as packets do, so one rule
// covers all three.
type call struct {
	to    member.Member
	seq   uint32
	state []byte        // nil once the call has been made
	until time.Duration // the earliest time for another call to this process
}

const (
	// maxCalls limits the calls in progress, so that they leave connections for the probes.
	maxCalls = 8

	maxCallState = 32 << 10 // bytes in the ping of a call

	// maxCallResponse limits the bytes in the ack of a call, counted by entry.size. They take half a second at maxRate.
	maxCallResponse = 1 << 20

	maxRequestedTCP = 1 << 13          // messages of one sequence in a call
	maxHeadsTCP     = 1 << 10          // heads in one ping or ack
	callTimeout     = 10 * time.Second // the same as the timeout of a connection
)

// mayCall reports whether postTCP may add a piece for a member, to a pending call or to a new one.
func (b *Broadcaster) mayCall(now time.Duration, to member.Member) bool {
	r := &b.repair
	r.calls = slices.DeleteFunc(r.calls, func(c *call) bool { return now >= c.until })
	if c := r.callTo(&to); c != nil {
		return c.state != nil && len(c.state) < maxCallState
	}
	return len(r.calls) < maxCalls
}

func (r *repair) callTo(m *member.Member) *call {
	isTo := func(c *call) bool { return c.to.Name == m.Name && c.to.Stamp.Life == m.Stamp.Life }
	if i := slices.IndexFunc(r.calls, isTo); i >= 0 {
		return r.calls[i]
	}
	return nil
}

// postTCP adds a piece to the next call to a member, which mayCall has allowed.
func (b *Broadcaster) postTCP(now time.Duration, to member.Member, piece []byte) {
	c := b.repair.callTo(&to)
	if c == nil {
		c = &call{to: to, seq: b.rng.Uint32(), until: now + callTimeout}
		b.repair.calls = append(b.repair.calls, c)
	}
	c.state = entries.Append(c.state, entries.Broadcast, piece)
}

// takeDials returns the connections for the calls that have not been made yet.
func (r *repair) takeDials(view member.View) (dials []swim.Dial) {
	for _, c := range r.calls {
		if c.state != nil {
			dials = append(dials, entries.Ping(view, &c.to, c.seq, c.state))
			c.state = nil
		}
	}
	return dials
}

// CallEnded notes the end of a ping over TCP. After a failure, the member is not called again at once.
func (b *Broadcaster) CallEnded(now time.Duration, seq uint32, acked bool) {
	for _, c := range b.repair.calls {
		if c.seq == seq && acked {
			c.until = now
		} else if c.seq == seq {
			c.until = min(c.until, now+b.cfg.Protocol.ProbeTimeout)
		}
	}
}

// AppendHeads appends heads to the state of a ping or an ack over TCP.
func (b *Broadcaster) AppendHeads(now time.Duration, view member.View, to string, state []byte) []byte {
	for _, head := range b.takeHeads(now, view, to, true, maxHeadsTCP) {
		state = entries.Append(state, entries.Broadcast, head)
	}
	return state
}

// ReceiveFrame handles the pieces in a ping or an ack over TCP of a listed process. For a ping, it returns the state of the response.
func (b *Broadcaster) ReceiveFrame(now time.Duration, view member.View, f *swim.Frame) (answer []byte) {
	r, state := response{to: view.Get(f.From.Name), overTCP: true}, f.State
	if f.Kind == swim.FramePing {
		r.room = maxCallResponse
		state = state[:min(len(state), 2*maxCallState)]
	}
	for e := range entries.All(state) {
		if e.Kind == entries.Broadcast && IsSequence(e.Body) {
			b.receivePiece(now, view, f.From.Name, e.Body, &r)
		}
	}
	for _, piece := range r.pieces {
		answer = entries.Append(answer, entries.Broadcast, piece)
	}
	return answer
}
