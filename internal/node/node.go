// Package node is one whole member without I/O: the protocol (package swim), what each member
// publishes (store), who has the majority (quorum), and messages of the program.
//
//	packet, frame, time ──▶ swim.Core ──changes──▶ quorum.Machine, store.Store ──▶ events
//
// Inputs take the time. After each of them the owner calls Ready, and does what it says. A Node
// is not safe for concurrent use: its owner guards it with one lock. Bytes are parsed and written
// without that lock, by a Wire, which has no state.
package node

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/nekton-go/nekton/internal/node/entries"
	"github.com/nekton-go/nekton/internal/node/values"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/gossip"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"

	"github.com/nekton-go/nekton/quorum"
	"github.com/nekton-go/nekton/store"
	"github.com/nekton-go/nekton/types"
)

// A Wire turns what nodes say into bytes, and back. It may be used concurrently.
type Wire interface {
	swim.Wire
	AppendPacket(b []byte, p *swim.Packet) []byte
	ParsePacket(b []byte, p *swim.Packet) error // after an error, p has what could be read
	AppendFrame(b []byte, f *swim.Frame) []byte
	SplitFrame(f *swim.Frame) (head, state []byte) // the same, but the State, which is last, is not copied
	ParseFrame(b []byte, f *swim.Frame) error
}

// Config is what a node is told.
type Config struct {
	Name     string
	Domain   string // its failure domain, for quorum
	Release  string // of nekton, as others see it
	Store    store.Config
	Protocol swim.Config // Self, Rand and Wire are those of Open

	NoIdleStreams bool // none is kept with the neighbours on the ring
	Parts         Part // what the owner supports, and the node announces with its own parts

	// On memberlist's wire:
	Suffix   string  // what follows the program's id in the names of members
	Meta     []byte  // what we say about ourselves
	Versions [6]byte // of memberlist's protocol and of the program's: lowest, highest, spoken; zero: memberlist's alone
}

// A Node is one member. Values, voters and statuses outlive Close, and may be changed before
// Open.
type Node struct {
	Quorum *quorum.Machine
	Values *store.Store

	cfg        Config
	beside     *Node      // ours on the other wire, or nil
	core       *swim.Core // nil before the first Open
	open       bool       // between Open and Close
	memberlist bool       // we speak memberlist's wire, on which values and messages are the program's business
	rng        *rand.Rand
	wire       Wire
	values     *values.Replicator
	messages   *gossip.Queue[*message] // of the program, to all
	own        []*message              // ours among them, from the oldest that is still to be sent
	seen       map[uint64]time.Duration
	sent       uint64 // number of our latest message
	order      order
	departures departures
	idle       map[int]idleStream   // by the place of the other side: see neighbour
	idleDue    time.Duration        // when to look whether the next members are still the same
	heldEvents map[string][]Event   // of the members that are arriving
	goodbyes   map[string]goodbye   // of the last seconds, by member
	known      map[string]knowledge // what members have said of themselves
	brief      []byte               // what each ack says of us
	meetings   []uint32             // numbers of the pings since the last Ready that named a life
	voting     voting
	longest    int           // piece that fits into a packet of ours. Bytes
	waiting    bool          // the owner has messages of the program
	crowded    bool          // a packet had no room for all messages, or they cannot wait
	divided    bool          // some members do not list us
	valuesNext bool          // values come first in the next packet, and not messages
	sweep      time.Duration // when to look for values that nobody needs
	lastInput  time.Duration // when this process last did something: see noteInput
	readsOld   time.Duration // until when messages that we read may be old
	events     []Event
}

// New makes a node that is no member yet.
func New(cfg Config) (*Node, error) {
	if !member.Printable(cfg.Name) {
		return nil, fmt.Errorf("the name %q contains invalid UTF-8 or unprintable characters", cfg.Name)
	}
	machine := quorum.New(types.NodeId(cfg.Name), cfg.Domain)
	cfg.Store.Self = types.NodeId(cfg.Name)
	cfg.Store.Known = func(id types.NodeId) bool { _, named := machine.Node(id); return named }
	s, err := store.New(cfg.Store)
	if err != nil {
		return nil, err
	}
	return &Node{Quorum: machine, Values: s, cfg: cfg}, nil
}

