package sim

import (
	"cmp"
	"math"
	"math/rand/v2"
	"net"
	"net/netip"
	"syscall"
	"time"

	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/transport/network"
)

// A process is a node at work, from its start to its end.
type process struct {
	cluster *Cluster
	name    string
	through []string // names of its seeds
	host    *network.Host
	node    Node

	started time.Duration
	ended   time.Duration // when it ended, or never
	leaving time.Duration // when it was told to leave, or never
	end     string        // the kind of line that has ended it
	ahead   time.Duration // how far the wall clock is ahead

	idle map[int]*talk // idle streams, by slot

	inMajority bool

	pauses  int
	paused  time.Duration // when the latest pause began
	resumed time.Duration // when the latest pause ended
	ticking bool          // it is stalled, and its timers still run: see stall
	inbox   []func()      // what waits for the end of a pause
	due     time.Duration // when the node wants its Tick
	wake    time.Duration // when woken is called next

	// For the laws.
	list      []string      // of voters
	lives     []member.Life // that it has had: it begins another one to outlive a later one of its name
	hindered  time.Duration // when it last began to act as it should: see busy
	alone     bool          // it hears nobody
	goodbye   bool          // it has said that it goes, or lost its name
	agreed    bool          // when it left, all agreed
	doubts    time.Duration // since when it has its status
	counts    bool          // its majority has to be counted again
	justified time.Duration // when it was last right about its quorum
	accepted  time.Duration // when there was last no majority without it
	sent, got int           // packets since counted
	counted   time.Duration
}

// notYet stands for the time of what has not happened.
const notYet = time.Duration(-1)

// start starts a node at the address of its name. If through is nil, it has the seeds of its last
// life, or in its first life the first node of all.
func (c *Cluster) start(name string, through []string) error {
	addr := c.address(name)
	if last := c.latest(name); through == nil && last != nil {
		through = last.through
	} else if through == nil {
		through = c.names[:1]
	}
	now := c.Now()
	p := &process{cluster: c, name: name, through: through, started: now, ended: notYet, leaving: notYet, hindered: now, counted: now,
		wake: math.MaxInt64, idle: map[int]*talk{}}
	host, err := c.net.Start(name, addr, p)
	if err != nil {
		return err
	}
	p.host, c.scratch.names[name] = host, name
	p.node, err = newNode(setup{
		Settings: c.settings, Name: name, Addr: addr, Now: now, Wall: p.wall(), Rand: rand.New(rand.NewPCG(c.rand.Uint64(), 0)),
		Scratch: &c.scratch,
	})
	if err != nil {
		host.Stop()
		return err
	}
	c.voters.relapse = c.voters.relapse || c.voters.open || c.relapses()
	c.processes = append(c.processes, p)
	c.lives[name] = append(c.lives[name], p)
	p.do(func(now time.Duration) {
		p.node.SetVoters(now, c.voters.config)
		p.node.Join(now, c.seeds(p))
	})
	return nil
}

func (p *process) runs() bool { return p.ended == notYet }

// up: it runs and takes part.
func (p *process) up() bool { return p.ended == notYet && p.leaving == notYet }

// busy reports whether something has kept it from acting since a moment: a pause, its start,
// a new wall clock, or that it heard nobody.
func (p *process) busy(since time.Duration) bool {
	return p.pauses > 0 || p.alone || p.hindered >= since
}

// wall is what its wall clock reads. The world begins in 2024.
func (p *process) wall() time.Time {
	return time.Date(2024, 1, 1, 0, 0, 0, 0, time.UTC).Add(p.cluster.Now() + p.ahead)
}

// do lets the node have an input: now, or when it runs again.
func (p *process) do(input func(now time.Duration)) {
	switch {
	case !p.runs():
	case p.pauses > 0:
		p.inbox = append(p.inbox, func() { p.do(input) })
	default:
		input(p.cluster.Now())
		p.settle()
	}
}

// settle does what the node wants done.
func (p *process) settle() {
	c := p.cluster
	if own, _ := p.node.Member(p.name); !p.had(own.Stamp.Life) {
		p.lives = append(p.lives, own.Stamp.Life)
	}
	if list := p.voters(); len(list) != len(p.list) || len(list) > 0 && &list[0] != &p.list[0] {
		p.list, p.counts = list, true
		c.laws.lists()
	}
	ready := p.node.Ready(c.Now())
	for _, e := range ready.Events {
		c.happened(p, e)
	}
	p.sent += len(ready.Packets)
	c.Traffic.Packets += len(ready.Packets)
	c.Traffic.Streams += len(ready.Dials)
	for _, packet := range ready.Packets {
		c.Traffic.PacketBytes += len(packet.Data)
		if len(packet.Data) > 1400 {
			c.laws.fails("packet size", "%s sends %d bytes", p.name, len(packet.Data))
		}
	}
	if p.pauses > 0 {
		p.holdOutput(ready)
	} else {
		p.transmit(ready)
	}
	if p.due = ready.Next; p.due < p.wake {
		p.wake = max(p.due, c.Now())
		c.After(p.wake-c.Now(), p.woken)
	}
}

