package chaos

import (
	"slices"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

const (
	quickSeedRestarts feature   = "quick-seed-restarts"
	seedRejoins       invariant = "seed-rejoins"
)

// rejoinTime is how long a seed that has restarted may stay apart from its cluster.
const rejoinTime = 10 * time.Second

// Most seeds have a network fault near the restart, or a request that reveals the new process. These have neither.
func TestALoneSeedRejoinsUnderLoad(t *testing.T) {
	testkit.SkipIfShort(t)
	skipIfSeedsAreChosen(t)
	others := slices.DeleteFunc(workloads(), func(f feature) bool { return f == steadyValues })
	without := slices.Concat(others, networkFaults(), zoneFeatures(), featureList{sharding, together})
	total := newTally()
	for seed := uint64(1); seed <= 2; seed++ {
		total.add(t, simulate(t, selection{seed: seed, with: featureList{quickSeedRestarts, latency}, without: without}))
	}
	if total.checked[seedRejoins] == 0 {
		t.Error("no restart was checked")
	}
}

// enableSeedRestarts leaves the feature out of a run that excludes one of its ingredients.
func (p *planner) enableSeedRestarts() {
	if !slices.ContainsFunc(featureList{crashes, hostFailures, steadyValues}, p.excludes) {
		p.enable(featureList{quickSeedRestarts}, 0.2)
	}
}

// restartLoneSeed plans steady changes on all machines, during which the first machine restarts with only itself as a seed. It is mostly
// back before its peers have noticed, so no member misses it.
func (p *planner) restartLoneSeed(at time.Duration) time.Duration {
	const lead = 3 * time.Second
	seed := p.machines[0]
	how := pick(p, crash, hostFailure, hostFailure)
	stopAt := at + lead
	startAt := stopAt + p.between(0, 200*time.Millisecond)
	next := p.startup(startAt)
	next.isLoneSeed = true

	var peers []*process
	p.at(stopAt, func() {
		peers = nil
		if former := seed.process; former != nil {
			peers = slices.DeleteFunc(p.running(), func(peer *process) bool { return !peer.knows(former) })
		}
		p.stop(how, 0, seed)
	})
	p.at(startAt, func() { p.world.start(seed, next) })
	p.on(startAt+rejoinTime, seed, func(app *process) { app.locked(func() { p.checkRejoined(app, peers) }) })
	return p.share(at, p.machines, 4*len(p.machines), 0, lead+rejoinTime+time.Second)
}

// checkRejoined: on a healthy network, a restarted seed and the peers of its predecessor list each other.
func (w *world) checkRejoined(seed *process, peers []*process) {
	if !w.isRunning(seed, rejoinTime) || !w.wasHealthy(seed.began) {
		return
	}
	for _, peer := range peers {
		if w.isRunning(peer, 0) {
			m, isListed := peer.Member(seed.machine.name)
			hasRejoined := isListed && !seed.isSuccessorOf(m) && seed.lists(peer)
			w.check(seedRejoins, hasRejoined, "%s and %s are still apart %v after the restart", seed, peer, rejoinTime)
		}
	}
}
