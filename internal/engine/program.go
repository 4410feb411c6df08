package engine

import (
	"bytes"
	"context"
	"math"
	"net/netip"
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/internal/seal"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/swim/repair"
	"github.com/nekton-go/nekton/transport"
)

// A Program decides more on memberlist's wire. These functions are called without any lock, and may be nil.
type Program struct {
	State   func(join bool) []byte            // what travels with a table
	Merge   func(state []byte, join bool)     // the same of others
	Admit   func(*member.Claim) error         // judges what a node says of itself; a node that is refused is not listed
	Unite   func(table []member.Claim) error  // judges the table of a node that joins, or that we join
	Fill    func(overhead, room int) [][]byte // messages for a packet of gossip, each of which takes overhead more bytes
	Payload func() []byte                     // for an ack
	Dials   func(name string) bool            // whether a member may be pinged on a stream, too
	Send    func([]byte, probe.Peer) error    // sends a packet in the place of Transport; it may keep it, and take long
	// Exchanged is told after each push-pull that we have opened when that began; it may be nil.
	Exchanged func(began time.Time)
}

// Beside makes another node of ours a member, on memberlist's wire, with the address, the lock and
// the clock of this engine. Config.Other has to return the new one, which is to be closed first.
func (e *Engine) Beside(n *node.Node, cfg Config) *Engine {
	cfg.Transport = e.cfg.Transport
	other := &Engine{cfg: cfg, streams: e.streams, began: e.began, node: n, mu: e.mu, guest: true}
	other.open()
	return other
}

// maxSending is how many packets a transport of the program may be sending at a time. More are dropped, as on a
// network that is full.
const maxSending = 1 << 10

// spread is the pause between the packets of a round on a transport of the program. Some have a single writer, and drop what comes
// while it is busy.
const spread = time.Millisecond

// ofRound reports whether a packet belongs to a round of gossip.
func ofRound(p swim.Packet) bool { return p.Probe.Kind == 0 }

// Tell sends a message of the program to somebody, on memberlist's wire. It may get lost.
func (e *Engine) Tell(to probe.Peer, text []byte) error {
	out := e.output()
	defer e.outputs.Put(out)
	packet := e.pack(&swim.Packet{To: to, Pieces: [][]byte{text}}, out)
	if e.cfg.Send != nil {
		return e.cfg.Send(packet, to)
	}
	return e.cfg.Transport.WritePacket(packet, to.Addr)
}

// Receive takes a packet of any length that did not come by the transport.
func (e *Engine) Receive(packet []byte, from netip.AddrPort) {
	out := e.output()
	defer e.outputs.Put(out)
	e.receive(packet, from, new(swim.Packet), out)
}

// nameKey is the key under which a context has the name of the member to dial.
type nameKey struct{}

func withName(ctx context.Context, name string) context.Context {
	return context.WithValue(ctx, nameKey{}, name)
}

// NameOf returns the name of the member that [transport.Transport.Dial] is to reach, for networks that route by names. It
// is empty if nobody knows it.
func NameOf(ctx context.Context) string {
	name, _ := ctx.Value(nameKey{}).(string)
	return name
}

// On memberlist's wire, programs have messages of their own for each packet of gossip. Most of the time they have none, so
// a question now and then tells whether a round is needed. While there are messages, rounds go on, and each packet asks.

// overhead is what a message takes in a compound besides its text: its length and its type. Bytes.
const overhead = 3

// Talk asks the program whether it has messages, and begins a round of gossip if it has. It returns the answer.
func (e *Engine) Talk() bool {
	e.mu.Lock()
	core := e.node.Core()
	room, silent := e.node.Room(), e.closed || core.CutOff() || core.View().Others() == 0
	e.mu.Unlock()
	if silent || e.filled.Load() || !e.adding.TryLock() {
		return e.filled.Load()
	}
	e.offered = e.cfg.Fill(overhead, room)
	has := len(e.offered) > 0
	e.filled.Store(has)
	e.adding.Unlock()
	if has {
		e.input(func(_ time.Duration, n *node.Node) { n.Core().News() })
		e.tick() // the round has begun when we return
	}
	return has
}

// addMessages adds the messages of the program to a packet.
func (e *Engine) addMessages(p *swim.Packet, adds bool) {
	const longest = 1<<16 - 1
	switch {
	case p.Probe.Kind == probe.Ack && p.Probe.Name != "" && e.cfg.Payload != nil:
		p.Probe.Payload = e.cfg.Payload()
	case adds && ofRound(*p) && p.Room > overhead:
		texts := e.offered
		if e.offered = nil; texts == nil {
			texts = e.cfg.Fill(overhead, p.Room)
		}
		e.filled.Store(len(texts) > 0)
		for _, text := range texts {
			if p.Room -= overhead + len(text); p.Room >= 0 && len(text) < longest && len(p.Claims)+len(p.Pieces) < math.MaxUint8 {
				p.Pieces = append(p.Pieces, text)
			} else {
				e.post(&swim.Packet{To: p.To, Pieces: [][]byte{text}}, new(output), 0) // some transports carry this
			}
		}
	}
}

