// Package engine runs a node (package node) on a network: it has the sockets, the clock, the
// goroutines and the one lock. The packages below decide who is alive, and those above what a program
// sees.
//
// The goroutine that brings an input also does what follows from it. So the goroutine that has read
// a ping answers it:
//
//	parse ─▶ lock ─▶ node ─▶ Ready ─▶ unlock ─▶ write and send
package engine

import (
	"bytes"
	"context"
	crand "crypto/rand"
	"errors"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nekton-go/nekton/internal/fields"
	"github.com/nekton-go/nekton/internal/logs"
	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/internal/seal"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/transport"
)

// Config is what an engine works with.
type Config struct {
	Transport  transport.Transport
	Advertise  netip.AddrPort // where others reach us
	Generation uint64         // of our life
	Networks   []netip.Prefix // from where others may come; none: from anywhere. On memberlist's wire: where they may live
	Streams    transport.StreamsConfig
	Layer      seal.Layer
	Wire       node.Wire
	Logger     *slog.Logger
	Lock       *sync.Mutex // guards the node; nil: a new one

	// Follow is told what has happened, with the lock held. It must not block, and not call the
	// engine.
	Follow func(now time.Duration, n *node.Node, events []node.Event)
	// Answer answers a message to this node, without any lock. If it returns net.ErrClosed, there is no answer.
	Answer func(from string, text []byte) ([]byte, error)
	// Tried is told the result of looking for others at an address: nil if another node has answered.
	Tried func(addr netip.AddrPort, err error)
	// Other returns the engine to which packets and streams on memberlist's wire go, or nil; see
	// Engine.Beside. It is called without any lock.
	Other func(stream bool) *Engine
	// Inspector serves diagnostic queries. It may be nil.
	Inspector Inspector

	Program // only on memberlist's wire
}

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

// An Engine is a node on the network.
type Engine struct {
	cfg     Config
	streams *transport.Streams
	began   time.Time
	group   sync.WaitGroup
	outputs sync.Pool // of *output
	guest   bool      // the sockets are those of another engine

	mu       *sync.Mutex // guards node, and what follows
	node     *node.Node
	timer    *time.Timer
	wake     time.Duration // when the timer goes off
	events   []node.Event
	closed   bool
	rejected map[string]uint64         // what was received and not taken, by reason
	refusals map[string]report.Refusal // the last of each
	pace     logs.Pace
	failed   atomic.Uint64                       // streams that the system did not open, when we last looked
	pings    map[probe.Peer][]chan probe.Verdict // by the peer that is pinged; each has room for one
	idle     map[int]net.Conn                    // idle streams, by the place of the other side on the ring
	moved    chan struct{}                       // nil, or closed after the next input: see Until
	adding   sync.Mutex                          // held while a round takes messages of the program. Guards offered
	offered  [][]byte                            // messages that the program had when it was asked last, for the next packet
	filled   atomic.Bool                         // the program had messages when it was asked last
	dialling atomic.Int32                        // streams that carry pings
	sending  atomic.Int32                        // packets that Config.Send is sending
	joining  joining
	lateness lateness
	life     context.Context // ends with Close
	end      context.CancelFunc
}

// An output is what the node wants done after one input, and the memory to do it in.
type output struct {
	ready   swim.Ready
	message []byte
	buffers seal.Buffers
}

// New makes the node a member, alone at first. From then on the node belongs to the engine; use Do. The engine reads nothing from the
// network until Run, so the owner can finish its own setup before any request reaches its callbacks.
func New(n *node.Node, cfg Config) *Engine {
	if cfg.Lock == nil {
		cfg.Lock = new(sync.Mutex)
	}
	e := &Engine{cfg: cfg, began: time.Now(), node: n, mu: cfg.Lock}
	cfg.Streams.Member = e.IsMemberHost
	e.streams = transport.NewStreams(cfg.Transport, cfg.Streams)
	e.open()
	return e
}

// Run starts to read packets and accept connections. It does not block. Call it once, before Close.
func (e *Engine) Run() {
	e.spawn(e.read)
	e.spawn(func() { e.streams.Serve(e.serve) })
}

