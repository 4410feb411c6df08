package nektontest

import (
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

// RandomFaults injects random, overlapping faults for the given duration: crashes and restarts, pauses, network partitions and
// packet loss. It starts no application on hosts that were not running one.
//
// The function law is the invariant, which is checked ten times per second. At the end RandomFaults heals all faults, waits for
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
	kinds := []*fault{{longest: 2 * time.Minute}, {longest: time.Minute}, {longest: 2 * time.Minute}, {longest: 30 * time.Second}}
	for _, k := range kinds {
		k.next = f.upTo(calm)
	}
	for ; f.now() < duration; time.Sleep(step) {
		for i, k := range kinds {
			if f.now() < k.next {
				continue
			}
			if k.repair != nil {
				k.repair()
				k.repair, k.next = nil, f.now()+f.upTo(calm)
				continue
			}
			k.next = f.now() + f.mostlyShort(k.longest)
			k.repair = c.fail(i, f)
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
	longest time.Duration
	next    time.Duration // when the fault begins or ends
	repair  func()        // nil while the fault is inactive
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

// mostlyShort returns a log-uniform duration of at most longest, because supervisors restart processes quickly and most partitions
// are brief.
func (f *faults) mostlyShort(longest time.Duration) time.Duration {
	return time.Duration(float64(longest) * math.Exp2(-10*f.rand.Float64()))
}

func (f *faults) note(format string, args ...any) {
	f.story = append(f.story, fmt.Sprintf("%10v  ", f.now())+fmt.Sprintf(format, args...))
}

// fail injects a fault, and returns a function that ends it.
func (c *Cluster[P]) fail(kind int, f *faults) (repair func()) {
	some := slices.Clone(f.hosts)
	f.rand.Shuffle(len(some), func(i, j int) { some[i], some[j] = some[j], some[i] })
	if f.rand.IntN(10) > 0 { // otherwise it is all of them
		some = some[:1+f.rand.IntN(max(1, len(some)/2))]
	}
	slices.Sort(some)
	switch kind {
	case 0:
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
	case 1:
		c.Split(some)
		f.note("partition %v from the rest", some)
		return func() { c.Split(); f.note("heal the partition") }
	case 2:
		share := 0.3 * f.rand.Float64()
		c.lose(network.Fault{Lose: share}) // TCP retransmits, so its data is only delayed
		f.note("drop %.0f%% of packets", 100*share)
		return func() { c.Lose(0); f.note("stop dropping packets") }
	default:
		c.Pause(some...)
		f.note("pause %v", some)
		return func() { c.Pause(); f.note("resume") }
	}
}