// transmit sends the node's packets and opens its connections.
func (p *process) transmit(ready Ready) {
	for _, packet := range ready.Packets {
		p.host.Send(packet.To, packet.Data)
	}
	for _, d := range ready.Dials {
		p.dial(d)
	}
}

// woken is called when the node may have something to do. It is also called if the node wants its
// Tick later by now.
func (p *process) woken() {
	now := p.cluster.Now()
	if now < p.wake || !p.runs() || p.pauses > 0 && !p.ticking {
		return
	}
	p.wake = math.MaxInt64
	if p.due <= now {
		p.node.Tick(now, p.wall())
	}
	p.settle()
}

// kill ends the process; its host lives, and refuses connections.
func (p *process) kill() {
	if p.runs() {
		p.ended, p.end = p.cluster.Now(), cmp.Or(p.end, "kill")
		p.host.Exit()
	}
}

// powerOff ends the process with its host.
func (p *process) powerOff() {
	if p.runs() {
		p.ended, p.end = p.cluster.Now(), "poweroff"
	}
	p.host.PowerOff()
}

// Packet is part of [network.Server].
func (p *process) Packet(from *network.Host, packet []byte) { p.take(from, from.Addr, packet) }

// take takes a packet. sender is nil if an attacker has made it up, or sends it again.
func (p *process) take(sender *network.Host, from netip.AddrPort, packet []byte) {
	p.do(func(now time.Duration) {
		p.got++
		p.cluster.laws.heard[sender] = now
		p.node.Receive(now, from, packet)
	})
}

// serveTimeout is how long a process serves a stream that somebody else has opened.
const serveTimeout = 10 * time.Second

// Accept is part of [network.Server].
func (p *process) Accept(s *network.Stream) network.Handler {
	t := &talk{process: p, stream: s}
	p.do(func(now time.Duration) { t.id, t.open = p.node.Accept(now, s.Addr()), true })
	p.cluster.After(serveTimeout, t.timeout)
	return t
}

func (p *process) dial(d Dial) {
	t := &talk{process: p, id: d.Stream, open: true, first: d.Frame}
	t.stream = p.host.Dial(d.To, t)
	p.cluster.After(d.Timeout, t.timeout)
}

// A talk is a stream that a node serves or has opened.
type talk struct {
	process *process
	stream  *network.Stream
	id      uint64
	open    bool   // the node takes part in it
	idle    bool   // it stays open
	first   []byte // to be sent when the stream is open
}

// Opened is part of [network.Handler].
func (t *talk) Opened() { t.process.do(func(time.Duration) { t.send(t.first) }) }

func (t *talk) send(frame []byte) {
	t.process.cluster.Traffic.StreamBytes += len(frame)
	t.stream.Send(frame)
}

// Received is part of [network.Handler].
func (t *talk) Received(frame []byte) {
	t.process.do(func(now time.Duration) {
		if !t.open {
			return
		}
		if peer, ok := t.stream.Peer().(*talk); ok {
			t.process.cluster.laws.heard[peer.process.host] = now
		}
		reply, more := t.process.node.Frame(now, t.id, frame)
		if reply != nil {
			t.send(reply)
		}
		if !more {
			t.open = false
			t.stream.Close()
		}
		if i, ok := t.process.node.(idler); ok && t.open && i.Idle(t.id) != 0 {
			t.stay(i.Idle(t.id))
		}
	})
}

// An idler is a node that keeps idle streams.
type idler interface {
	// Idle returns the slot of a stream if it stays open without a limit; otherwise 0.
	Idle(stream uint64) int
}

// stay lets an idle stream take the place of the one before, which ends.
func (t *talk) stay(place int) {
	before := t.process.idle[place]
	if t.idle, t.process.idle[place] = true, t; before != nil && before.open {
		before.open = false
		before.stream.Close()
		t.process.node.Broken(t.process.cluster.Now(), before.id, net.ErrClosed)
	}
}

// Ended is part of [network.Handler].
func (t *talk) Ended(err error) {
	t.process.do(func(now time.Duration) {
		if t.open {
			t.open = false
			if t.idle {
				t.process.cluster.ended = t.process.cluster.Now()
			}
			t.process.node.Broken(now, t.id, err)
		}
	})
}

// timeout ends a stream that has taken too long.
func (t *talk) timeout() {
	t.process.do(func(now time.Duration) {
		if t.open && !t.idle {
			t.open = false
			t.stream.Reset()
			t.process.node.Broken(now, t.id, syscall.ETIMEDOUT)
		}
	})
}
