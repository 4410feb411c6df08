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
	"context"
	crand "crypto/rand"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nekton-go/nekton/internal/logs"
	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/internal/seal"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/swim/repair"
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

// An Engine is a node on the network.
type Engine struct {
	cfg     Config
	streams *transport.Streams
	began   time.Time
	group   sync.WaitGroup
	outputs sync.Pool     // of *output
	accused chan struct{} // signaled when peers have suspected this node or declared it failed
	guest   bool          // the sockets are those of another engine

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

func (e *Engine) open() {
	e.life, e.end = context.WithCancel(context.Background())
	if e.cfg.Inspector != nil {
		e.cfg.Inspector.Attach(e)
	}
	e.wake, e.pings = member.Never, map[probe.Peer][]chan probe.Verdict{}
	e.rejected, e.refusals = map[string]uint64{}, map[string]report.Refusal{}
	e.idle, e.accused = map[int]net.Conn{}, make(chan struct{}, 1)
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

// Self returns this node's own row of the membership list.
func (e *Engine) Self() repair.Row {
	e.mu.Lock()
	defer e.mu.Unlock()
	return repair.Row{Claim: e.node.Core().View().Self().Claim}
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

// ReceivedOnStreams returns the number of bytes received over TCP.
func (e *Engine) ReceivedOnStreams() uint64 { return e.streams.Received() }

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
