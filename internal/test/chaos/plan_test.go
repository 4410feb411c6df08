package chaos

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/nekton-go/nekton/lease"
)

// A step is something that the operator, an application or the network does at a given time.
type step struct {
	at time.Duration
	do func()
}

// A planner draws all steps of a run before it begins, so that they depend on the seed alone. Each feature has random numbers of its
// own, so switching one off leaves the steps of the others as they are.
//
// Most faults do harm only together with a workload or another fault, at the same member and time. So half of all choices fall on a
// few machines and moments.
type planner struct {
	*world
	rand        *rand.Rand
	steps       []step
	end         time.Duration // no activity begins later
	calmUntil   time.Duration // until then, the episodes are the only disturbances
	hotMachines []*machine
	hotMoments  []time.Duration // in order
	lists       [][]string      // voter lists that were drawn, to come back to
}

// An activity draws one occurrence, and returns how long it lasts. The pause between two is at most about "every".
type activity struct {
	feature
	every time.Duration
	draw  func(at time.Duration) (lasts time.Duration)
}

// plan draws the cluster and its features into w, and returns the steps in order.
func plan(w *world) []step {
	p := &planner{world: w}
	p.drawFor("shares")
	workShare, hostShare, networkShare := pick(p, 0.4, 0.6, 0.8), pick(p, 0.1, 0.3, 0.5), pick(p, 0.03, 0.1, 0.2, 0.5)
	p.enable(workloads(), workShare)
	p.enable(featureList{sharding}, 0.2) // it doubles the cost of a seed
	p.enable(featureList{latency}, 0.85)
	p.enable(hostFaults(), hostShare)
	p.enableSeedRestarts()
	p.enable(networkFaults(), networkShare)
	p.enableTogether()
	p.enableZones()
	p.drawCluster()
	p.drawZones()
	p.drawEpisodes()
	for _, a := range slices.Concat(p.networkActivities(), p.hostActivities(), p.workActivities(), p.zoneActivities()) {
		p.drawFor(a.feature)
		for at := p.earliest(a.feature) + p.firstTime(a.every); w.has(a.feature) && at < p.end; {
			at = p.nextTime(at+a.draw(at), a.every)
		}
	}
	if p.drawFor(reusedAddress); w.has(reusedAddress) {
		p.reuseAddress(p.between(p.calmUntil+time.Second, p.end))
	}
	slices.SortStableFunc(p.steps, func(a, b step) int { return cmp.Compare(a.at, b.at) })
	return p.steps
}

// drawFor switches to the random numbers of a feature.
func (p *planner) drawFor(f feature) {
	p.rand = rand.New(rand.NewChaCha8([32]byte(fmt.Appendf(nil, "%020d%012d", p.seed, crc32.ChecksumIEEE([]byte(f))))))
}

func (p *planner) enable(features featureList, share float64) {
	for _, f := range features {
		p.drawFor("enable " + f)
		if (p.chance(share) || slices.Contains(p.with, f)) && !p.excludes(f) && !p.has(f) {
			p.features = append(p.features, f)
		}
	}
}

func (p *planner) drawCluster() {
	p.drawFor("cluster")
	size := pick(p, 3, 3, 4, 4, 5, 5, 6, 7, 8+p.rand.IntN(5)) + p.extraMachines()
	if p.has(agents) {
		size = max(size, agentCount+3)
	}
	for i := range size {
		name := fmt.Sprint("n", i)
		p.machines = append(p.machines, &machine{index: i, name: name, host: name, hasSecondAddress: p.chance(0.7) && p.has(secondAddress)})
	}
	p.end = p.between(time.Minute, 4*time.Minute)
	for _, i := range p.rand.Perm(len(p.machines))[:3] {
		p.hotMachines, p.hotMoments = append(p.hotMachines, p.machines[i]), append(p.hotMoments, p.between(0, p.end))
	}
	slices.Sort(p.hotMoments)
	p.firstVoters = p.voterList()
	if p.has(agents) {
		p.firstVoters = namesOf(p.machines[:3])
	}
	p.ttl = pick(p, time.Second, 3*time.Second, 5*time.Second, lease.MaxTerm)
	roundTrip := pick(p, 400*time.Microsecond, 4*time.Millisecond, p.between(0, 100*time.Millisecond), p.between(0, 100*time.Millisecond))
	if fastest := pick(p, roundTrip, roundTrip*4/5, roundTrip/4); p.has(latency) {
		p.fastestTrip, p.roundTrip = fastest, roundTrip
	}
	for _, m := range p.machines {
		at := p.mostlyShort(5 * time.Second)
		if !p.has(staggeredStart) {
			at = 0
		}
		p.start(at, m)
	}
}

