package main

import (
	"math/rand/v2"
	"net/netip"
	"time"

	"github.com/nekton-go/nekton/transport/network"
)

// A condition is what happens to a cluster.
type condition struct {
	name             string
	healthy, victims int                 // numbers of nodes
	roundTrip        time.Duration       // zero: 1 ms
	writer           func(*world) writer // nil: the caller's own
	prepare          func(*world)        // runs before the measurement; may be nil
	load             func(*world)        // is measured
}

func conditions() []condition {
	return []condition{
		{name: "healthy", healthy: 12, load: publish},
		{name: "frozen", healthy: 11, victims: 1, prepare: freeze, load: publish},
		{name: "vanished", healthy: 10, victims: 2, prepare: vanish, load: publish},
		{name: "firewalled", healthy: 10, victims: 2, prepare: firewall, load: publish},
		{name: "dialing", healthy: 8, victims: 4, writer: dialing, prepare: vanish, load: publish},
		{name: "blocking", healthy: 8, victims: 4, writer: blocking, prepare: vanish, load: publish},
		{name: "dropping", healthy: 8, victims: 4, writer: dropping, prepare: vanish, load: publish},
		{name: "70ms", healthy: 12, roundTrip: 70 * time.Millisecond, load: publish},
		{name: "updates", healthy: 12, roundTrip: 10 * time.Millisecond, load: update},
		{name: "churn", healthy: 3, load: churn},
		{name: "after-churn", healthy: 3, prepare: churnAndRest, load: idle},
	}
}

func freeze(w *world) {
	for _, n := range w.victims() {
		n.socket.frozen.Store(true)
	}
}

// vanish removes the victims' hosts, so that nothing refuses a connection.
func vanish(w *world) {
	for _, n := range w.victims() {
		at := addrOf(n.id)
		w.dropsTCP.Store(at, nil)
		w.network.Cut(func(from, to netip.AddrPort) bool { return from == at || to == at })
		go n.stop()
	}
}

// firewall drops the victims' inbound connections.
func firewall(w *world) {
	for _, n := range w.victims() {
		at := addrOf(n.id)
		w.dropsTCP.Store(at, nil)
		isInbound := func(_, to *network.Host) bool { return to.Addr == at }
		w.network.Break(network.Fault{Only: network.Streams, Stateful: true, Lose: 1, Between: isInbound})
	}
}

const (
	loadPeriod  = 40 * time.Second
	drainPeriod = time.Minute // after the load; a later delivery counts as lost
)

// publish makes one node send changes at the caller's rate.
func publish(w *world) {
	for number := range int(loadPeriod / w.caller.interval) {
		w.expectDeliveries()
		w.nodes[0].app.publish(number)
		time.Sleep(w.caller.interval/2 + rand.N(w.caller.interval))
	}
	time.Sleep(drainPeriod)
}

// update makes each node call UpdateNode once a second. A version that a peer skips counts as lost.
func update(w *world) {
	for range loadPeriod / time.Second {
		for _, n := range w.healthy() {
			w.expectDeliveries()
			go n.UpdateNode(5 * time.Second)
			time.Sleep(time.Second / time.Duration(w.condition.healthy))
		}
	}
	time.Sleep(5 * time.Second)
}

// churn runs 120 nodes for a minute each. Every other one leaves, and the rest are killed. A change follows each departure.
func churn(w *world) {
	for number := range 120 {
		n := w.start()
		time.Sleep(time.Minute + rand.N(time.Second))
		if number%2 == 0 {
			_ = n.Leave(5 * time.Second)
		}
		n.stop()
		w.expectDeliveries()
		w.nodes[0].app.publish(number)
	}
	time.Sleep(drainPeriod)
}

func churnAndRest(w *world) {
	churn(w)
	time.Sleep(15*time.Minute - drainPeriod)
}

func idle(*world) { time.Sleep(10 * time.Minute) }
