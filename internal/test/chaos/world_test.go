package chaos

import (
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
)

// seeds is how many machines are named in Config.Join.
const seeds = 2

// A world is one run: the machines, the network between them, and the operator. It also keeps the ground truth against which the
// invariants are checked. Only the goroutine of the test executes steps, so it may read without the lock what only steps write.
type world struct {
	history
	selection
	features               featureList
	machines               []*machine
	firstVoters            []string
	ttl                    time.Duration // of all leases
	fastestTrip, roundTrip time.Duration // the shortest and the longest round trip
	breaking               atomic.Bool   // connections break at any byte
	cluster                *nektontest.Cluster[nektontest.Program]
	launch                 func(nekton.Config) (nektontest.Program, error) // what the next host runs

	mu        sync.Mutex // guards what follows, and the changing fields of machines and processes
	faults    []*fault
	processes []*process // all that ever ran
	foreign   []*nekton.Node
	truth
}

// A machine is a member's place in the cluster. Its process comes and goes.
type machine struct {
	index            int
	name, host       string
	zone             string // changes only while no process runs
	hasSecondAddress bool
	process          *process // nil while none runs
	powerOn          func()   // not nil while the host has failed, and refuses nothing
	keyStep          int      // how many steps of key rotation it has made

	isClosing bool // its former process is shutting down
}

func (m *machine) String() string { return m.name }

func newWorld(t *testing.T, s selection) *world {
	w := &world{selection: s, truth: newTruth()}
	w.history = history{began: time.Now(), checked: map[invariant]int{}, diagnoses: map[string]time.Duration{}}
	w.cluster = nektontest.NewCluster(t, func(c nekton.Config) (nektontest.Program, error) {
		c.Network = breakingHost{c.Network.(host), &w.breaking}
		return w.launch(c)
	})
	return w
}

func (w *world) has(f feature) bool { return slices.Contains(w.features, f) }

// run executes the plan while the invariants are sampled, and then checks that the cluster recovers.
func (w *world) run() {
	steps := plan(w)
	w.note("%d nodes, voters %v, TTL %v, round trip %v to %v, with %v", len(w.machines), w.firstVoters, w.ttl, w.fastestTrip, w.roundTrip,
		w.features)
	for _, m := range w.machines {
		w.cluster.Host(m.host) // so that its name resolves from the start
		if m.hasSecondAddress {
			w.note("%s has the second address %v", m, w.cluster.AddAddress(m.host))
		}
	}
	w.addLatency()
	ctx, stop := context.WithCancel(context.Background())
	var sampler sync.WaitGroup
	sampler.Go(func() {
		for sleep(ctx, sampleEvery) {
			w.sample()
		}
	})
	if w.watched {
		sampler.Go(func() { w.watch(ctx) })
	}
	for _, s := range steps {
		time.Sleep(s.at - w.now())
		s.do()
	}
	w.checkRecovery()
	stop()
	sampler.Wait()
	w.stop(crash, 0, w.machines...)
	for _, p := range w.processes {
		_ = p.Close()
	}
	w.checkRequests()
	if w.watched {
		w.checkCauses()
	}
}

func (w *world) addLatency() {
	least, most := w.fastestTrip/2, w.roundTrip/2
	if !w.has(distantMachine) {
		w.cluster.Delay(nektontest.Link{}, least, most)
		return
	}
	w.cluster.Delay(nektontest.Link{}, least/8, most/8)
	w.cluster.Delay(nektontest.Link{To: w.lastMachine().host}, least-least/8, most-most/8)
}

func (w *world) lastMachine() *machine { return w.machines[len(w.machines)-1] }

// sleep reports whether ctx is still alive afterwards.
func sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// change applies a change of the ground truth. The times of the last disturbances cover the states before and after it.
func (w *world) change(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.noteDisturbances()
	f()
	w.noteDisturbances()
}

func (w *world) running() (list []*process) {
	for _, m := range w.machines {
		if m.process != nil {
			list = append(list, m.process)
		}
	}
	return list
}

// current returns the running processes that are not of the old release.
func (w *world) current() []*process { return slices.DeleteFunc(w.running(), (*process).isOld) }

// A startup is what the plan has drawn for one start of a process.
type startup struct {
	staleVoters  []string      // nil: the operator has kept the configuration up to date
	firstCheck   time.Duration // until the health check passes
	joinDeadline time.Duration // of its first call of WaitJoined
	perEvent     time.Duration // that its slow observer takes
	publishes    bool          // it calls Set right after Start
	old          bool          // it runs the old release
	isLoneSeed   bool          // its only seed is itself
}