// Beside returns another node of ours, for a life on the other wire at the same time. Both share
// values and statuses, and so one lock. A peer is alive while it is on either wire.
func (n *Node) Beside(cfg Config) *Node {
	n.beside = &Node{Quorum: n.Quorum, Values: n.Values, cfg: cfg, beside: n}
	return n.beside
}

// Lives reports whether a peer is alive, on this wire or on the one beside it.
func (n *Node) Lives(id types.NodeId) bool {
	return n.lives(id) || n.beside != nil && n.beside.lives(id)
}

func (n *Node) lives(id types.NodeId) bool {
	return n.open && n.core.View().Get(string(id)+n.cfg.Suffix).State.Live()
}

// ID is how the program knows a member.
func (n *Node) ID(name string) types.NodeId {
	return types.NodeId(strings.TrimSuffix(name, n.cfg.Suffix))
}

// Open makes the node a member that knows nobody else.
func (n *Node) Open(now time.Duration, addr netip.AddrPort, life member.Life, wire Wire, rng *rand.Rand) {
	cfg := n.cfg.Protocol
	cfg.Self = member.Claim{Name: n.cfg.Name, Addr: netip.AddrPortFrom(addr.Addr().Unmap(), addr.Port()), Long: addr.Addr().Is4In6(),
		Stamp: member.Stamp{Life: life}, Meta: n.cfg.Meta}
	cfg.Wire, cfg.Rand = wire, rng
	if cfg.Self.Versions = n.cfg.Versions; wire.Memberlist() && cfg.Self.Versions == [6]byte{} {
		cfg.Self.Versions = [6]byte{1, 5, 2} // what memberlist's members say of themselves
	}
	n.core, n.rng, n.wire, n.memberlist, n.open = swim.New(cfg), rng, wire, wire.Memberlist(), true
	n.values = values.New(cfg, n.Values)
	n.messages = gossip.NewQueue[*message](2*cfg.RetransmitMult, cfg.GossipNodes) // nothing repairs a message whose copies are all lost
	n.messages.Together = cfg.GossipNodes > 0
	n.order, n.own = order{sequences: map[uint64]*sequence{}, joined: member.Never}, nil
	n.seen = map[uint64]time.Duration{}
	n.goodbyes, n.known = map[string]goodbye{}, map[string]knowledge{}
	n.heldEvents = nil
	n.departures = departures{missed: map[string]Departure{}, horizon: life.Boot}
	n.longest = cfg.Budget - wire.PacketSize(&swim.Packet{From: n.cfg.Name}) - entries.PieceOverhead
	n.voting = n.voting.begin()
	n.sweep, n.lastInput = now+sweepInterval, now
	n.brief = (&account{parts: n.parts()}).appendBrief(nil)
	n.idle, n.idleDue = map[int]idleStream{}, now+cfg.ProbeInterval // others hear of us with our values first
	if !n.memberlist {
		self := n.core.View().Self()
		n.applyValues(now, n.values.Begin(now, n.core.View(), &self, false))
	}
	n.Quorum.HandleEvent(now, types.SELF_ALIVE)
	n.followChange(now, member.Change{Member: n.core.View().Self(), News: true})
}

// Close ends the membership. left says that the node has said goodbye.
func (n *Node) Close(now time.Duration, left bool) {
	if left {
		n.Quorum.HandleEvent(now, types.SELF_LEAVE)
	}
	n.open = false
}

// Protocol has the settings of the core, as the program has given them.
func (n *Node) Protocol() swim.Config { return n.cfg.Protocol }

// IsOpen reports whether the node is a member.
func (n *Node) IsOpen() bool { return n.open }

// Core is the protocol. It is nil before the first Open, and can still be read after Close.
func (n *Node) Core() *swim.Core { return n.core }

// Join says where others may be.
func (n *Node) Join(now time.Duration, addrs []netip.AddrPort) {
	if n.open {
		addrs = slices.Clone(addrs)
		slices.SortFunc(addrs, netip.AddrPort.Compare)
		n.core.Join(now, slices.Compact(addrs))
	}
}

