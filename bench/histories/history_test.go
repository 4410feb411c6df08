package histories

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/nekton-go/nekton/transport"
	"github.com/nekton-go/nekton/transport/network"
)

const (
	initialSize  = 7
	stepsPerSeed = 10

	// The one-way latency of a packet is between minLatency and twice that.
	minLatency = 5 * time.Millisecond

	// settleTime is long enough for memberlist to detect a failure, and to drop the member's entry.
	settleTime = 150 * time.Second
)

// A history runs a cluster through random steps, and knows what has really happened.
type history struct {
	t       *testing.T
	rng     *rand.Rand
	network *transport.Network
	isMixed bool
	running []*process
	serial  int // the last number in a name, an address or a text

	mu       sync.Mutex // guards what follows, and the fields of every process
	all      []*process
	step     string
	joins    int                  // the calls of Join that are in progress, or have just ended
	calmFrom time.Time            // from then on, no fault of the network explains a NotifyLeave
	hidden   map[string]time.Time // the members that have departed during a partition, and when it has settled
	sent     map[string]string    // the receiver of each user message; empty for a broadcast
	broken   map[string]string    // the first breach of each law
	traced   *trace               // nil unless a step follows an update
}

func newHistory(t *testing.T, seed uint64, isMixed bool) *history {
	return &history{
		t: t, rng: rand.New(rand.NewPCG(seed, 0)), network: transport.NewNetwork(), isMixed: isMixed,
		hidden: map[string]time.Time{}, sent: map[string]string{}, broken: map[string]string{},
	}
}

func (h *history) locked(f func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f()
}

// require records the first breach of a law. The caller holds the lock.
func (h *history) require(holds bool, law string, details ...any) {
	if !holds && h.broken[law] == "" {
		h.broken[law] = fmt.Sprint(h.step, ": ", details)
	}
}

func (h *history) steps() map[string]func() {
	return map[string]func(){
		"join":        h.grow,
		"replacement": func() { h.stopSome(1); h.grow() },
		"restarts":    func() { h.restart(func(*identity) {}) },
		"new tags":    func() { h.restart(func(id *identity) { id.meta = h.newText("m") }) },
		"upgrades":    func() { h.restart(func(id *identity) { id.version++ }) },
		"new names":   func() { h.restart(func(id *identity) { id.name = h.newText("n") }) },
		"moves":       func() { h.restart(func(id *identity) { id.addr = h.newAddr() }) },
		"update":      func() { h.pick().update(h.newText("m")) },
		"early tags":  h.updateAfterRejoin,
		"rejection":   func() { h.visit(h.newText("n"), oneOf(h, vetoed, filtered)) },
		"twin":        func() { h.visit(h.pick().name, h.newText("m")) },
		"partition":   h.partition,
		"outage":      h.outage,
		"loss":        h.loss,
		"idle":        h.idle,
	}
}

// play returns the laws that the history has broken, each with an example.
func (h *history) play() (broken map[string]string) {
	defer h.end()
	h.network.Break(network.Fault{Latency: minLatency, Delay: minLatency})
	time.Sleep(oneOf(h, 0, 58*time.Minute)) // nekton derives the first incarnation from the hour
	h.running = []*process{h.start(h.newIdentity())}
	for len(h.running) < initialSize {
		h.grow()
	}
	h.rest()
	steps := h.steps()
	for i := range stepsPerSeed {
		name := oneOf(h, slices.Sorted(maps.Keys(steps))...)
		h.locked(func() { h.step = fmt.Sprintf("step %d (%s)", i, name) })
		steps[name]()
		h.rest()
	}
	h.locked(func() { broken = maps.Clone(h.broken) })
	return broken
}

func (h *history) end() {
	for _, p := range h.running {
		p.stop(false)
	}
	time.Sleep(5 * time.Minute) // memberlist's goroutines outlast Shutdown
}

func oneOf[T any](h *history, choices ...T) T { return choices[h.rng.IntN(len(choices))] }

func (h *history) pick() *process { return oneOf(h, h.running...) }

func (h *history) shuffle() {
	h.rng.Shuffle(len(h.running), func(i, j int) { h.running[i], h.running[j] = h.running[j], h.running[i] })
}

func (h *history) newText(prefix string) string {
	h.serial++
	return fmt.Sprint(prefix, h.serial)
}

func (h *history) newAddr() string {
	h.serial++
	return fmt.Sprintf("10.0.%d.%d:7946", h.serial/200, 1+h.serial%200)
}

func (h *history) newIdentity() identity {
	return identity{name: h.newText("n"), addr: h.newAddr(), meta: h.newText("m")}
}

func (h *history) grow() { h.startTogether(h.newIdentity()) }

