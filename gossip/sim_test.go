package gossip_test

import (
	"context"
	cryptorand "crypto/rand"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/types"
)

// The files sim_*_test.go are one simulation, which checks a cluster against what really runs. A seed selects the settings, one of three
// plots, and the faults:
//
//	partitions   any faults and changes, which end in a clean partition; a model then gives each status    sim_faults, sim_model
//	migration    the same, while originals are replaced and rolled back
//	links        lasting faults of single links, under the assumptions of EXCLUSIVE_DOMAINS                 sim_links
//
// With even seeds, the applications of the first two plots also override statuses, values and known nodes: see sim_calls.
//
// In all plots, sim_audit checks every second that a node agrees with itself, and that it reads only values that were published. A failure
// prints the faults, and the command that repeats the run line for line. With -logs, it also prints the logs of the nodes.

var (
	firstSeed = flag.Uint64("seed", 0, "the first seed of TestSimulation; without it, the seeds of the gate run")
	seedCount = flag.Uint64("seeds", 1, "how many seeds it runs")
	showLogs  = flag.Bool("logs", false, "add the logs of the nodes to the history")
)

// scheduling is "fixed" if .ci/replay has built this binary with its overlay. Each run then gets a process of its own.
var scheduling string

// replayVariable switches that overlay on.
const replayVariable = "NEKTON_REPLAY"

func chosenSeeds() (seeds []uint64) {
	if *firstSeed == 0 {
		return []uint64{1, 3, 5, 6, 8, 7, 14, 19, 33, 45, 48, 120, 731082} // the last eight have found faults
	}
	for i := range *seedCount {
		seeds = append(seeds, *firstSeed+i)
	}
	return seeds
}

func TestSimulation(t *testing.T) {
	testkit.SkipIfShort(t)
	plots := []struct {
		name string
		play func(*trial)
	}{{"partitions", (*trial).playPartitions}, {"migration", (*trial).playMigration}, {"links", (*trial).playLinks}}
	for _, seed := range chosenSeeds() {
		plot := plots[seed%uint64(len(plots))]
		t.Run(fmt.Sprint(plot.name, "=", seed), func(t *testing.T) {
			switch {
			case scheduling != "fixed":
				simulate(t, seed, plot.play)
			case os.Getenv(replayVariable) == "":
				simulateInChild(t, seed, *showLogs)
			default:
				cryptorand.Reader = rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8)})
				simulate(t, seed, plot.play)
			}
		})
	}
}

func TestSimulationRepeats(t *testing.T) {
	if scheduling != "fixed" || *firstSeed != 0 {
		t.Skip("it needs the overlay of .ci/replay, and has a seed of its own")
	}
	history := func() []string {
		return regexp.MustCompile(`\d\d:\d\d:\d\d.*`).FindAllString(simulateInChild(t, 1, true), -1)
	}
	if first, second := history(), history(); len(first) == 0 || !slices.Equal(first, second) {
		t.Errorf("two runs of a seed differ:\n%s\n\n%s", strings.Join(first, "\n"), strings.Join(second, "\n"))
	}
}

func simulateInChild(t *testing.T, seed uint64, withLogs bool) (output string) {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute) // without preemption, a child that spins cannot time out by itself
	defer cancel()
	child := exec.CommandContext(ctx, os.Args[0], "-test.run=Simulation$", "-test.v",
		fmt.Sprint("-seed=", seed), fmt.Sprint("-logs=", withLogs))
	child.Env = append(os.Environ(), replayVariable+"=1", "GOMAXPROCS=1", "GOGC=off", "GOMEMLIMIT=off")
	b, err := child.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, b)
	}
	return string(b)
}

