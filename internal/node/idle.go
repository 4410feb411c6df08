package node

import (
	"time"

	"github.com/nekton-go/nekton/internal/fields"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/repair"
)

// Each member keeps streams to the next two on the ring, and sends nothing on them. When a process ends, its system ends its
// streams at once, and its neighbours ask whether it is still there: see swim/crash.go.
//
//	a ═══▶ b ═══▶ c ═══▶ d ═══▶ a      place 1 of the opener, -1 of the other side
//	a ══════════▶ c                    place 2
//
// A stream begins with a ping and its ack, as any that a probe opens. An entry of their State says that it stays open, and has
// the place. The owner closes the one before, of the same place, when another one is open.
type idleStream struct {
	name string
	life member.Life
	seq  uint32 // of its ping
	open bool   // the other side has agreed
}

// farthest is how many places away we look for a member that keeps idle streams, too. Those of older releases do not.
const farthest = 16

// keepsIdle is false without a probe interval: nobody probes then, and there would be no pause between two dials.
func (n *Node) keepsIdle() bool {
	return !n.cfg.NoIdleStreams && !n.memberlist && n.cfg.Protocol.ProbeInterval > 0
}

// neighbour returns a neighbour on the ring, of the members that keep idle streams: 1 is the next one, -2 the last but one.
func (n *Node) neighbour(place int) member.Member {
	view, step := n.core.View(), 1
	if place < 0 {
		place, step = -place, -1
	}
	for i := 1; i < min(view.Live(), farthest); i++ {
		if m := view.At(i * step); n.Knows(m.Name, idleStreams) {
			if place--; place == 0 {
				return m
			}
		}
	}
	return member.Member{}
}

// openIdle opens the streams to the next members that are missing, once per period at most.
func (n *Node) openIdle(now time.Duration, r *swim.Ready) {
	view := n.core.View()
	if !n.keepsIdle() || n.core.CutOff() || !view.Self().State.Live() {
		return
	}
	if now < n.idleDue {
		if len(n.idle) < 2*min(swim.IdleStreams, view.Others()) { // the next input may be two periods away
			r.Next = min(r.Next, n.idleDue)
		}
		return
	}
	n.idleDue = now + n.cfg.Protocol.ProbeInterval
	if n.Meeting() { // the ring still changes
		return
	}
	for place := 1; place <= swim.IdleStreams; place++ {
		m, s := n.neighbour(place), n.idle[place]
		if m.Name == "" || m.Name == s.name && m.Stamp.Life == s.life {
			continue
		}
		seq := n.rng.Uint32()
		n.idle[place] = idleStream{name: m.Name, life: m.Stamp.Life, seq: seq}
		r.Dials = append(r.Dials, swim.Dial{To: m.Addr, Name: m.Name, First: swim.Frame{
			Kind: swim.FramePing, From: repair.Row{Claim: view.Self().Claim}, Seq: seq, Print: view.Fingerprint(), Name: m.Name,
			Life: m.Stamp.Life, Idle: place, State: appendPlace(nil, place),
		}})
	}
}

// acceptIdle agrees to leave a stream open if its opener is in the place on the ring that it says. Each has one place, so nobody can
// fill our places for streams.
func (n *Node) acceptIdle(now time.Duration, ping, ack *swim.Frame) {
	place := placeIn(ping.State)
	if place > 0 && ack.Kind == swim.FrameAck && n.keepsIdle() && n.neighbour(-place).Name == ping.From.Name {
		n.idle[-place] = idleStream{ping.From.Name, ping.From.Stamp.Life, ping.Seq, true}
		ack.Idle, ack.State = -place, appendPlace(ack.State, place)
		n.core.StreamStays(now, ping.From.Name)
	}
}

// openedIdle notes whether the other side has agreed to leave a stream of ours open. If not, the two of us may not have met all
// others yet, and we try again.
func (n *Node) openedIdle(now time.Duration, dial *swim.Dial, ack *swim.Frame) {
	place := dial.First.Idle
	s := n.idle[place]
	switch {
	case place == 0 || s.seq != dial.First.Seq:
	case placeIn(ack.State) == place:
		ack.Idle, s.open = place, true
		n.idle[place] = s
		n.core.StreamStays(now, s.name)
	default:
		delete(n.idle, place)
	}
}

func appendPlace(state []byte, place int) []byte {
	return fields.Append(append(state, isIdle), []byte{byte(place)})
}

// placeIn returns the place for which a state asks for an idle stream, or agrees to one; 0 if it does not.
func placeIn(state []byte) int {
	if b, _ := EntryIn(state, isIdle); len(b) == 1 && b[0] <= swim.IdleStreams {
		return int(b[0])
	}
	return 0
}

// StreamEnded says that an idle stream has ended; seq is that of its ping.
func (n *Node) StreamEnded(now time.Duration, seq uint32) {
	for place, s := range n.idle {
		if n.open && s.open && s.seq == seq {
			delete(n.idle, place)
			if place > 0 || n.neighbour(place).Name == s.name { // otherwise it has other next members now, and has ended the stream itself
				n.core.StreamEnded(now, s.name)
			}
			return
		}
	}
}

// SetEncrypted says whether only members with a key are heard.
func (n *Node) SetEncrypted(is bool) {
	if n.open {
		n.core.SetEncrypted(is)
	}
}