// SetVoters says which members the program knows, and which of them count for quorum.
func (n *Node) SetVoters(now time.Duration, voters map[types.NodeId]types.NodeUpdate) {
	added := n.Quorum.UpdateCluster(now, voters)
	n.voting.recount = now
	for _, id := range added {
		if n.Lives(id) {
			n.Quorum.HandlePeerAlive(now, id)
		}
	}
}

// Tick does what is due. wall is the wall clock.
func (n *Node) Tick(now, wall time.Duration) {
	n.Quorum.HandleTimeout(now)
	if !n.open {
		return
	}
	n.noteInput(now)
	n.core.Tick(now, wall)
	if now >= n.sweep && !n.memberlist {
		n.sweep = now + sweepInterval
		n.forgetGone(now)
		n.forgetMessages(now)
		n.forgetSequences(now)
		n.forgetDepartures(now)
	}
}

// sweepInterval is how often expired state is dropped. It is long, because that looks at all members.
const sweepInterval = 10 * time.Second

// forgetGone drops what is no longer needed of members that are gone. Voters keep their metadata.
func (n *Node) forgetGone(now time.Duration) {
	view := n.core.View()
	for _, id := range n.values.Forget(now, view, func(id types.NodeId) bool { _, named := n.Quorum.Node(id); return named }) {
		n.events = append(n.events, Event{Kind: Published, Name: string(id)})
	}
	maps.DeleteFunc(n.goodbyes, func(_ string, g goodbye) bool { return now-g.since >= sweepInterval })
	if len(n.known) >= view.Len() { // otherwise few of them are forgotten members, or none
		maps.DeleteFunc(n.known, func(name string, _ knowledge) bool { return view.Get(name).State == member.Unknown })
	}
}

// Waiting says whether the owner has messages of the program, which it adds to packets itself.
func (n *Node) Waiting(so bool) { n.waiting = so }

// Ready moves what there is to do since the last call into r, and returns what has happened. The
// memory of events is used again.
func (n *Node) Ready(now time.Duration, r *swim.Ready, events []Event) []Event {
	if !n.open {
		*r = swim.Ready{Next: member.Never}
	} else {
		n.ready(now, r)
	}
	if n.attendQuorum(now) {
		r.Next = now // there are pings to send
	}
	if at, ok := n.Quorum.NextDeadline(); ok {
		r.Next = min(r.Next, at)
	}
	r.Next = min(r.Next, n.voting.recount)
	events, n.events = n.events, swim.Reuse(events)
	return events
}

func (n *Node) ready(now time.Duration, r *swim.Ready) {
	if n.messages.Len() > 0 && (n.core.View().Others() == 0 || n.isBehind(now)) {
		n.messages.Clear() // they are not for those who come later
		n.own = nil
	}
	n.followCore(now)
	n.core.Ready(now, n.waiting || n.values.WantsRounds() || n.messages.Len() > 0, r)
	r.Next = min(r.Next, n.endArrivals(now), n.handleMessages(now), n.continueRounds(now, r))
	n.openIdle(now, r)
	n.sendDepartureRequest(r)
	for i := range r.Dials {
		n.introduce(&r.Dials[i].First)
	}
	for _, c := range r.Rivals {
		n.events = append(n.events, Event{Kind: Conflict, Name: c.Name, Rival: &c})
	}
	for _, v := range r.Pings {
		n.handlePing(now, v)
	}
	kept := 0
	for i := range r.Packets {
		p := &r.Packets[i]
		if n.fillPacket(now, p); n.waiting || n.cfg.Protocol.Talks || p.Probe.Kind != 0 || len(p.Claims)+len(p.Pieces) > 0 {
			if kept < i { // a copy would share the memory of its claims, which the core uses again
				r.Packets[kept], *p = *p, r.Packets[kept]
			}
			kept++
		}
	}
	r.Packets, n.meetings = r.Packets[:kept], n.meetings[:0]
	if n.crowded {
		n.crowded = false
		r.Next = min(r.Next, n.core.Hurry(now))
	}
}

// Ping asks whether somebody is at an address. An event has the answer.
func (n *Node) Ping(now time.Duration, name string, addr netip.AddrPort) error {
	if !n.open {
		return fmt.Errorf("node %q is not running", n.cfg.Name)
	}
	n.core.Ping(now, probe.Peer{Name: name, Addr: addr})
	return nil
}
