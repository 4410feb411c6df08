//go:build go1.25

package chaos

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/nekton-go/nekton/lease"
)

// A feature is a part of the workload or a kind of fault. Each seed switches some of them off.
type feature string

const (
	staggeredStart feature = "staggered start"
	seedless       feature = "seedless first node"
	values         feature = "values"
	broadcasts     feature = "broadcasts"
	requests       feature = "requests"
	holds          feature = "single holds"
	campaigns      feature = "campaigns"
	voterChanges   feature = "voter changes"
	keyRotation    feature = "key rotation"
	healthChecks   feature = "health checks"
	doctor         feature = "doctor"

	latency           feature = "latency"
	crashes           feature = "crashes"
	shutdowns         feature = "shutdowns"
	hostFailures      feature = "host failures"
	partitions        feature = "partitions"
	packetLoss        feature = "packet loss"
	pauses            feature = "pauses"
	brokenConnections feature = "broken connections"
	staleConfigs      feature = "stale configs"
	reusedAddress     feature = "reused address"
)

// A step is something that the operator, an application or the network does at a given time.
type step struct {
	at time.Duration
	do func()
}

// A planner draws all steps of a run before it begins, so that they depend on the seed alone.
type planner struct {
	*world
	rand  *rand.Rand
	steps []step
	lists [][]string // voter lists that were drawn, to come back to
}

// plan draws the cluster and its features into w, and returns the steps in order.
func plan(w *world) []step {
	p := &planner{world: w, rand: rand.New(rand.NewPCG(w.seed, 0))}
	// An activity draws one occurrence, and returns how long it lasts. The pause between two is at most about "every".
	activities := []struct {
		feature
		every time.Duration
		draw  func(at time.Duration) (lasts time.Duration)
	}{
		{values, 10 * time.Second, p.set}, {broadcasts, 20 * time.Second, p.broadcast}, {requests, 40 * time.Second, p.ask},
		{holds, 30 * time.Second, p.hold}, {campaigns, time.Minute, p.campaign}, {voterChanges, 40 * time.Second, p.changeVoters},
		{keyRotation, time.Minute, p.rotateKey}, {doctor, time.Minute, p.doctor},
		{crashes, 2 * time.Minute, p.outage(crash)}, {shutdowns, 2 * time.Minute, p.outage(shutdown)},
		{hostFailures, 2 * time.Minute, p.outage(hostFailure)}, {partitions, 2 * time.Minute, p.partition},
		{packetLoss, 2 * time.Minute, p.lose}, {pauses, 2 * time.Minute, p.pause}, {brokenConnections, 2 * time.Minute, p.breakConnections},
	}
	workShare, faultShare := pick(p, 0.4, 0.6, 0.9), pick(p, 0.1, 0.3, 0.7)
	for _, f := range []feature{
		staggeredStart, seedless, values, broadcasts, requests, holds, campaigns, voterChanges, keyRotation, healthChecks, doctor,
	} {
		p.enable(f, workShare)
	}
	for _, f := range []feature{
		latency, crashes, shutdowns, hostFailures, partitions, packetLoss, pauses, brokenConnections, staleConfigs, reusedAddress,
	} {
		p.enable(f, faultShare)
	}
	p.drawCluster()
	end := p.between(time.Minute, 4*time.Minute)
	for _, a := range activities {
		for at := p.firstTime(a.every); w.has(a.feature) && at < end; {
			at += a.draw(at) + p.between(a.every/20, a.every)
		}
	}
	if w.has(reusedAddress) {
		p.reuseAddress(p.between(time.Second, end))
	}
	slices.SortStableFunc(p.steps, func(a, b step) int { return cmp.Compare(a.at, b.at) })
	return p.steps
}

func (p *planner) enable(f feature, share float64) {
	if p.rand.Float64() < share && (p.old == nil || !slices.Contains(p.old.lacks, f)) {
		p.features = append(p.features, f)
	}
}

