package node

import (
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/node/entries"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
)

// An idleStream is a TCP connection between neighbors on the ring that carries no data. When a process exits, its kernel closes these
// connections, and the neighbors check at once whether it has crashed: see swim/crash.go.
//
//	a ═══▶ b ═══▶ c ═══▶ d ═══▶ a      b is at place 1 for a
//	a ══════════▶ c                    c is at place 2
//
// A connection begins with a ping and its ack, like any that a probe opens. An entry in their State asks to keep it open, and has the
// place. Each connection occupies a slot: a positive one if we have opened it, and otherwise a negative one. The owner closes the
// previous connection of a slot when the next one is open.
type idleStream struct {
	name string
	life member.Life
	seq  uint32 // of its ping
	open bool   // the other side has agreed
}

// farthest is how many places away we look for members that keep idle connections. Those of the first release do not.
const farthest = 16

// keepsIdle is false without a probe interval: no member probes then, and there would be no pause between two dials.
func (n *Node) keepsIdle() bool {
	p := &n.cfg.Protocol
	return !n.cfg.NoIdleStreams && (!n.memberlist || p.DetectCrashes) && p.Rules == swim.Nekton && p.ProbeInterval > 0
}

// neighbors returns up to count members that keep idle connections, the nearest first. step is 1 for successors on the ring, and -1 for
// predecessors. The result is stored in room, which the caller keeps on its stack: an idle node calls this once per period.
func (n *Node) neighbors(room *[swim.MaxIdleStreams]member.Member, step, count int) []member.Member {
	view, near := n.core.View(), room[:0]
	for i := 1; i < min(view.Live(), farthest) && len(near) < count; i++ {
		if m := view.At(i * step); n.Knows(m.Name, idleStreams) {
			near = append(near, m)
		}
	}
	return near
}

// successors is how many idle connections we open. In a small cluster, more would only duplicate those that the others open.
func (n *Node) successors() int {
	view := n.core.View()
	return min(max(swim.IdleStreams, view.Live()/2), swim.MaxIdleStreams, view.Others())
}

// openIdle opens the missing connections to our successors. It opens one at first, and then two per period, so that a mass
// start is not slowed down.
func (n *Node) openIdle(now time.Duration, r *swim.Ready) {
	view := n.core.View()
	if !n.keepsIdle() || n.core.CutOff() || !view.Self().State.Live() {
		return
	}
	if view.Others() == 0 {
		n.idleDue = now // the first connection opens right after joining
		return
	}
	if now < n.idleDue {
		if len(n.idle) < 2*n.successors() { // the next input may be two periods away
			r.Next = min(r.Next, n.idleDue)
		}
		return
	}
	if n.Meeting() { // the ring still changes
		return
	}
	n.idleDue = now + n.cfg.Protocol.ProbeInterval
	var room [swim.MaxIdleStreams]member.Member
	near, budget := n.neighbors(&room, 1, n.successors()), 2
	if n.idle[1].name == "" {
		budget = 1
	}
	for i, m := range near {
		place, slot := i+1, n.slotFor(m.Name, 1, near)
		if s := n.idle[slot]; s.name == m.Name && s.life == m.Stamp.Life || place > swim.IdleStreams && !n.Knows(m.Name, farStreams) {
			continue
		}
		seq := n.rng.Uint32()
		n.release(now, slot)
		n.idle[slot] = idleStream{name: m.Name, life: m.Stamp.Life, seq: seq}
		dial := entries.Ping(view, &m, seq, n.idleRequest(place))
		dial.First.Idle = slot
		r.Dials = append(r.Dials, dial)
		budget--
		if budget == 0 {
			return
		}
	}
}

// slotFor returns the slot for a connection with one of some neighbors: the one that it has, or else the first that no other of them
// has. step is as in neighbors.
func (n *Node) slotFor(name string, step int, near []member.Member) (slot int) {
	for i := swim.MaxIdleStreams; i > 0; i-- {
		holder := n.idle[i*step].name
		if holder == name {
			return i * step
		}
		if !isAmong(near, holder) {
			slot = i * step
		}
	}
	return slot
}

func isAmong(members []member.Member, name string) bool {
	return slices.ContainsFunc(members, func(m member.Member) bool { return m.Name == name })
}

// acceptIdle agrees to keep a connection open if its opener is one of our predecessors. Each has one slot, so no peer can use up our
// limit on connections.
func (n *Node) acceptIdle(now time.Duration, ping, ack *swim.Frame) {
	place := placeIn(ping.State)
	if place == 0 || ack.Kind != swim.FrameAck || !n.keepsIdle() {
		return
	}
	var room [swim.MaxIdleStreams]member.Member
	near := n.neighbors(&room, -1, swim.MaxIdleStreams)
	if !isAmong(near, ping.From.Name) {
		return
	}
	slot := n.slotFor(ping.From.Name, -1, near)
	n.release(now, slot)
	n.idle[slot] = idleStream{ping.From.Name, ping.From.Stamp.Life, ping.Seq, true}
	ack.Idle, ack.State = slot, appendPlace(ack.State, place)
	n.core.StreamStays(now, ping.From.Name)
}

// openedIdle notes whether the other side has agreed to keep a connection of ours open. If not, our member lists may still differ,
// and we try again. It returns the slot, or 0.
func (n *Node) openedIdle(now time.Duration, dial *swim.Dial, ack *swim.Frame) (kept int) {
	slot := dial.First.Idle
	s := n.idle[slot]
	switch {
	case slot == 0 || s.seq != dial.First.Seq:
	case placeIn(ack.State) != 0:
		s.open = true
		n.idle[slot] = s
		n.core.StreamStays(now, s.name)
		return slot
	default:
		delete(n.idle, slot)
	}
	return 0
}

func appendPlace(state []byte, place int) []byte {
	return entries.Append(state, entries.Idle, []byte{byte(place)})
}

// placeIn returns the place for which a state asks for an idle connection, or agrees to one; 0 if it does not.
func placeIn(state []byte) int {
	if b, _ := entries.Find(state, entries.Idle); len(b) == 1 && b[0] <= swim.MaxIdleStreams {
		return int(b[0])
	}
	return 0
}

// release frees a slot, and tells the peer that the end of its connection does not mean that we have crashed.
func (n *Node) release(now time.Duration, slot int) {
	if s, used := n.idle[slot]; used {
		delete(n.idle, slot)
		n.core.Outlived(now, s.name, s.seq)
	}
}

// StreamEnded says that an idle connection has ended in a way that no process exit explains: it was reset, it has timed out, or the
// peer has said that it has outlived it. seq is the number of its ping.
func (n *Node) StreamEnded(now time.Duration, seq uint32) {
	if slot := n.slotOf(seq); slot != 0 {
		n.release(now, slot)
	}
}

// StreamClosed says that an idle connection was closed with FIN, so the peer may have crashed.
func (n *Node) StreamClosed(now time.Duration, seq uint32) {
	if slot := n.slotOf(seq); slot != 0 {
		s := n.idle[slot]
		n.release(now, slot)
		if s.life == n.core.View().Get(s.name).Stamp.Life {
			n.core.StreamEnded(now, s.name)
		}
	}
}

// slotOf returns the slot of the open connection that began with the ping of a number; 0 if there is none.
func (n *Node) slotOf(seq uint32) int {
	for slot := -swim.MaxIdleStreams; slot <= swim.MaxIdleStreams && n.open; slot++ {
		if s := n.idle[slot]; s.open && s.seq == seq {
			return slot
		}
	}
	return 0
}
