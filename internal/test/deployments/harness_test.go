package deployments

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/types"
)

// A deployment is one rollout of servers, and what was measured during it.
type deployment struct {
	rollout
	api, seeding   string
	size, clients  int
	kill, seedLast bool
	down           time.Duration // over a minute only for the batch of slot 0

	network nektontest.Network
	apart   spell // two ready nodes do not list each other
	blind   spell // a client lists no running server, although one is ready
	unready bool  // a batch has never become ready

	mu             sync.Mutex // guards what follows; only the test's goroutine writes running and began
	rng            *rand.Rand
	running        []*process // oldest first
	began          bool
	dials, lookUps int
	warnings       map[string]bool
}

type process struct {
	slot  int
	ip    netip.Addr
	ready chan struct{}
	lists func() []netip.Addr
	stop  func()
}

func (p *process) isReady() bool {
	select {
	case <-p.ready:
		return true
	default:
		return false
	}
}

// A spell measures how long a condition holds without a break.
type spell struct{ now, longest time.Duration }

func (s *spell) note(holds bool) {
	s.now += tick
	if !holds {
		s.now = 0
	}
	s.longest = max(s.longest, s.now)
}

func (d *deployment) play(t *testing.T) {
	d.warnings = map[string]bool{}
	d.network.Delay(nektontest.Link{}, 200*time.Microsecond, 2*time.Millisecond)
	t.Cleanup(func() { d.stop(slices.Clone(d.running)) })
	warmUp := 7*time.Second + time.Duration(d.rng.Int64N(int64(30*time.Second))) // any phase of the turns and the look-ups
	for slot := range d.size + d.clients {
		d.start(t, slot, 0)
		time.Sleep(330 * time.Millisecond)
	}
	time.Sleep(warmUp)
	if !d.watch(timeout, d.isWhole) {
		t.Fatal("the cluster has not formed")
	}
	d.locked(func() {
		d.began = true
		d.apart, d.blind = spell{}, spell{}
		d.dials, d.lookUps = 0, 0
		clear(d.warnings)
	})
	old := slices.Clone(d.running[:d.size])
	if d.seedLast {
		slices.Reverse(old)
	}
	for batch := range slices.Chunk(old, d.batch) {
		if !d.surge {
			d.stop(batch)
			if d.down < time.Minute || slices.ContainsFunc(batch, func(p *process) bool { return p.slot == 0 }) {
				d.watch(d.down, nil)
			}
		}
		for _, p := range batch {
			d.start(t, p.slot, 1)
			d.watch(tick, nil)
		}
		d.unready = !d.watch(timeout, d.allReady)
		if d.unready {
			return
		}
		d.watch(500*time.Millisecond, nil)
		if d.surge {
			d.stop(batch)
		}
	}
	d.watch(timeout, d.isWhole)
	d.watch(11*time.Second, nil) // for late warnings
}

func (d *deployment) allReady() bool {
	return !slices.ContainsFunc(d.running, func(p *process) bool { return !p.isReady() })
}

func (d *deployment) isWhole() bool { return d.allReady() && d.apart.now == 0 }

// watch measures until the time is over, or done is true.
func (d *deployment) watch(most time.Duration, done func() bool) bool {
	for range most / tick {
		time.Sleep(tick)
		apart, blind := false, false
		for _, p := range d.running {
			list := p.lists()
			couldHave, has := false, false
			for _, q := range d.running {
				isListed := slices.Contains(list, q.ip)
				apart = apart || (p != q && p.isReady() && q.isReady() && !isListed)
				if q.slot < d.size {
					couldHave = couldHave || q.isReady()
					has = has || isListed
				}
			}
			blind = blind || (p.slot >= d.size && couldHave && !has)
		}
		d.apart.note(apart)
		d.blind.note(blind)
		if done != nil && done() {
			return true
		}
	}
	return false
}

func (d *deployment) stop(batch []*process) {
	var wg sync.WaitGroup
	for _, p := range batch {
		d.locked(func() { d.running = slices.DeleteFunc(d.running, func(q *process) bool { return q == p }) })
		wg.Go(p.stop)
	}
	wg.Wait()
}