func (p *planner) drawCluster() {
	for i := range 3 + p.rand.IntN(5) {
		p.machines = append(p.machines, &machine{name: fmt.Sprint("n", i), host: fmt.Sprint("n", i)})
	}
	p.firstVoters = p.voterList()
	p.ttl = pick(p, time.Second, 3*time.Second, 5*time.Second, lease.MaxTerm)
	if p.has(latency) {
		p.links.latency = pick(p, 200*time.Microsecond, 2*time.Millisecond)
	}
	for _, m := range p.machines {
		at := time.Duration(0)
		if p.has(staggeredStart) {
			at = p.mostlyShort(5 * time.Second)
		}
		p.start(at, m)
	}
}

// firstTime is often the very start, so that workload and faults also hit nodes that are still joining.
func (p *planner) firstTime(every time.Duration) time.Duration {
	return pick(p, 0, p.between(0, every), p.between(0, every))
}

func (p *planner) at(at time.Duration, do func()) { p.steps = append(p.steps, step{at, do}) }

// on plans something for the application on a machine, which is skipped if no process runs there then.
func (p *planner) on(at time.Duration, m *machine, do func(*process)) {
	p.at(at, func() {
		if m.process != nil {
			do(m.process)
		}
	})
}

func (p *planner) start(at time.Duration, m *machine) {
	how := startup{firstCheck: p.mostlyShort(20 * time.Second), publishes: p.has(values) && p.rand.IntN(4) > 0}
	how.old = p.old != nil && m != p.machines[0] && p.rand.IntN(5) < 2 // a restart may be an upgrade or a rollback
	if p.has(staleConfigs) && at > 0 && p.rand.IntN(2) == 0 {
		how.staleVoters = pick(p, p.firstVoters, p.voterList())
	}
	p.at(at, func() { p.world.start(m, how) })
	p.on(at+p.mostlyShort(10*time.Second), m, (*process).probeReadiness)
}

func (p *planner) set(at time.Duration) time.Duration {
	size := pick(p, 0, 0, 0, 500, 20_000)
	p.on(at, p.machine(), func(app *process) { app.set(size) })
	return 0
}

func (p *planner) broadcast(at time.Duration) time.Duration {
	m, count, pause := p.machine(), 1+p.rand.IntN(20), pick(p, 0, 10*time.Millisecond, 300*time.Millisecond)
	for i := range count {
		p.on(at+time.Duration(i)*pause, m, (*process).broadcast)
	}
	return 0
}

// ask plans a burst from some nodes to one, and single requests between other pairs, which the burst must not delay.
func (p *planner) ask(at time.Duration) time.Duration {
	to, topic, count := p.machine(), pick(p, fastTopic, slowTopic), pick(p, 1, 1, 3, 10, 10, 30, 30, 100, 100, 900)
	for _, from := range p.some(2) {
		p.on(at, from, func(app *process) { app.ask(to, topic, count) })
		other := p.machine()
		p.on(at+p.mostlyShort(5*time.Second), from, func(app *process) { app.ask(other, fastTopic, 1) })
	}
	return 0
}

func (p *planner) hold(at time.Duration) time.Duration {
	name, keep := pick(p, "leader", "leader", "backup"), p.mostlyShort(2*time.Minute)
	p.on(at, p.machine(), func(app *process) { app.campaign(name, time.Minute, keep, false) })
	return 0
}

func (p *planner) campaign(at time.Duration) time.Duration {
	lasts, keep := p.between(20*time.Second, 3*time.Minute), pick(p, time.Hour, time.Hour, 5*time.Second, 100*time.Millisecond)
	for _, m := range p.some(3) {
		p.on(at+p.mostlyShort(20*time.Second), m, func(app *process) { app.campaign("leader", lasts, keep, true) })
	}
	return lasts / 2
}

func (p *planner) changeVoters(at time.Duration) time.Duration {
	list := p.voterList()
	if p.rand.IntN(2) == 0 {
		list = pick(p, p.lists...)
	}
	p.on(at, p.machine(), func(app *process) { app.changeVoters(list) })
	return 0
}

