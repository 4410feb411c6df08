package histories

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/memberlist"
)

// An identity is what a process is started with.
type identity struct {
	name, addr, meta string
	version          uint8
	isUnwelcome      bool // the cluster rejects the metadata, or another process has the name
}

// A process is one run of an application. It is all of its delegates, and checks what they are shown.
type process struct {
	identity
	h        *history
	list     list
	isDropIn bool
	metas    []string // all metadata that the process has had
	started  time.Time
	stopped  time.Time
	queue    memberlist.TransmitLimitedQueue

	listed   map[string]string // what the events have shown of each name
	approved map[string]bool   // what NotifyAlive has accepted
	received map[string]int    // how often each user message has arrived
	offered  []string          // the live members in the last call of SelectNodes; nil if the library has no such delegate

	// These fields count calls since the last rest.
	leaves        int
	pings, states map[string]int
}

func (p *process) String() string {
	if p.isDropIn {
		return p.name + " on nekton"
	}
	return p.name + " on memberlist"
}

// show returns what peers should show of the process.
func (p *process) show() string { return fmt.Sprint(p.name, " ", p.addr, " ", p.meta) }

func (h *history) start(id identity) *process {
	switches := oneOf(h, true, false) && h.isMixed // it is always drawn, so that a seed has the same steps in every cluster
	return h.startOn(id, switches)
}

// startOn starts a process on the drop-in if it switches, and otherwise on the library of the build.
func (h *history) startOn(id identity, switches bool) *process {
	p := &process{
		identity: id, h: h, isDropIn: switches || isBuiltWithDropIn(), metas: []string{id.meta}, started: time.Now(),
		listed: map[string]string{}, approved: map[string]bool{}, received: map[string]int{}, pings: map[string]int{}, states: map[string]int{},
	}
	p.queue.NumNodes = func() int { return initialSize }
	p.queue.RetransmitMult = 20 // with the default, a broadcast occasionally misses a member
	h.locked(func() { h.all = append(h.all, p) })

	socket, err := h.network.Listen(id.addr)
	if err != nil {
		h.t.Fatal(err)
	}
	if switches {
		p.list, err = createDropIn(p, socket)
	} else {
		c := memberlist.DefaultLANConfig()
		c.Name, c.LogOutput, c.EnableCompression = p.name, io.Discard, false
		c.Delegate, c.Events, c.Merge, c.Alive, c.Conflict, c.Ping = p, p, p, p, p, p
		c.DelegateProtocolMax, c.DelegateProtocolVersion = stepsPerSeed, p.version
		c.Transport, c.RequireNodeNames = newWire[memberlist.Packet, memberlist.Address](socket, p), true
		c.DeadNodeReclaimTime = time.Second
		p.addSelection(c)
		p.list, err = memberlist.Create(c)
	}
	if err != nil {
		h.t.Fatal(err)
	}
	return p
}

func (p *process) join(seed *process) {
	h := p.h
	h.locked(func() { h.joins++ })
	began := time.Now()
	_, err := p.list.Join([]string{seed.name + "/" + seed.addr})
	h.locked(func() {
		h.require(err == nil || p.isUnwelcome, "Join succeeds", p, err)
		h.require(time.Since(began) < time.Second, joinIsQuick, p, time.Since(began))
		if began.Equal(p.started) && err == nil {
			h.require(p.listed[seed.name] != "", "the first Join reports the seed before it returns", p)
		}
	})
	time.AfterFunc(2*time.Second, func() { h.locked(func() { h.joins-- }) }) // the seed may merge after it has answered
}

func (p *process) requireSuccess(call string, err error) {
	p.h.locked(func() { p.h.require(err == nil, call+" succeeds", p, err) })
}

func (p *process) update(meta string) {
	p.h.locked(func() {
		p.meta = meta
		p.metas = append(p.metas, meta)
	})
	p.requireSuccess("UpdateNode", p.list.UpdateNode(5*time.Second))
}

func (p *process) stop(leaves bool) {
	p.h.locked(func() { p.stopped = time.Now() })
	if leaves {
		p.requireSuccess("Leave", p.list.Leave(5*time.Second))
	}
	p.requireSuccess("Shutdown", p.list.Shutdown())
}

// checkMessagesTo sends a peer a user message over UDP and one over TCP, and broadcasts a third.
func (p *process) checkMessagesTo(peer *process) {
	h := p.h
	overUDP, overTCP, toAll := h.newText("udp"), h.newText("tcp"), h.newText("all")
	h.locked(func() { h.sent[overUDP], h.sent[overTCP], h.sent[toAll] = peer.name, peer.name, "" })
	for _, n := range p.list.Members() {
		if n.Name == peer.name {
			p.requireSuccess("SendBestEffort", p.list.SendBestEffort(n, []byte(overUDP)))
			p.requireSuccess("SendReliable", p.list.SendReliable(n, []byte(overTCP)))
		}
	}
	p.NotifyMsg([]byte(toAll))
	time.Sleep(5 * time.Second)
	h.locked(func() {
		h.require(peer.received[overUDP] == 1, "at rest, a message over UDP arrives once", p, peer, peer.received[overUDP])
		h.require(peer.received[overTCP] == 1, "at rest, a message over TCP arrives once", p, peer, peer.received[overTCP])
		for _, q := range h.running {
			h.require(q.received[toAll] > 0, "at rest, a broadcast reaches all members", p, q)
			h.require(q.queue.NumQueued() == 0, "at rest, the queue of broadcasts drains", q)
		}
	})
}

func (p *process) checkAtRest() {
	members, versions := map[string]string{}, map[string]uint8{}
	for _, n := range p.list.Members() {
		members[n.Name], versions[n.Name] = show(n), n.DCur
	}
	h := p.h
	h.locked(func() {
		h.require(maps.Equal(members, p.listed), "at rest, Members agrees with the events", p, members, p.listed)
		h.require(len(members) == len(h.running), "at rest, Members has the running processes", p, members)
		for _, q := range h.running {
			h.require(members[q.name] == q.show(), "at rest, addresses and metadata are current", p, q)
			h.require(versions[q.name] == q.version, "at rest, versions are current", p, q)
		}
		if p.offered != nil {
			slices.Sort(p.offered)
			h.require(slices.Equal(p.offered, slices.Sorted(maps.Keys(members))), "at rest, SelectNodes agrees with Members", p, p.offered)
		}
		p.leaves = 0
		clear(p.pings)
		clear(p.states)
	})
}

// checkRates checks that an idle node hears from its peers about as often as its Config says. A push-pull gives both sides a state.
func (p *process) checkRates(idle time.Duration) {
	c := memberlist.DefaultLANConfig()
	isNear := func(calls map[string]int, interval time.Duration) bool {
		var sum time.Duration
		for _, n := range calls {
			sum += time.Duration(n) * interval
		}
		return idle/2 < sum && sum < idle*2
	}
	h, peers := p.h, len(p.h.running)-1
	h.locked(func() {
		h.require(isNear(p.pings, c.ProbeInterval) && len(p.pings) == peers, "pings are regular, and cover all peers", p, p.pings)
		h.require(isNear(p.states, c.PushPullInterval/2) && len(p.states) > peers/2, "states are regular, and cover most peers", p, p.states)
	})
}