func (d *deployment) start(t *testing.T, slot, version int) {
	name, machine := fmt.Sprint("slot", slot), fmt.Sprint("slot", slot)
	if d.newName {
		name += fmt.Sprint("v", version)
	}
	if d.newAddr {
		machine += fmt.Sprint("v", version)
	}
	p := &process{slot: slot, ip: d.ipOf(machine), ready: make(chan struct{})}
	d.locked(func() { d.running = append(d.running, p) })
	config := nekton.Config{
		Name: name, Join: seedings[d.seeding](slot, d.size), Network: host{d.network.Host(machine), d}, Logger: slog.New(logbook{d}),
	}
	for i, seed := range config.Join {
		if strings.HasPrefix(seed, "slot") && !d.newAddr && d.api == "nekton" {
			config.Join[i] = d.ipOf(seed).String()
		}
	}
	if d.seeding == "discover" {
		config.Discover = func(context.Context) (addrs []string, _ error) {
			for _, ip := range d.lookUp("ready") {
				addrs = append(addrs, ip.String())
			}
			return addrs, nil
		}
	}
	if d.api == "gossip" {
		d.startGossip(t, p, config)
		return
	}
	n, err := nekton.Start(config)
	if err != nil {
		t.Fatal(err)
	}
	p.stop = n.Kill
	if !d.kill {
		p.stop = func() { _ = n.Close() }
	}
	p.lists = func() (ips []netip.Addr) {
		for m := range n.EachMember() {
			ips = append(ips, m.Addr.Addr())
		}
		return ips
	}
	go func() {
		if n.WaitJoined(t.Context()) == nil {
			close(p.ready)
		}
	}()
}

// startGossip starts a node that knows all slots from UpdateCluster. It is ready when Start has returned.
func (d *deployment) startGossip(t *testing.T, p *process, c nekton.Config) {
	n, err := gossip.NewNode(gossip.Config{Name: types.NodeId(c.Name), Listen: p.ip.String() + ":7946", Network: c.Network, Logger: c.Logger})
	if err != nil {
		t.Fatal(err)
	}
	known, seeds := map[types.NodeId]types.NodeUpdate{}, map[types.NodeId]types.GossipNodeConfiguration{}
	for i, name := range slots(0, d.size+d.clients) {
		known[types.NodeId(name)] = types.NodeUpdate{Addr: name + ":7946", QuorumMember: i < d.size}
	}
	for _, name := range c.Join {
		seeds[types.NodeId(name)] = types.GossipNodeConfiguration{KnownUrl: name + ":7946"}
	}
	n.UpdateCluster(known)
	p.stop = func() { _ = n.Stop(time.Second) }
	p.lists = func() (ips []netip.Addr) {
		for _, ip := range n.GetNodes() {
			ips = append(ips, netip.MustParseAddr(ip))
		}
		return ips
	}
	go func() { _ = n.Start(types.GossipStartConfiguration{Nodes: seeds}); close(p.ready) }()
}

// lookUp is a name server without a cache. The name of a slot stands for its fixed address, or else for its running processes.
func (d *deployment) lookUp(name string) (ips []netip.Addr) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.lookUps++
	if strings.HasPrefix(name, "slot") && !d.newAddr {
		return []netip.Addr{d.ipOf(name)}
	}
	for _, p := range d.running {
		isServing := name == "servers" || (name == "ready" && (p.isReady() || !d.began))
		if name == "everyone" || name == fmt.Sprint("slot", p.slot) || (p.slot < d.size && isServing) {
			ips = append(ips, p.ip)
		}
	}
	return ips
}

func (d *deployment) ipOf(machine string) netip.Addr {
	ips, _ := d.network.Host(machine).(interface {
		LookupNetIP(context.Context, string, string) ([]netip.Addr, error)
	}).LookupNetIP(context.Background(), "ip", machine)
	return ips[0]
}

func (d *deployment) locked(f func()) { d.mu.Lock(); defer d.mu.Unlock(); f() }

// A host adds the name server and the balancer to the in-memory network.
type host struct {
	nekton.Network
	d *deployment
}

func (h host) LookupNetIP(_ context.Context, _, name string) ([]netip.Addr, error) {
	if ips := h.d.lookUp(name); len(ips) > 0 {
		return ips, nil
	}
	return nil, &net.DNSError{Err: "no such host", Name: name, IsNotFound: true}
}

func (h host) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	var backend string
	h.d.locked(func() {
		h.d.dials++
		servers := slices.DeleteFunc(slices.Clone(h.d.running), func(p *process) bool { return p.slot >= h.d.size })
		if addr == balancer && len(servers) > 0 {
			backend = pick(h.d.rng, servers...).ip.String() + ":7946"
		}
	})
	return h.Network.Dial(ctx, network, cmp.Or(backend, addr))
}

// A logbook collects the messages of warnings.
type logbook struct{ d *deployment }

func (l logbook) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelWarn }
func (l logbook) WithAttrs([]slog.Attr) slog.Handler               { return l }
func (l logbook) WithGroup(string) slog.Handler                    { return l }
func (l logbook) Handle(_ context.Context, r slog.Record) error {
	l.d.locked(func() { l.d.warnings[r.Message] = true })
	return nil
}

func slots(from, to int) (names []string) {
	for i := from; i < to; i++ {
		names = append(names, fmt.Sprint("slot", i))
	}
	return names
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }
