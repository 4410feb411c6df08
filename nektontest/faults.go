package nektontest

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/nekton-go/nekton/transport/network"
)

// step is how often RandomFaults checks the invariant.
const step = 100 * time.Millisecond

// Kinds is a set of the kinds of faults that [Cluster.RandomFaults] can inject.
type Kinds uint

// The kinds of faults.
const (
	Crashes           Kinds = 1 << iota // processes crash, and start again later
	Partitions                          // some hosts are partitioned from the rest
	PacketLoss                          // all links drop up to 30 % of their traffic
	Pauses                              // hosts are paused
	Restarts                            // processes restart gracefully, one after another
	Latency                             // round trips take up to 100 ms, everywhere or at one host
	BrokenLinks                         // the link between two hosts is cut
	OneWayCuts                          // a host cannot send, or cannot receive, on one link or on all
	BlockedProtocols                    // a firewall drops either UDP or TCP at one host, inbound or in both directions
	HostLoss                            // one host loses up to half of its traffic
	SilentConnections                   // the open connections of one host go silent
	MTUBlackHoles                       // large packets vanish at one host

	DefaultFaults = Crashes | Partitions | PacketLoss | Pauses
	GrayFaults    = Latency | BrokenLinks | OneWayCuts | BlockedProtocols | HostLoss | SilentConnections | MTUBlackHoles
	AllFaults     = DefaultFaults | Restarts | GrayFaults
)

// RandomFaults injects random, overlapping faults for the given duration: crashes and restarts, pauses, network partitions and
// packet loss, or the kinds in [Cluster.Faults]. It starts no application on hosts that were not running one. Faults that the test
// has injected on a [Link] stay in effect.
//
// The function law is the invariant, which is checked ten times per second. At the end RandomFaults heals its faults, waits for
// membership to converge, and checks it once more. If it returns an error, the test fails with the seed and the history of faults.
//
// The seed determines the fault schedule: what fails, where, when and for how long. It does not determine goroutine scheduling or
// the nodes' random choices, so reproducing a failure may take several runs with the same seed.
func (c *Cluster[P]) RandomFaults(seed uint64, duration time.Duration, law func() error) {
	c.t.Helper()
	f := &faults{rand: rand.New(rand.NewPCG(seed, 0)), began: time.Now(), hosts: slices.Sorted(maps.Keys(c.running))}
	check := func() {
		c.t.Helper()
		if err := law(); err != nil {
			c.t.Fatalf("seed %d, after %v: %v\n%s\nRun it again: go test -run '^%s$'",
				seed, f.now(), err, strings.Join(f.story, "\n"), strings.ReplaceAll(c.t.Name(), "/", "$/^"))
		}
	}
	var kinds []*fault
	for kind := Crashes; kind&AllFaults != 0; kind <<= 1 {
		if cmp.Or(c.Faults, DefaultFaults)&kind != 0 {
			kinds = append(kinds, &fault{kind: kind, next: f.upTo(calm)})
		}
	}
	for ; f.now() < duration; time.Sleep(step) {
		for _, k := range kinds {
			if f.now() < k.next {
				continue
			}
			if k.repair != nil {
				k.repair()
				k.repair, k.next = nil, f.now()+f.upTo(calm)
				continue
			}
			k.next = f.now() + f.lasts(k.kind)
			k.repair = c.fail(k.kind, f)
		}
		check()
	}
	for _, k := range kinds {
		if k.repair != nil {
			k.repair()
		}
	}
	f.note("all faults healed")
	c.WaitAgreed()
	check()
}

// calm is the longest time between two faults of one kind.
const calm = 5 * time.Minute

type fault struct {
	kind   Kinds
	next   time.Duration // when the fault begins or ends
	repair func()        // nil while the fault is inactive
}

// faults is the state of one call of RandomFaults.
type faults struct {
	rand  *rand.Rand
	began time.Time
	hosts []string // that may fail
	story []string
}

func (f *faults) now() time.Duration { return time.Since(f.began) }

func (f *faults) upTo(d time.Duration) time.Duration { return time.Duration(f.rand.Int64N(int64(d))) }

// lasts draws the duration of a fault.
func (f *faults) lasts(kind Kinds) time.Duration {
	switch {
	case kind&GrayFaults != 0:
		return f.upTo(2 * time.Minute) // nothing is down, so an operator is slow to notice
	case kind == Partitions:
		return f.mostlyShort(time.Minute)
	case kind == Pauses:
		return f.mostlyShort(30 * time.Second)
	}
	return f.mostlyShort(2 * time.Minute)
}

// mostlyShort returns a log-uniform duration of at most longest, because supervisors restart processes quickly and most partitions
// are brief.
func (f *faults) mostlyShort(longest time.Duration) time.Duration {
	return time.Duration(float64(longest) * math.Exp2(-10*f.rand.Float64()))
}

func (f *faults) note(format string, args ...any) {
	f.story = append(f.story, fmt.Sprintf("%10v  ", f.now())+fmt.Sprintf(format, args...))
}

// fail injects a fault, and returns a function that ends it.
func (c *Cluster[P]) fail(kind Kinds, f *faults) (repair func()) {
	some := slices.Clone(f.hosts)
	f.rand.Shuffle(len(some), func(i, j int) { some[i], some[j] = some[j], some[i] })
	if kind&GrayFaults != 0 {
		what, heal := c.degrade(kind, f, some[0], some[len(some)-1])
		f.note("%s", what)
		return func() { heal(); f.note("end: %s", what) }
	}
	if f.rand.IntN(10) > 0 { // otherwise it is all of them
		some = some[:1+f.rand.IntN(max(1, len(some)/2))]
	}
	slices.Sort(some)
	switch kind {
	case Crashes:
		for _, name := range some {
			c.Crash(name)
		}
		f.note("crash %v", some)
		return func() {
			f.note("start %v", some)
			for _, name := range some {
				c.Start(name)
			}
		}
	case Partitions:
		c.Split(some)
		f.note("partition %v from the rest", some)
		return func() { c.Split(); f.note("heal the partition") }
	case PacketLoss:
		share := 0.3 * f.rand.Float64()
		c.lose(network.Fault{Lose: share}) // TCP retransmits, so its data is only delayed
		f.note("drop %.0f%% of packets", 100*share)
		return func() { c.Lose(0); f.note("stop dropping packets") }
	case Restarts:
		for _, name := range some {
			if _, runs := c.running[name]; runs { // it may have crashed
				f.note("restart %s", name)
				c.Restart(name)
			}
		}
		return func() {}
	default:
		c.Pause(some...)
		f.note("pause %v", some)
		return func() { c.Pause(); f.note("resume") }
	}
}

// degrade injects a gray failure at a host, or between it and a peer, and describes it.
func (n *Network) degrade(kind Kinds, f *faults, host, peer string) (what string, heal func()) {
	l := Link{To: host}
	switch kind {
	case Latency:
		l = oneOf(f, l, Link{})
		most := f.upTo(50 * time.Millisecond).Round(time.Millisecond)
		return fmt.Sprintf("delay %v by %v to %v", l, most/2, most), n.Delay(l, most/2, most)
	case BrokenLinks:
		l.From = peer
	case OneWayCuts:
		l = oneOf(f, l, Link{From: host}, Link{From: peer, To: host})
		l.OneWay = true
	case BlockedProtocols:
		l.Only, l.OneWay = oneOf(f, UDP, TCP), oneOf(f, false, true)
		return fmt.Sprint("firewall ", l), n.Firewall(l)
	case HostLoss:
		share := 0.5 * f.rand.Float64()
		return fmt.Sprintf("drop %.0f%% on %v", 100*share, l), n.Drop(l, share)
	case SilentConnections:
		return fmt.Sprint("silence the open connections on ", l), n.Silence(l)
	case MTUBlackHoles:
		l.Only = oneOf(f, UDP, network.Everything) // MSS clamping spares TCP
		bytes := 512 + f.rand.IntN(800)
		return fmt.Sprintf("drop packets above %d bytes on %v", bytes, l), n.LimitMTU(l, bytes)
	}
	return fmt.Sprint("cut ", l), n.Cut(l)
}

func oneOf[T any](f *faults, choices ...T) T { return choices[f.rand.IntN(len(choices))] }