// Beside makes another node of ours a member, on memberlist's wire, with the address, the lock and
// the clock of this engine. Config.Other has to return the new one, which is to be closed first.
func (e *Engine) Beside(n *node.Node, cfg Config) *Engine {
	cfg.Transport = e.cfg.Transport
	other := &Engine{cfg: cfg, streams: e.streams, began: e.began, node: n, mu: e.mu, guest: true}
	other.open()
	return other
}

func (e *Engine) open() {
	e.life, e.end = context.WithCancel(context.Background())
	if e.cfg.Inspector != nil {
		e.cfg.Inspector.Attach(e)
	}
	e.wake, e.pings = member.Never, map[probe.Peer][]chan probe.Verdict{}
	e.rejected, e.refusals = map[string]uint64{}, map[string]report.Refusal{}
	e.idle = map[int]net.Conn{}
	e.mu.Lock()
	e.timer = time.AfterFunc(time.Hour, e.tick) // collect sets it
	e.mu.Unlock()
	var seed [32]byte
	_, _ = crand.Read(seed[:]) // it never fails
	rng := rand.New(rand.NewChaCha8(seed))
	life := member.NewLife(e.cfg.Generation, time.Now(), rng)
	e.Do(func(now time.Duration, n *node.Node) { n.Open(now, e.cfg.Advertise, life, e.cfg.Wire, rng) })
}

// spawn runs f in a goroutine that Close waits for.
func (e *Engine) spawn(f func()) {
	e.group.Add(1)
	go func() { defer e.group.Done(); f() }()
}

// IsMemberHost reports whether a live member runs on a host.
func (e *Engine) IsMemberHost(host netip.Addr) bool {
	e.mu.Lock()
	here := e.node.Core().View().LivesOn(host)
	e.mu.Unlock()
	other := e.Sibling()
	return here || other != nil && other.IsMemberHost(host)
}

// Traffic is what was sent and received.
func (e *Engine) Traffic() transport.Stats { return e.cfg.Transport.Stats() }

// SentOnStreams is how many bytes went out on streams.
func (e *Engine) SentOnStreams() uint64 { return e.streams.Sent() }

// Do runs f with the node locked. If the engine is not closed, it then does what follows.
func (e *Engine) Do(f func(now time.Duration, n *node.Node)) {
	out := e.output()
	defer e.outputs.Put(out)
	e.mu.Lock()
	now := time.Since(e.began)
	f(now, e.node)
	closed := e.closed
	if !closed {
		e.collect(now, out)
	}
	e.mu.Unlock()
	if !closed {
		e.carryOut(out)
	}
}

// Read runs f with the lock held. f must not change the node.
func (e *Engine) Read(f func(now time.Duration, n *node.Node)) {
	e.mu.Lock()
	defer e.mu.Unlock()
	f(time.Since(e.began), e.node)
}

// input is like Do, but does nothing if the engine is closed.
func (e *Engine) input(f func(now time.Duration, n *node.Node)) {
	e.Do(func(now time.Duration, n *node.Node) {
		if !e.closed {
			f(now, n)
		}
	})
}

func (e *Engine) output() *output {
	if out, ok := e.outputs.Get().(*output); ok {
		return out
	}
	return new(output)
}

// collect takes what the node wants done. It is called with the lock held, after every input.
func (e *Engine) collect(now time.Duration, out *output) {
	e.node.Waiting(e.filled.Load())
	e.node.SetEncrypted(e.cfg.Layer.Private())
	e.events = e.node.Ready(now, &out.ready, e.events[:0])
	e.updateJoining()
	for i := range e.events {
		if e.cfg.Inspector != nil {
			e.cfg.Inspector.NoteEvent(e.node, &e.events[i])
		}
		if v := e.events[i].Ping; e.events[i].Kind == node.Pinged {
			to := probe.Peer{Name: v.Member.Name, Addr: v.Member.Addr}
			for _, answer := range e.pings[to] {
				answer <- *v
			}
			delete(e.pings, to)
		}
	}
	if len(e.events) > 0 {
		e.cfg.Follow(now, e.node, e.events)
		clear(e.events)
	}
	if e.moved != nil {
		close(e.moved)
		e.moved = nil
	}
	if out.ready.Next != e.wake {
		e.wake = out.ready.Next
		e.timer.Reset(max(0, e.wake-now))
	}
}

