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

// A process is one run of a node, from start to exit. A restart creates a new process.
type process struct {
	cluster *Cluster
	name    string
	through []string // names of its seeds
	host    *network.Host
	node    Node

	started time.Duration
	ended   time.Duration // when it exited, or notYet
	leaving time.Duration // when its graceful leave began, or notYet
	end     string        // the command that ended it: kill, poweroff or leave
	ahead   time.Duration // how far the wall clock is ahead

	socket socket
	idle   map[int]*connection // idle connections, by slot

	inMajority bool

	pauses  int
	paused  time.Duration // when the latest pause began
	resumed time.Duration // when the latest pause ended
	ticking bool          // it is stalled, and its timers still run: see stall
	inbox   []func()      // work that is queued until the process resumes
	due     time.Duration // when the node's next Tick is due
	wake    time.Duration // when the next call of onTimer is scheduled

	// State of the invariant checker.
	list        []string      // the voter list at the last check
	lives       []member.Life // all its instance IDs; it takes a new one to supersede another instance
	impairedAt  time.Duration // when it last started, resumed, reconnected or had its clock changed
	isolated    bool          // no member responds to it
	sentLeave   bool          // it has started a graceful leave, or was evicted
	agreed      bool          // the cluster had converged when its leave began
	statusSince time.Duration // when its legacy status last changed
	recount     bool          // its live voters must be counted again
	justified   time.Duration // when it last satisfied the invariant "majority"
	accepted    time.Duration // when it last satisfied the invariant "one majority"
	sent, got   int           // packets sent and received since countedAt
	countedAt   time.Duration
}

// notYet is the timestamp of an event that has not occurred.
const notYet = time.Duration(-1)

// start starts a process at the node's address, with the seeds in through. If through is nil, a restarted node keeps its previous seeds,
// and a new node uses the first node of the scenario.
func (c *Cluster) start(name string, through []string) error {
	isStale := c.voters.changing || c.isConfigStale()
	p, err := c.newProcess(name, through)
	if err != nil {
		return err
	}
	c.voters.staleStart = c.voters.staleStart || isStale
	p.do(func(now time.Duration) {
		p.node.SetVoters(now, c.voters.config)
		p.node.Join(now, c.seeds(p))
	})
	return nil
}

// newProcess is start for a process that has had no input yet.
func (c *Cluster) newProcess(name string, through []string) (*process, error) {
	addr := c.address(name)
	if last := c.latest(name); through == nil && last != nil {
		through = last.through
	} else if through == nil {
		through = c.names[:1]
	}
	now := c.Now()
	p := &process{cluster: c, name: name, through: through, started: now, ended: notYet, leaving: notYet, impairedAt: now, countedAt: now,
		wake: math.MaxInt64, idle: map[int]*connection{}}
	host, err := c.net.Start(name, addr, p)
	if err != nil {
		return nil, err
	}
	p.host, c.scratch.names[name] = host, name
	p.node, err = newNode(setup{
		Settings: c.settings, Name: name, Addr: addr, Now: now, Wall: p.wall(), Rand: rand.New(rand.NewPCG(c.rand.Uint64(), 0)),
		Scratch: &c.scratch,
	})
	if err != nil {
		host.Stop()
		return nil, err
	}
	c.processes = append(c.processes, p)
	c.byName[name] = append(c.byName[name], p)
	return p, nil
}

func (p *process) runs() bool { return p.ended == notYet }

// up reports whether the process is running and not leaving.
func (p *process) up() bool { return p.ended == notYet && p.leaving == notYet }

// impairedSince reports whether the process has started, been paused or isolated, or had its wall clock changed since the given time.
func (p *process) impairedSince(since time.Duration) bool {
	return p.pauses > 0 || p.isolated || p.impairedAt >= since
}

// wall returns the process's wall-clock time. Every simulation starts on January 1, 2024.
func (p *process) wall() time.Time {
	return time.Date(2024, 1, 1, 0, 0, 0, 0, time.UTC).Add(p.cluster.Now() + p.ahead)
}

// do delivers an input to the node, or queues it while the process is paused.
func (p *process) do(input func(now time.Duration)) {
	switch {
	case !p.runs():
	case p.pauses > 0:
		p.inbox = append(p.inbox, func() { p.do(input) })
	default:
		input(p.cluster.Now())
		p.handleReady()
	}
}

