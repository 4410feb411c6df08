package main

import (
	"bytes"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

// A caller imitates the settings and the calls of a project that uses memberlist.
type caller struct {
	name     string
	new      func(*node, *memberlist.Config) application
	writer   func(*world) writer
	interval time.Duration // between two changes in the cluster
}

func callers() []caller {
	return []caller{
		{name: "serf", new: newSerf, writer: overUDP, interval: 500 * time.Millisecond},
		{name: "alertmanager", new: newAlertmanager, writer: overUDP, interval: 100 * time.Millisecond},
		{name: "dskit", new: newDskit, writer: dropping, interval: 200 * time.Millisecond},
		{name: "networkdb", new: newNetworkDB, writer: overUDP, interval: 500 * time.Millisecond},
	}
}

// An application is one node of a caller.
type application interface {
	run()               // starts its background work
	publish(number int) // sends a change to all nodes
	receive(message)    // is its NotifyMsg
}

// An ackPayload is a PingDelegate.
type ackPayload []byte

func (p ackPayload) AckPayload() []byte                                       { return p }
func (ackPayload) NotifyPingComplete(*memberlist.Node, time.Duration, []byte) {}

// serf v0.11.0 gossips events and queries, and every node passes them on. NotifyMsg acknowledges a query over UDP. Acks of pings carry
// a network coordinate.
type serf struct{ *node }

func newSerf(n *node, c *memberlist.Config) application {
	c.Ping = ackPayload(newMessage(response, n.id, 2*smallSize))
	return serf{n}
}

func (s serf) run() { s.every(30*time.Second, s.rejoin) }

func (s serf) publish(number int) {
	k := change
	if number%4 == 0 {
		k = query
	}
	s.queue.QueueBroadcast(newMessage(k, s.id, smallSize))
}

func (s serf) receive(m message) {
	if m.kind() == response || !s.accept(m) {
		return
	}
	if m.kind() == query {
		_ = s.SendToAddress(memberlist.Address{Addr: addrOf(m.origin()).String()}, newMessage(response, s.id, headerSize))
	}
	s.queue.QueueBroadcast(m)
}

// Alertmanager v0.35.1 gossips small changes. It queues up to 200 large ones, and sends each to all peers before the next.
type alertmanager struct {
	*node
	large chan message
}

func newAlertmanager(n *node, c *memberlist.Config) application {
	c.PushPullInterval = time.Minute
	c.Ping = ackPayload{}
	n.queue.RetransmitMult = 3
	return alertmanager{n, make(chan message, 200)}
}

func (a alertmanager) run() {
	a.every(10*time.Second, a.rejoin)
	go func() {
		for {
			select {
			case m := <-a.large:
				a.sendToAll(m)
			case <-a.stopped:
				return
			}
		}
	}()
}

func (a alertmanager) sendToAll(m message) {
	var sends sync.WaitGroup
	for _, peer := range a.pickPeers(math.MaxInt) {
		sends.Go(func() { _ = a.SendReliable(peer, m) })
	}
	sends.Wait()
}

func (a alertmanager) publish(number int) {
	if number%10 == 0 {
		a.queue.QueueBroadcast(newMessage(change, a.id, smallSize))
		return
	}
	select {
	case a.large <- newMessage(change, a.id, largeSize):
	default:
	}
}

func (a alertmanager) receive(m message) {
	isNew := a.accept(m)
	if isNew && len(m) == smallSize {
		a.queue.QueueBroadcast(m)
	}
}

// dskit sends its packets over TCP, so they may be large, and it probes rarely. A worker merges each change, and passes it on after
// NotifyMsg has returned.
type dskit struct{ *node }

func newDskit(n *node, c *memberlist.Config) application {
	c.ProbeInterval = 5 * time.Second
	c.ProbeTimeout = 2 * time.Second
	c.TCPTimeout = 2 * time.Second
	c.DisableTcpPings = true
	c.UDPBufferSize = 10 << 20
	return dskit{n}
}

func (dskit) run() {}

func (d dskit) publish(int) { d.queue.QueueBroadcast(newMessage(change, d.id, smallSize)) }

func (d dskit) receive(m message) {
	isNew := d.accept(m)
	if isNew {
		time.AfterFunc(time.Millisecond, func() { d.queue.QueueBroadcast(m) })
	}
}

// The networkdb of Docker 28 gossips its changes itself, with SendBestEffort. It also synchronizes with a peer every 30 s, whose
// NotifyMsg responds with SendReliable.
type networkDB struct {
	*node
	config  *memberlist.Config
	changes *memberlist.TransmitLimitedQueue
}

func newNetworkDB(n *node, c *memberlist.Config) application {
	return networkDB{n, c, &memberlist.TransmitLimitedQueue{NumNodes: n.countNodes, RetransmitMult: c.RetransmitMult}}
}

func (d networkDB) run() {
	d.every(d.config.GossipInterval, d.gossip)
	d.every(d.config.PushPullInterval, d.requestSync)
	d.every(time.Second, d.rejoin)
}

func (d networkDB) gossip() {
	batch := bytes.Join(d.changes.GetBroadcasts(0, d.config.UDPBufferSize), nil)
	if len(batch) == 0 {
		return
	}
	for _, peer := range d.pickPeers(3) {
		_ = d.SendBestEffort(peer, batch)
	}
}

func (d networkDB) requestSync() {
	for _, peer := range d.pickPeers(2) {
		err := d.SendReliable(peer, newMessage(syncRequest, d.id, largeSize))
		if err == nil {
			return
		}
	}
}

func (d networkDB) publish(int) { d.changes.QueueBroadcast(newMessage(change, d.id, smallSize)) }

func (d networkDB) receive(m message) {
	switch m.kind() {
	case syncRequest:
		if peer := d.peer(m.origin()); peer != nil {
			_ = d.SendReliable(peer, newMessage(response, d.id, largeSize))
		}
	case change:
		for one := range slices.Chunk(m, smallSize) {
			isNew := d.accept(one)
			if isNew {
				d.changes.QueueBroadcast(one)
			}
		}
	}
}