// admits reports whether the program lets a claim count.
func (e *Engine) admits(c *member.Claim) bool {
	return e.cfg.Admit == nil || c.State != member.Alive || e.cfg.Admit(c) == nil
}

// maxAck is how long the answer to a ping on a stream of memberlist may be, also when it is expanded. Bytes. An ack has
// some twenty. Any host can make a node ping it, so it must not bring a whole table.
const maxAck = 4 << 10

// renew gives a stream its whole time before the other direction begins. On memberlist's wire, whole tables go each
// way, and its members allow for as much.
func (e *Engine) renew(s *transport.Stream) {
	if e.cfg.Wire.Memberlist() {
		s.Renew()
	}
}

// addState adds the state of the program to a whole table. If a program gossips, too, its state is needed as seldom as
// with memberlist, and may be large. So it does not travel when only tables of members differ.
func (e *Engine) addState(f *swim.Frame) {
	if f.Bare = f.Bare && e.cfg.Fill != nil; f.Bare {
		return
	}
	if e.cfg.Fill != nil && !f.Join {
		e.Talk() // serf ignores the message that a member leaves if its state has come before
	}
	if e.cfg.Wire.Memberlist() && e.cfg.State != nil && (f.Kind == swim.FrameOpen || f.Kind == swim.FrameAnswer) {
		f.State = e.cfg.State(f.Join)
	}
}

// introductions is how long values of the program wait until the members that came with them have answered.
const introductions = time.Second

// mergeState gives the values of the other side to the program, which may know only members that it was told of. met says that
// all who came with them have answered. Then nothing waits, and the memory of the frame is free soon.
func (e *Engine) mergeState(f *swim.Frame, met bool) {
	if e.cfg.Wire.Memberlist() && e.cfg.Merge != nil && len(f.State) > 0 && (f.Kind == swim.FrameOpen || f.Kind == swim.FrameAnswer) {
		ctx, cancel := context.WithTimeout(context.Background(), introductions)
		defer cancel()
		_ = e.Until(ctx, func(n *node.Node) bool { return met || !n.Meeting() })
		state := f.State
		if len(state) <= seal.MaxKept { // the next stream uses that memory again
			state = bytes.Clone(state)
		}
		e.cfg.Merge(state, f.Join)
	}
}

// greeting is how long a node that joins waits at most until we list it, and at most a quarter of the time of a stream:
// some programs have short ones, and a node of memberlist gives up after that time.
const greeting = 300 * time.Millisecond

// greet answers a node that joins on memberlist's wire when we list it, since programs count members as soon as they have
// joined. The answer then has the node itself, so that tables agree at once. It reports whether we list it.
func (e *Engine) greet(f, answer *swim.Frame) (listed bool) {
	if !e.cfg.Wire.Memberlist() || f.Kind != swim.FrameOpen || !f.Join {
		return true
	}
	ctx, cancel := context.WithTimeout(context.Background(), min(greeting, e.streams.Limits().Timeout/4))
	defer cancel()
	_ = e.Until(ctx, func(n *node.Node) bool { return listsAll(n, f.Rows) || !n.Core().Meeting() })
	e.input(func(_ time.Duration, n *node.Node) {
		*answer, listed = n.Core().Answer(f), listsAll(n, f.Rows)
	})
	return listed
}

// listsAll reports whether a node lists all live members of a table.
func listsAll(n *node.Node, table []repair.Row) bool {
	return !slices.ContainsFunc(table, func(r repair.Row) bool { return r.State.Live() && !n.Core().View().Get(r.Name).State.Live() })
}

// doubting is how long we wait for the answer of a node that has joined before we say nothing about it.
const doubting = 5 * time.Second

// doubt logs which nodes of a table do not answer. Mostly one of them has joined us, and others cannot reach it where it
// says.
func (e *Engine) doubt(table []repair.Row) {
	ctx, cancel := context.WithTimeout(context.Background(), doubting)
	defer cancel()
	if e.Until(ctx, func(n *node.Node) bool { return listsAll(n, table) || !n.Core().Meeting() }) != nil {
		return
	}
	e.mu.Lock()
	var silent []repair.Row
	for i := range table {
		// One that we hold gone has to hear that first, and refutes it.
		if table[i].State.Live() && e.node.Core().View().Get(table[i].Name).State == member.Unknown {
			silent = append(silent, table[i])
		}
	}
	e.mu.Unlock()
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