// A trial is one run of the simulation. Its goroutine injects the faults, and audits the nodes while it waits.
type trial struct {
	*sites
	rng     *rand.Rand
	calls   *rand.Rand // nil if the applications override nothing
	history testkit.Log

	names     []string
	usesNew   bool          // the nodes come from New instead of NewNode
	hasSeeds  bool          // all nodes are seeds
	heartbeat time.Duration // how often each process rewrites its record; zero means never
	sizes     [2]int        // of the records: see recordSize

	processes map[string]*process // the running process of each name
	twins     map[string]*process // replaced processes that still run, each on the host of its name and "-twin"
	isOld     map[string]bool     // the hosts that have libopenstorage/gossip installed
	published map[string]publication

	side     map[string]int
	lost     map[string]func() // the hosts that are lost, each with the function that brings it back
	hangUps  sync.Map          // the set of addresses behind a proxy that hangs up
	keySteps [][][]byte        // the remaining lists of a key rotation

	changed   chan struct{} // a node has reported an event
	nextAudit time.Time
	lastOld   time.Time // when an original was last running
}

func simulate(t *testing.T, seed uint64, plot func(*trial)) {
	playSites(t, func(s *sites) {
		r := &trial{
			sites: s, rng: rand.New(rand.NewPCG(seed, 0)), processes: map[string]*process{}, twins: map[string]*process{},
			isOld: map[string]bool{}, published: map[string]publication{}, lost: map[string]func(){}, changed: make(chan struct{}, 1),
		}
		defer func() {
			s.Logf("\n%sReplay: PACKAGE=gossip .ci/replay -run Simulation -seed %d", r.history.String(), seed)
			for name := range r.twins {
				r.stopTwin(name)
			}
		}()
		r.drawSettings()
		r.drawRecords(seed)
		r.drawCalls(seed)
		plot(r)
	})
}

func (r *trial) drawSettings() {
	r.provider = pick(r, types.QUORUM_PROVIDER_DEFAULT, types.QUORUM_PROVIDER_NOOP, types.QUORUM_PROVIDER_FAILURE_DOMAINS, exclusive)
	if r.oneIn(3) {
		r.config.ProbeInterval, r.config.GossipInterval = time.Second, 200*time.Millisecond
	}
	if r.oneIn(3) {
		r.config.Keys = [][]byte{testKey("first")}
	}
	r.usesNew = r.oneIn(3)
	r.hasSeeds = r.usesNew || r.oneIn(2)
	r.heartbeat = pick(r, 0, 0, 2*time.Second, 15*time.Second)
}

// startAll starts a process on every host.
func (r *trial) startAll() {
	r.note(r.names, r.provider, "period", r.intervals().ProbeInterval, "keys", len(r.config.Keys), "New", r.usesNew, "seeds", r.hasSeeds,
		"heartbeat", r.heartbeat, r.sizes)
	for _, name := range r.names {
		r.Host(name) // the name resolves from now on
	}
	for _, name := range r.names {
		r.restart(name)
	}
}

func pick[T any](r *trial, choices ...T) T { return choices[r.rng.IntN(len(choices))] }

func (r *trial) oneIn(n int) bool { return r.rng.IntN(n) == 0 }

func (r *trial) those(keep func(name string) bool) []string {
	return slices.DeleteFunc(slices.Clone(r.names), func(name string) bool { return !keep(name) })
}

// newNodes returns the names under which a node of this package runs.
func (r *trial) newNodes() []string { return slices.Sorted(maps.Keys(r.nodes)) }

func (r *trial) note(what ...any) {
	fmt.Fprint(&r.history, time.Now().Format("15:04:05.000 "), fmt.Sprintln(what...))
}

func (r *trial) fail(format string, args ...any) {
	r.Helper()
	r.note("check")
	r.Fatalf("violation: "+format, args...)
}

// wait lets time pass, with heartbeats and audits.
func (r *trial) wait(d time.Duration) { r.watch(d, func() {}) }

// watch is like wait, and also calls check after every event, so that it misses no brief violation.
func (r *trial) watch(d time.Duration, check func()) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		select {
		case <-r.changed:
		case <-time.After(min(time.Until(end), time.Until(r.nextAudit))):
		}
		synctest.Wait()
		check()
		if !time.Now().Before(r.nextAudit) {
			r.nextAudit = time.Now().Add(time.Second)
			r.audit()
			r.sendHeartbeats()
		}
	}
}
