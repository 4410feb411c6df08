package main

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/nekton-go/nekton/transport"
	"github.com/nekton-go/nekton/transport/network"
)

// A world is one run of a scenario, in a synctest bubble. The first nodes stay healthy, and only they are measured.
type world struct {
	t         *testing.T
	caller    caller
	condition condition
	roundTrip time.Duration
	network   *transport.Network
	nodes     []*node
	dropsTCP  sync.Map // has the addresses at which connection attempts time out

	mu            sync.Mutex // guards what follows
	expected      int        // deliveries
	delays        []time.Duration
	falseFailures int
}

// play runs a scenario once.
func play(t *testing.T, s scenario) outcome {
	w := &world{t: t, caller: s.caller, condition: s.condition, network: transport.NewNetwork()}
	w.roundTrip = max(s.condition.roundTrip, time.Millisecond)
	w.network.Break(network.Fault{Latency: w.roundTrip / 2})
	defer w.stop()
	for range s.condition.healthy + s.condition.victims {
		w.start()
		time.Sleep(rand.N(time.Second)) // so that the nodes' timers do not fire together
	}
	time.Sleep(2 * time.Minute) // memberlist may need push-pulls to complete its lists
	if s.condition.prepare != nil {
		s.condition.prepare(w)
	}
	return w.measure()
}

func (w *world) healthy() []*node { return w.nodes[:w.condition.healthy] }
func (w *world) victims() []*node { return w.nodes[w.condition.healthy:] }

func (w *world) measure() outcome {
	for _, n := range w.healthy() {
		n.socket.bytes.Store(0)
		n.socket.dials.Store(0)
	}
	w.mu.Lock()
	w.expected, w.delays = 0, nil
	w.mu.Unlock()
	began := time.Now()
	w.condition.load(w)
	nodeSeconds := time.Since(began).Seconds() * float64(w.condition.healthy)

	w.mu.Lock()
	defer w.mu.Unlock()
	o := outcome{FalseFailures: float64(w.falseFailures)}
	for _, n := range w.healthy() {
		o.Bytes += float64(n.socket.bytes.Load()) / nodeSeconds
		o.Connections += float64(n.socket.dials.Load()) / nodeSeconds * 60
	}
	delivered := len(w.delays)
	if w.expected > 0 {
		o.Lost = 100 * float64(w.expected-delivered) / float64(w.expected)
	}
	if delivered > 0 {
		slices.Sort(w.delays)
		o.Median = w.delays[delivered/2].Seconds()
		o.Slow = w.delays[delivered*99/100].Seconds()
	}
	return o
}

// expectDeliveries records that a healthy node has published a change for all others.
func (w *world) expectDeliveries() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.expected += w.condition.healthy - 1
}

func (w *world) noteDelivery(published time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.delays = append(w.delays, time.Since(published))
}

func (w *world) noteFalseFailure() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.falseFailures++
}

func (w *world) stop() {
	for _, n := range w.nodes {
		n.stop()
	}
	time.Sleep(2 * time.Hour) // until no write or dial is blocked
}

func addrOf(id int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(id / 250), byte(id%250 + 1)}), 7946)
}