// handleReady processes the node's output: it reports events, sends packets, opens connections and schedules the next Tick.
func (p *process) handleReady() {
	c := p.cluster
	if own, _ := p.node.Member(p.name); !p.had(own.Stamp.Life) {
		p.lives = append(p.lives, own.Stamp.Life)
	}
	if list := p.voters(); len(list) != len(p.list) || len(list) > 0 && &list[0] != &p.list[0] {
		p.list, p.recount = list, true
		c.checker.checkVoterLists()
	}
	ready := p.node.Ready(c.Now())
	for _, e := range ready.Events {
		c.handleEvent(p, e)
	}
	p.sent += len(ready.Packets)
	c.Traffic.Packets += len(ready.Packets)
	c.Traffic.Streams += len(ready.Dials)
	for _, packet := range ready.Packets {
		c.Traffic.PacketBytes += len(packet.Data)
		if len(packet.Data) > 1400 {
			c.checker.fails("packet size", "%s sends %d bytes", p.name, len(packet.Data))
		}
	}
	if p.pauses > 0 {
		p.holdOutput(ready)
	} else {
		p.transmit(ready)
	}
	if p.due = ready.Next; p.due < p.wake {
		p.wake = max(p.due, c.Now())
		c.After(p.wake-c.Now(), p.onTimer)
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

// onTimer calls Tick if it is due. Timers are never canceled, so the node may have postponed its deadline since this one was set.
func (p *process) onTimer() {
	now := p.cluster.Now()
	if now < p.wake || !p.runs() || p.pauses > 0 && !p.ticking {
		return
	}
	p.wake = math.MaxInt64
	if p.due <= now {
		p.node.Tick(now, p.wall())
	}
	p.handleReady()
}

// kill ends the process. Its host stays up and refuses connections.
func (p *process) kill() {
	if p.runs() {
		p.ended, p.end = p.cluster.Now(), cmp.Or(p.end, "kill")
		p.host.Exit()
	}
}

// powerOff ends the process and powers off its host, which stops responding.
func (p *process) powerOff() {
	if p.runs() {
		p.ended, p.end = p.cluster.Now(), "poweroff"
	}
	p.host.PowerOff()
}

// Packet implements [network.Server].
func (p *process) Packet(from *network.Host, packet []byte) { p.receive(from, from.Addr, packet) }

// receive delivers a UDP packet to the node. sender is nil if the packet is forged or replayed.
func (p *process) receive(sender *network.Host, from netip.AddrPort, packet []byte) {
	p.enqueue(packet, func(now time.Duration) {
		p.got++
		p.cluster.checker.heard[sender] = now
		p.node.Receive(now, from, packet)
	})
}

// serveTimeout limits the duration of an exchange on an inbound connection.
const serveTimeout = 10 * time.Second

// Accept implements [network.Server].
func (p *process) Accept(s *network.Stream) network.Handler {
	t := &connection{process: p, stream: s}
	p.do(func(now time.Duration) { t.id, t.open = p.node.Accept(now, s.Addr()), true })
	p.cluster.After(serveTimeout, t.timeout)
	return t
}

func (p *process) dial(d Dial) {
	t := &connection{process: p, id: d.Stream, open: true, first: d.Frame}
	t.stream = p.host.Dial(d.To, t)
	p.cluster.After(d.Timeout, t.timeout)
}

// A connection is a node's end of an inbound or outbound TCP connection.
type connection struct {
	process *process
	stream  *network.Stream
	id      uint64
	open    bool   // the node is still using the connection
	idle    bool   // it is kept open for crash detection, and has no timeout
	first   []byte // the frame to send once the connection is established
}

// Opened implements [network.Handler].
func (t *connection) Opened() { t.process.do(func(time.Duration) { t.send(t.first) }) }

func (t *connection) send(frame []byte) {
	t.process.cluster.Traffic.StreamBytes += len(frame)
	t.stream.Send(frame)
}

// Received implements [network.Handler].
func (t *connection) Received(frame []byte) {
	t.process.do(func(now time.Duration) {
		if !t.open {
			return
		}
		if peer, ok := t.stream.Peer().(*connection); ok {
			t.process.cluster.checker.heard[peer.process.host] = now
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
			t.keepIdle(i.Idle(t.id))
		}
	})
}

// An idler is a node that keeps idle TCP connections open to detect crashes.
type idler interface {
	// Idle returns the slot that an idle connection occupies, or 0 for any other connection.
	Idle(stream uint64) int
}

// keepIdle stores the connection in a slot for idle connections, and closes the previous connection in that slot.
func (t *connection) keepIdle(place int) {
	before := t.process.idle[place]
	if t.idle, t.process.idle[place] = true, t; before != nil && before.open {
		before.open = false
		before.stream.Close()
		t.process.node.Broken(t.process.cluster.Now(), before.id, net.ErrClosed)
	}
}

// Ended implements [network.Handler].
func (t *connection) Ended(err error) {
	t.process.do(func(now time.Duration) {
		if t.open {
			t.open = false
			if t.idle {
				t.process.cluster.idleClosed = t.process.cluster.Now()
			}
			t.process.node.Broken(now, t.id, err)
		}
	})
}

// timeout resets the connection if its exchange has not finished.
func (t *connection) timeout() {
	t.process.do(func(now time.Duration) {
		if t.open && !t.idle {
			t.open = false
			t.stream.Reset()
			t.process.node.Broken(now, t.id, syscall.ETIMEDOUT)
		}
	})
}