// firstTime is often the very start, so that workload and faults also hit nodes that are still joining.
func (p *planner) firstTime(every time.Duration) time.Duration {
	return pick(p, 0, p.nextTime(0, every), p.nextTime(0, every))
}

func (p *planner) nextTime(after, every time.Duration) time.Duration {
	const spread = 10 * time.Second
	at := after + p.between(every/20, every)
	i := slices.IndexFunc(p.hotMoments, func(hot time.Duration) bool { return hot-spread > after && hot < after+every })
	if near := p.between(-spread, spread); p.chance(0.5) && i >= 0 {
		return p.hotMoments[i] + near
	}
	return at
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
	how := p.startup(at)
	p.at(at, func() { p.world.start(m, how) })
	p.on(at+p.mostlyShort(10*time.Second), m, (*process).probeReadiness)
}

func (p *planner) startup(at time.Duration) startup {
	how := startup{
		firstCheck: p.mostlyShort(20 * time.Second), joinDeadline: p.deadline(), perEvent: p.mostlyShort(time.Second),
		publishes: p.chance(0.75) && p.has(values),
		old:       p.chance(0.4) && p.old != nil, // a restart may be an upgrade or a rollback
	}
	if stale := pick(p, p.firstVoters, p.voterList()); p.chance(0.5) && p.has(staleConfigs) && at > 0 {
		how.staleVoters = stale
	}
	return how
}

// deadline returns the time limit of a blocking call: with short deadlines, often one that it misses.
func (p *planner) deadline() time.Duration {
	if short := p.mostlyShort(2 * time.Second); p.chance(0.5) && p.has(shortDeadlines) {
		return short
	}
	return patient
}

func (p *planner) machine() *machine { return p.shuffled()[0] }

// some returns between one and most machines.
func (p *planner) some(most int) []*machine { return p.shuffled()[:1+p.rand.IntN(most)] }

// shuffled returns all machines, half of the time with the hot ones first.
func (p *planner) shuffled() []*machine {
	all := slices.Clone(p.machines)
	p.rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	if p.chance(0.5) {
		slices.SortStableFunc(all, func(a, b *machine) int {
			return min(0, slices.Index(p.hotMachines, b)) - min(0, slices.Index(p.hotMachines, a))
		})
	}
	return all
}

func (p *planner) voterList() (names []string) {
	for _, i := range p.rand.Perm(len(p.machines))[:min(len(p.machines), pick(p, 1, 2, 3, 3, 3, 4, 5))] {
		names = append(names, p.machines[i].name)
	}
	slices.Sort(names)
	p.lists = append(p.lists, names)
	return names
}

func (p *planner) chance(share float64) bool { return p.rand.Float64() < share }

func (p *planner) between(least, most time.Duration) time.Duration {
	return least + time.Duration(p.rand.Float64()*float64(most-least))
}

// mostlyShort is log-uniform over four orders of magnitude.
func (p *planner) mostlyShort(longest time.Duration) time.Duration {
	return time.Duration(float64(longest) * math.Pow(10, -4*p.rand.Float64()))
}

func pick[T any](p *planner, choices ...T) T {
	return choices[int(p.rand.Float64()*float64(len(choices)))]
}