// rotateKey follows the documented three steps, each of which reaches the nodes at different times.
func (p *planner) rotateKey(at time.Duration) time.Duration {
	const perStep = 3 * time.Second
	for i := range 3 {
		for _, m := range p.machines {
			p.at(at+time.Duration(i)*perStep+p.between(0, perStep/2), func() { p.advanceKeys(m) })
		}
	}
	return 3 * perStep
}

func (p *planner) doctor(at time.Duration) time.Duration {
	p.on(at, p.machine(), func(app *process) { app.spawn(app.diagnose) })
	return 0
}

func (p *planner) outage(how ending) func(time.Duration) time.Duration {
	return func(at time.Duration) time.Duration {
		lasts := pick(p, p.mostlyShort(10*time.Second), p.between(0, 90*time.Second))
		for _, m := range p.some(pick(p, 1, 1, 2, len(p.machines))) {
			p.at(at, func() { p.stop(m, how) })
			p.start(at+pick(p, lasts, p.between(0, lasts+1)), m)
		}
		return lasts
	}
}

// networkFault plans a fault that is described by changing the state of the network, and by changing it back.
func (p *planner) networkFault(at, longest time.Duration, begin, end func(*faults)) time.Duration {
	lasts := pick(p, p.mostlyShort(longest), p.between(0, longest))
	p.at(at, func() { p.changeFaults(begin) })
	p.at(at+lasts, func() { p.changeFaults(end) })
	return lasts
}

func (p *planner) partition(at time.Duration) time.Duration {
	side := p.some(len(p.machines) - 1)
	return p.networkFault(at, time.Minute, func(f *faults) { f.side = side }, func(f *faults) { f.side = nil })
}

func (p *planner) lose(at time.Duration) time.Duration {
	share := 0.3 * p.rand.Float64()
	return p.networkFault(at, time.Minute, func(f *faults) { f.loss = share }, func(f *faults) { f.loss = 0 })
}

func (p *planner) pause(at time.Duration) time.Duration {
	paused := p.some(2)
	return p.networkFault(at, 30*time.Second, func(f *faults) { f.paused = paused }, func(f *faults) { f.paused = nil })
}

func (p *planner) breakConnections(at time.Duration) time.Duration {
	return p.networkFault(at, 30*time.Second, func(f *faults) { f.breaking = true }, func(f *faults) { f.breaking = false })
}

// reuseAddress crashes a node that is no seed, and gives its address to a process of another cluster. The node comes back elsewhere.
func (p *planner) reuseAddress(at time.Duration) {
	m, pause, sameName := pick(p, p.machines[seeds:]...), p.mostlyShort(time.Minute), p.rand.IntN(2) == 0
	p.at(at, func() { p.evict(m) })
	p.at(at+pause, func() { p.startForeign(m.name, sameName) })
	p.start(at+p.between(0, time.Minute), m)
}

func (p *planner) machine() *machine { return pick(p, p.machines...) }

// some returns between one and most machines.
func (p *planner) some(most int) (chosen []*machine) {
	for _, i := range p.rand.Perm(len(p.machines))[:1+p.rand.IntN(most)] {
		chosen = append(chosen, p.machines[i])
	}
	return chosen
}

func (p *planner) voterList() (names []string) {
	for _, i := range p.rand.Perm(len(p.machines))[:min(len(p.machines), pick(p, 1, 2, 3, 3, 3, 4, 5))] {
		names = append(names, p.machines[i].name)
	}
	slices.Sort(names)
	p.lists = append(p.lists, names)
	return names
}

func (p *planner) between(least, most time.Duration) time.Duration {
	return least + time.Duration(p.rand.Int64N(int64(most-least)))
}

// mostlyShort is log-uniform over four orders of magnitude.
func (p *planner) mostlyShort(longest time.Duration) time.Duration {
	return time.Duration(float64(longest) * math.Pow(10, -4*p.rand.Float64()))
}

func pick[T any](p *planner, choices ...T) T { return choices[p.rand.IntN(len(choices))] }