// Until waits until something holds of the node, or ctx ends, or the engine is closed.
func (e *Engine) Until(ctx context.Context, holds func(n *node.Node) bool) error {
	for {
		e.mu.Lock()
		if e.closed {
			e.mu.Unlock()
			return net.ErrClosed
		}
		done := holds(e.node)
		if e.moved == nil {
			e.moved = make(chan struct{})
		}
		moved := e.moved
		e.mu.Unlock()
		if done {
			return nil
		}
		select {
		case <-moved:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// ErrNoAnswer means that nobody of that name has answered a ping.
var ErrNoAnswer = errors.New("no response")

// Ping measures how long the member of that name takes to answer at an address.
func (e *Engine) Ping(ctx context.Context, name string, addr netip.AddrPort) (time.Duration, error) {
	answer, began := make(chan probe.Verdict, 1), time.Now()
	e.Do(func(now time.Duration, n *node.Node) {
		if e.closed || n.Ping(now, name, addr) != nil {
			close(answer)
			return
		}
		to := probe.Peer{Name: name, Addr: addr}
		e.pings[to] = append(e.pings[to], answer)
	})
	select {
	case v, open := <-answer:
		switch {
		case !open:
			return 0, net.ErrClosed
		case !v.Alive:
			return 0, ErrNoAnswer
		case v.Took > 0:
			return v.Took, nil
		}
		return max(1, time.Since(began)), nil // it did not answer our first ping
	case <-ctx.Done():
		return 0, context.Cause(ctx)
	}
}

// carryOut does what the node wants done. It is called without the lock.
func (e *Engine) carryOut(out *output) {
	// The program adds messages to one round at a time. Otherwise, if writing takes longer than the pause
	// between rounds, they would go to the first members of many rounds, and some members might get none.
	adds := e.cfg.Fill != nil && slices.ContainsFunc(out.ready.Packets, ofRound) && e.adding.TryLock()
	if adds {
		defer e.adding.Unlock()
	}
	round := time.Duration(0)
	for i := range out.ready.Packets {
		p, after := &out.ready.Packets[i], time.Duration(0)
		if e.addMessages(p, adds); ofRound(*p) {
			after, round = round, round+spread
		}
		e.post(p, out, after)
	}
	for i := range out.ready.Dials {
		e.dial(out.ready.Dials[i])
	}
}

// maxSending is how many packets a transport of the program may be sending at a time. More are dropped, as on a
// network that is full.
const maxSending = 1 << 10

// spread is the pause between the packets of a round on a transport of the program. Some have a single writer, and drop what comes
// while it is busy.
const spread = time.Millisecond

// post sends a packet, unless there is nothing in it. It does not wait for a transport of the program, since we have
// to go on answering others. Such a transport gets the packet only after the given time.
func (e *Engine) post(p *swim.Packet, out *output, after time.Duration) {
	packet, to := e.pack(p, out), p.To
	switch {
	case len(packet) == 0:
		return
	case e.cfg.Send == nil:
		e.log(e.cfg.Transport.WritePacket(packet, to.Addr), to)
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.closed && e.sending.Load() < maxSending {
		e.sending.Add(1)
		e.spawn(func() {
			defer e.sending.Add(-1)
			time.Sleep(after)
			e.log(e.cfg.Send(packet, to), to)
		})
	}
}

// pack returns the bytes of a packet; none, if there is nothing in it.
func (e *Engine) pack(p *swim.Packet, out *output) []byte {
	if out.message = e.cfg.Wire.AppendPacket(out.message[:0], p); len(out.message) == 0 {
		return nil
	}
	packet := e.cfg.Layer.Seal(&out.buffers, out.message)
	if e.cfg.Send != nil {
		return bytes.Clone(packet)
	}
	return packet
}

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

// tick wakes the node.
func (e *Engine) tick() {
	e.mu.Lock()
	closed := e.closed
	if !closed {
		e.group.Add(1)
	}
	e.lateness.noteWaking(time.Since(e.began), e.wake)
	e.wake = member.Never
	e.mu.Unlock()
	if !closed {
		defer e.group.Done()
		e.Do(func(now time.Duration, n *node.Node) { n.Tick(now, time.Duration(time.Now().UnixNano())) })
		e.checkSystem()
	}
}

// read gives the node every packet.
func (e *Engine) read() {
	buffer, out := make([]byte, transport.PacketBuffer), new(output)
	p := new(swim.Packet)
	for {
		size, from, err := e.cfg.Transport.ReadPacket(buffer)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			continue
		}
		if !e.listensTo(from.Addr()) {
			e.reject(anotherNetwork, from)
			continue
		}
		to := e
		if e.cfg.Other != nil && size > 0 && seal.WireOf(buffer[0]) == seal.Memberlist {
			to = e.cfg.Other(false)
		}
		if to != nil {
			to.receive(buffer[:size], from, p, out)
		}
	}
}

// listensTo reports whether a host may send to us. On memberlist's wire every one may, since members behind a router send
// from another address than the one where they live.
func (e *Engine) listensTo(host netip.Addr) bool {
	return e.cfg.Wire.Memberlist() || member.Within(e.cfg.Networks, host)
}

// Receive takes a packet of any length that did not come by the transport.
func (e *Engine) Receive(packet []byte, from netip.AddrPort) {
	out := e.output()
	defer e.outputs.Put(out)
	e.receive(packet, from, new(swim.Packet), out)
}

// receive gives a packet to the node. It works in the memory of p and out.
func (e *Engine) receive(packet []byte, from netip.AddrPort, p *swim.Packet, out *output) {
	message, why := e.cfg.Layer.Open(&out.buffers, packet)
	if message == nil {
		e.reject(why.String(), from)
		return
	}
	if err := e.cfg.Wire.ParsePacket(message, p); err != nil {
		e.reject(err.Error(), from) // p still has all that could be read
	}
	for i := range p.Claims {
		p.Claims[i].Addr = fields.WithZone(p.Claims[i].Addr, from.Addr().Zone())
	}
	if e.cfg.Admit != nil {
		p.Claims = slices.DeleteFunc(p.Claims, func(c member.Claim) bool { return !e.admits(&c) })
	}
	e.mu.Lock()
	closed := e.closed
	if !closed {
		now := time.Since(e.began)
		if e.cfg.Inspector != nil && p.Probe.Kind == probe.Ack {
			e.cfg.Inspector.NoteAck(p.Probe.Seq)
		}
		e.node.Receive(now, from, p)
		e.noteFingerprint(p.From, p.Print)
		e.collect(now, out)
	}
	e.mu.Unlock()
	if !closed {
		e.carryOut(out)
	}
}

// admits reports whether the program lets a claim count.
func (e *Engine) admits(c *member.Claim) bool {
	return e.cfg.Admit == nil || c.State != member.Alive || e.cfg.Admit(c) == nil
}

// Leave tells the others that the node leaves. It waits until some have heard it and the node's own messages are sent, or no
// other member is left, or ctx ends. It returns how many have heard it, and how many may be alive and have not.
func (e *Engine) Leave(ctx context.Context) (heard, missed int) {
	e.input(func(now time.Duration, n *node.Node) { n.Core().Leave(now) })
	_ = e.Until(ctx, func(n *node.Node) (done bool) {
		heard, missed, done = n.Departed()
		return done
	})
	return heard, missed
}

// Close ends everything, and waits until nothing of the engine is left.
func (e *Engine) Close(left bool) error {
	e.mu.Lock()
	if e.closed {
		e.mu.Unlock()
		return net.ErrClosed
	}
	e.closed = true
	e.end()
	now := time.Since(e.began)
	e.node.Close(now, left)
	e.collect(now, new(output))
	e.timer.Stop()
	for _, waiting := range e.pings {
		for _, answer := range waiting {
			close(answer)
		}
	}
	e.mu.Unlock()
	var err error
	if !e.guest {
		err = e.streams.Close() // and the transport
	}
	e.group.Wait()
	return err
}
