package congestion

import (
	"cmp"
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/swim/member"
)

// A busyCluster describes a cluster under steady load, in which one member is slow.
type busyCluster struct {
	size      int
	place     int           // of the slow member on the ring, where the first two are the collectors
	roundTrip time.Duration // of the slow member
	loss      float64       // between the healthy members
	slowLoss  float64       // on the links of the slow one
	rate      int           // messages or changes per second, in all
	pauses    int           // of the load, before the measurement

	maxP99 time.Duration
}

// A medium carries a number from one node to all others.
type medium struct {
	senders int
	send    func(n *nekton.Node, number []byte) error
	receive func(t *testing.T, n *nekton.Node, got func(from string, number []byte))
}

// A slow member's parent sends one more copy instead. With two slow members of eight, that has raised a sender's bytes by about 40 %.
func TestASlowMemberDelaysNoBroadcastsBetweenOthers(t *testing.T) {
	broadcasts := medium{
		senders: 1,
		send:    func(n *nekton.Node, number []byte) error { return n.Broadcast("number", number) },
		receive: func(_ *testing.T, n *nekton.Node, got func(string, []byte)) {
			n.Handle("number", func(m nekton.Message) ([]byte, error) {
				got(m.From, m.Body)
				return nil, nil
			})
		},
	}
	for name, b := range map[string]busyCluster{
		"it would relay":       {size: 8, place: 2, roundTrip: 2000 * ms, rate: 20, maxP99: 10 * ms},
		"it would repair":      {size: 5, place: 2, roundTrip: 3000 * ms, rate: 200, loss: 0.05, maxP99: 500 * ms},
		"it is the only third": {size: 3, place: 2, roundTrip: 2000 * ms, rate: 60, loss: 0.05, maxP99: 600 * ms},
		"it is merely distant": {size: 5, place: 2, roundTrip: 450 * ms, rate: 200, loss: 0.05, maxP99: 500 * ms},

		// After a loss, the slow member may suspect a healthy one, which gets no broadcasts until the next probe has made it refute.
		"it loses packets too": {size: 5, place: 2, roundTrip: 3000 * ms, rate: 60, loss: 0.05, slowLoss: 0.05, maxP99: 1500 * ms},
	} {
		t.Run(name, func(t *testing.T) { b.check(t, broadcasts) })
	}
}

// A slow member that often changes large values can double the traffic of the busiest member, because it keeps sending its changes to the
// collector unless its own gossip would be faster.
func TestASlowMemberDelaysNoBatchesBetweenOthers(t *testing.T) {
	values := medium{
		senders: 7,
		send:    func(n *nekton.Node, number []byte) error { return n.Set("number", number) },
		receive: func(t *testing.T, n *nekton.Node, got func(string, []byte)) {
			go func() {
				for v := range nekton.Watch[[]byte](t.Context(), n, "number") {
					if v.Err == nil {
						got(v.Member.Name, v.Value)
					}
				}
			}()
		},
	}
	for name, b := range map[string]busyCluster{
		"it would relay":       {size: 8, place: 5, roundTrip: 1500 * ms, rate: 60, maxP99: 50 * ms},
		"it would repair":      {size: 8, place: 5, roundTrip: 1500 * ms, rate: 60, loss: 0.02, maxP99: 120 * ms},
		"it is merely distant": {size: 8, place: 5, roundTrip: 300 * ms, rate: 60, maxP99: 100 * ms},
		"it would collect":     {size: 8, place: 0, roundTrip: 2000 * ms, rate: 60, maxP99: 100 * ms},
		"the load pauses":      {size: 8, place: 5, roundTrip: 2800 * ms, rate: 60, pauses: 3, maxP99: 100 * ms},
	} {
		t.Run(name, func(t *testing.T) { b.check(t, values) })
	}
}

// check requires that every member gets everything, and bounds the delay at the healthy ones.
func (b busyCluster) check(t *testing.T, m medium) {
	play(t, "nekton", b.size, func(c *cluster) {
		var ring []*nekton.Node
		log := deliveries{sent: map[string][]time.Time{}, arrived: map[path][]time.Time{}}
		for _, n := range c.nodes {
			ring = append(ring, n.api)
			m.receive(c.t, n.api, func(from string, number []byte) { log.noteArrived(path{from, n.api.Name()}, number) })
		}
		slices.SortFunc(ring, func(a, b *nekton.Node) int { return cmp.Compare(member.Hash(a.Name()), member.Hash(b.Name())) })
		slow := ring[b.place]
		healthy := slices.Delete(ring, b.place, b.place+1)
		c.slow(slow.Name(), b.roundTrip)
		time.Sleep(time.Minute)
		for i, n := range healthy {
			c.Drop(nektontest.Link{From: n.Name(), To: slow.Name(), Only: nektontest.UDP}, b.slowLoss)
			for _, peer := range healthy[:i] {
				c.Drop(nektontest.Link{From: n.Name(), To: peer.Name(), Only: nektontest.UDP}, b.loss)
			}
		}

		rng := rand.New(rand.NewPCG(1, 1))
		load := func(seconds int) {
			for range seconds * b.rate {
				sender := healthy[rng.IntN(m.senders)]
				if err := m.send(sender, log.noteSent(sender.Name())); err != nil {
					c.t.Fatal(err)
				}
				time.Sleep(time.Duration(500+rng.IntN(1000)) * ms / time.Duration(b.rate))
			}
		}
		for range b.pauses {
			load(4)
			time.Sleep(1500 * ms)
		}
		settled := time.Now().Add(10 * time.Second)
		load(25)
		time.Sleep(time.Minute)

		p99 := log.p99(c.t, settled, healthy...)
		c.t.Logf("the p99 is %v at the healthy members, and %v at the slow one", p99, log.p99(c.t, settled, slow))
		if p99 > b.maxP99 {
			c.t.Errorf("want at most %v at the healthy members", b.maxP99)
		}
	})
}

// deliveries records when each number of a sender was sent, and when it or a later one arrived.
type deliveries struct {
	mu      sync.Mutex
	sent    map[string][]time.Time
	arrived map[path][]time.Time
}

type path struct{ from, to string }

func (d *deliveries) noteSent(from string) (number []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.sent[from] = append(d.sent[from], time.Now())
	return binary.BigEndian.AppendUint32(nil, uint32(len(d.sent[from])))
}

func (d *deliveries) noteArrived(p path, number []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for len(d.arrived[p]) < int(binary.BigEndian.Uint32(number)) {
		d.arrived[p] = append(d.arrived[p], time.Now())
	}
}

// p99 returns that percentile of the delays of the numbers that were sent after a time.
func (d *deliveries) p99(t *testing.T, after time.Time, receivers ...*nekton.Node) time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	var delays []time.Duration
	for from, sent := range d.sent {
		for _, to := range receivers {
			if to.Name() == from {
				continue
			}
			arrived := d.arrived[path{from, to.Name()}]
			if len(arrived) != len(sent) {
				t.Fatalf("%s has %d of the %d numbers of %s", to.Name(), len(arrived), len(sent), from)
			}
			for i, at := range sent {
				if at.After(after) {
					delays = append(delays, arrived[i].Sub(at))
				}
			}
		}
	}
	slices.Sort(delays)
	return delays[len(delays)*99/100]
}