func (h *history) startTogether(ids ...identity) {
	var group sync.WaitGroup
	seed := h.pick()
	for _, id := range ids {
		p := h.start(id)
		h.running = append(h.running, p)
		group.Go(func() { p.join(seed) })
		time.Sleep(oneOf(h, 0, 10*time.Millisecond, 200*time.Millisecond))
	}
	group.Wait()
}

func (h *history) stopSome(count int) (ids []identity) {
	h.shuffle()
	for _, p := range h.running[:count] {
		p.stop(oneOf(h, true, false))
		ids = append(ids, p.identity)
	}
	h.running = h.running[count:]
	return ids
}

func (h *history) restart(change func(*identity)) {
	ids := h.stopSome(oneOf(h, 1, 2, 3))
	downtime := oneOf(h, 100*time.Millisecond, 3*time.Second, 15*time.Second, settleTime)
	if h.rng.IntN(10) == 0 { // hours are expensive to play
		downtime = 2 * time.Hour
	}
	time.Sleep(downtime)
	if h.rng.IntN(3) == 0 {
		h.grow() // this member has never heard of those that are down
	}
	for i := range ids {
		change(&ids[i])
	}
	h.startTogether(ids...)
}

// updateAfterRejoin restarts a member, which changes its metadata as soon as it has joined. Its peers then get the refutation of its
// departure and the update together. In a mixed cluster, it is the only member on memberlist, so no peer can correct the others.
func (h *history) updateAfterRejoin() {
	h.shuffle()
	for i, p := range h.running {
		if h.isMixed && !p.isDropIn {
			p.stop(true)
			h.running[i] = h.startOn(p.identity, true)
			h.running[i].join(h.running[(i+1)%len(h.running)])
			time.Sleep(5 * time.Second)
		}
	}

	old, peers := h.running[0], h.running[1:]
	old.stop(true)
	time.Sleep(oneOf(h, 3*time.Second, 15*time.Second))
	p := h.startOn(old.identity, false)
	h.running[0] = p
	p.join(peers[0])
	p.checkUpdateSpreads()
}

// cutOff separates some members from the others for a while, and returns them before that ends. One of them changes its metadata.
func (h *history) cutOff(count int, length time.Duration) []*process {
	h.shuffle()
	side := slices.Clone(h.running[:count])
	isInside := map[netip.Addr]bool{}
	for _, p := range side {
		isInside[netip.MustParseAddrPort(p.addr).Addr()] = true
	}
	h.locked(func() { h.calmFrom = time.Now().Add(length + settleTime) })
	time.AfterFunc(length, h.network.Cut(func(from, to netip.AddrPort) bool { return isInside[from.Addr()] != isInside[to.Addr()] }))
	time.Sleep(3 * time.Second)
	side[0].update(h.newText("m"))
	return side
}

// partition ends with calls of Join, which applications of memberlist need to heal.
func (h *history) partition() {
	length := oneOf(h, 20*time.Second, 90*time.Second, 5*time.Minute)
	side := h.cutOff(1+h.rng.IntN(len(h.running)/2), length)
	if length > time.Minute { // the side misses a departure, and a replacement follows
		last := len(h.running) - 1
		h.running[last].stop(oneOf(h, true, false))
		h.locked(func() { h.hidden[h.running[last].name] = h.calmFrom })
		h.running = h.running[:last]
		defer h.grow()
	}
	time.Sleep(length + 20*time.Second)
	for _, p := range side {
		p.join(h.running[len(side)])
	}
}

// outage has to heal without Join.
func (h *history) outage() {
	const length = 10 * time.Second
	began := time.Now()
	p := h.cutOff(1, length)[0]
	time.Sleep(length - time.Since(began))
	h.locked(func() { h.require(p.leaves == 0, "ten seconds without a network remove no peer", p, p.leaves) })
	time.Sleep(time.Minute) // a suspicion of memberlist can outlast the outage
	h.locked(func() {
		h.require(p.leaves <= len(h.running)/2, "most peers stay listed after such an outage", p, p.leaves)
	})
}

func (h *history) loss() {
	h.locked(func() { h.calmFrom = time.Now().Add(settleTime) })
	mend := h.network.Break(network.Fault{Lose: 0.2})
	time.Sleep(time.Minute)
	mend()
}

// visit runs a process that must not become a member.
func (h *history) visit(name, meta string) {
	p := h.start(identity{name: name, addr: h.newAddr(), meta: meta, isUnwelcome: true})
	p.join(h.pick())
	time.Sleep(time.Minute)
	p.stop(false)
}

func (h *history) idle() {
	length := oneOf(h, 10*time.Minute, 10*time.Minute, 70*time.Minute)
	time.Sleep(length)
	for _, p := range h.running {
		p.checkRates(length)
	}
}

// rest lets the cluster settle, and checks that it works.
func (h *history) rest() {
	time.Sleep(settleTime)
	h.shuffle()
	h.running[0].checkMessagesTo(h.running[1])
	for _, p := range h.running {
		p.checkAtRest()
	}
}
