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

// step is how often RandomFaults checks the law.
const step = 100 * time.Millisecond

// RandomFaults runs the programs for so long while hosts crash and start again, stand still, and the network is cut or loses
// packets, several of that at once. Hosts without a program stay as they are. It calls law ten times a second. At the end it repairs
// everything, waits until all agree, and calls law once more. If law returns an error, the test fails with the seed and with all that
// has happened.
//
// A seed repeats the faults: what fails, where, when and how long. It does not repeat the order in which goroutines run, nor what
// nodes choose at random, so a bug that a seed has found may need some more runs of that seed.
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
	next    time.Duration // when it begins or ends
	repair  func()        // nil: there is none at the moment
}

// faults are those of one run.
type faults struct {
	rand  *rand.Rand
	began time.Time
	hosts []string // that may fail
	story []string
}

func (f *faults) now() time.Duration { return time.Since(f.began) }

func (f *faults) upTo(d time.Duration) time.Duration { return time.Duration(f.rand.Int64N(int64(d))) }

// mostlyShort returns as many times between 1 and 2 seconds as between 1 and 2 minutes: a supervisor starts a process again at once, and
// few cuts last.
func (f *faults) mostlyShort(longest time.Duration) time.Duration {
	return time.Duration(float64(longest) * math.Exp2(-10*f.rand.Float64()))
}

func (f *faults) note(format string, args ...any) {
	f.story = append(f.story, fmt.Sprintf("%10v  ", f.now())+fmt.Sprintf(format, args...))
}

// fail begins a fault, and returns what ends it.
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
		c.lose(network.Fault{Lose: share}) // streams send again what is lost, and take longer
		f.note("drop %.0f%% of packets", 100*share)
		return func() { c.Lose(0); f.note("stop dropping packets") }
	default:
		c.Pause(some...)
		f.note("pause %v", some)
		return func() { c.Pause(); f.note("resume") }
	}
}