func (w *world) start(m *machine, how startup) {
	if m.process != nil {
		return
	}
	m.restorePower()
	how.old = how.old && m != w.machines[0]
	voters := w.currentVoters()
	if how.staleVoters != nil {
		voters = how.staleVoters
	}
	p := newProcess(w, m, how, voters)
	w.launch = func(c nekton.Config) (nektontest.Program, error) {
		c.Name, c.Voters, c.Keys, c.Logger = m.name, voters, w.keys(m), slog.New(nodeLog{p})
		c.Zone = m.zone
		c.Join = w.seedsOf(m, how)
		return p, p.start(c)
	}
	p.note("starts on %s in zone %q with voters %v", m.host, m.zone, voters)
	w.change(func() {
		w.noteStart(voters)
		w.cluster.Start(m.host)
		m.process, w.processes = p, append(w.processes, p)
	})
	if how.publishes {
		p.set(0)
	}
}

// seedsOf returns Config.Join for a process.
func (w *world) seedsOf(m *machine, how startup) (hosts []string) {
	switch {
	case how.isLoneSeed:
		return []string{m.host}
	case w.has(seedless) && m == w.machines[0]:
		return nil
	}
	for _, seed := range w.machines[:seeds] {
		hosts = append(hosts, seed.host)
	}
	return hosts
}

// currentVoters is the list that most nodes have, which a careful operator writes into the configuration.
func (w *world) currentVoters() []string {
	best, votes := w.firstVoters, map[string]int{}
	for _, p := range w.running() {
		list := votersOf(p)
		votes[fmt.Sprint(list)]++
		if votes[fmt.Sprint(list)] > votes[fmt.Sprint(best)] {
			best = list
		}
	}
	return best
}

func votersOf(n node) []string {
	alive, missing := n.Voters()
	return slices.Sorted(slices.Values(append(alive, missing...)))
}

// An ending is how a process ends.
type ending string

const (
	crash       ending = "crashes"
	shutdown    ending = "shuts down"
	farewell    ending = "broadcasts and shuts down"
	hostFailure ending = "loses power"
)

// stop ends the processes of some machines. Shutdowns run concurrently, and call Close within spread.
func (w *world) stop(how ending, spread time.Duration, machines ...*machine) {
	graceful := how == shutdown || how == farewell
	var stopped []*machine
	var closing sync.WaitGroup
	for i, m := range machines {
		p := m.process
		if p == nil {
			continue
		}
		p.note("%s", how)
		w.change(func() {
			if !p.isOld() {
				w.checkRepair(p, w.now()-3*retention)
			}
			m.process, p.killed = nil, !graceful
			m.isClosing = graceful
			p.muted.Store(p.killed)
			w.noteStop(p)
		})
		if stopped = append(stopped, m); how == hostFailure {
			m.powerOn = w.cluster.Cut(nektontest.Link{To: m.host})
		}
		if graceful {
			closing.Go(func() {
				if time.Sleep(spread * time.Duration(i) / time.Duration(len(machines))); how == farewell {
					p.broadcast(newsTopic, 0)
				}
				p.note("has closed: %v", p.Close())
				w.change(func() { m.isClosing = false })
			})
		}
	}
	closing.Wait()
	for _, m := range stopped {
		w.cluster.Crash(m.host)
	}
}

func (m *machine) restorePower() {
	if m.powerOn != nil {
		m.powerOn()
		m.powerOn = nil
	}
}

// keys returns the keyring of a machine: (old), (old, new), (new, old), (new), and so on.
func (w *world) keys(m *machine) [][]byte {
	if !w.has(keyRotation) {
		return nil
	}
	key := func(i int) []byte { sum := sha256.Sum256([]byte{byte(i)}); return sum[:] }
	old, next := key(m.keyStep/3), key(m.keyStep/3+1)
	return [][][]byte{{old}, {old, next}, {next, old}}[m.keyStep%3]
}

func (w *world) advanceKeys(m *machine) {
	m.keyStep++
	if p := m.process; p != nil {
		p.note("makes step %d of key rotation", m.keyStep)
		err := p.SetKeys(w.keys(m)...)
		w.check(callsSucceed, err == nil, "%s: %v", p, err)
	}
}

// evict crashes the process of a machine, and moves the machine to a new address.
func (w *world) evict(m *machine) {
	w.stop(crash, 0, m)
	m.restorePower()
	w.change(func() { m.host = m.name + "-moved"; w.ratePaths() })
}

// startForeign starts another cluster with the default Config, one member of which gets the address of host. A foreign process
// with the former member's name cannot be told from it while it is alone, so it gets that name only if nothing can delay its join.
func (w *world) startForeign(host string, sameName bool) {
	name := "foreign-guest"
	if sameName && !slices.ContainsFunc(append(networkFaults(), latency), w.has) {
		name = host
	}
	w.note("another cluster starts, with %s at the former address of %s", name, host)
	for _, at := range [][2]string{{"foreign-seed", "foreign-seed"}, {name, host}} {
		w.launch = func(c nekton.Config) (nektontest.Program, error) {
			n, err := nekton.Start(nekton.Config{
				Name: at[0], Join: []string{"foreign-seed"}, Network: c.Network, Logger: c.Logger, Values: map[string]any{foreignKey: true},
			})
			w.change(func() { w.foreign = append(w.foreign, n) })
			return n, err
		}
		w.cluster.Start(at[1])
	}
}

// foreignKey is published by the members of the other cluster.
const foreignKey = "foreign"
