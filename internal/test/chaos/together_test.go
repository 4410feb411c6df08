package chaos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/lease"
)

// The features of a sharded service in production, which each pass their own tests and fail where they meet. Any seed may draw each of
// them, and some seeds draw all.
//
// Their guarantees assume that nothing else goes wrong at the same time. So each is an episode that is played whatever the state of the
// cluster, and is judged only if it was the only disturbance.

const (
	together     feature = "together"      // switches on all of togetherFeatures, and what they need
	calmEpisodes feature = "calm-episodes" // the other faults wait until the episodes are over

	agents            feature = "agents" // the first voters, and their replacements, only call Vote
	agentRestarts     feature = "agent-restarts"
	agentReplacements feature = "agent-replacements"
	workerCrashes     feature = "worker-crashes"
	fullLeases        feature = "full-leases" // while a worker crashes, the voters hold all the leases that they can
	nestedRequests    feature = "nested-requests"
	loadedCloses      feature = "loaded-closes"
	distantMachine    feature = "distant-machine" // only the last machine has the full latency

	keyFailover           invariant = "key-failover"
	keyFailoverAtCapacity invariant = "key-failover/full-leases"
	callsKeptInRestart    invariant = "calls-kept/agent-restart"
	callsKeptInChange     invariant = "calls-kept/agent-replacement"
	closeAnswers          invariant = "close-answers"
)

func togetherFeatures() featureList {
	return featureList{agents, agentRestarts, agentReplacements, workerCrashes, fullLeases, nestedRequests, loadedCloses, distantMachine}
}

// With the faults of these features alone, one seed judges every episode.
func TestFeaturesWorkTogether(t *testing.T) {
	testkit.SkipIfShort(t)
	skipIfSeedsAreChosen(t)
	without := slices.Concat(hostFaults(), networkFaults(), workloads(), featureList{largeZones, zoneChanges, carrierFaults})
	without = slices.DeleteFunc(without, func(f feature) bool { return f == overloads })
	total := newTally()
	total.add(t, simulate(t, selection{seed: 1, with: featureList{together, calmEpisodes}, without: without}))
	for _, name := range []invariant{
		keyFailoverAtCapacity, callsKeptInRestart, callsKeptInChange, moveEnds, routeOnce, closeAnswers, closeFlushes,
	} {
		if total.checked[name] == 0 {
			t.Errorf("the case of %q never occurred", name)
		}
	}
}

func (p *planner) enableTogether() {
	p.enable(featureList{together}, 0.08)
	p.enable(featureList{calmEpisodes}, 0.6)
	if p.has(together) {
		p.enable(append(togetherFeatures(), sharding, latency, overloads, zones, zoneFaults), 1)
		return
	}
	p.enable(featureList{loadedCloses, distantMachine}, 0.2)
	if p.has(sharding) {
		p.enable(featureList{agents, nestedRequests}, 0.3)
		p.enable(featureList{workerCrashes}, 0.5)
	}
	if p.has(agents) {
		p.enable(featureList{agentRestarts, agentReplacements}, 0.5)
	}
}

// agentCount is enough to replace three voters by three others.
const agentCount = 6

func (w *world) isAgent(m *machine) bool { return w.has(agents) && m.index < agentCount }

// drawEpisodes plays each episode once, in any order, with time between them for the cluster to calm down.
func (p *planner) drawEpisodes() {
	p.drawFor("episodes")
	episodes := []activity{
		{feature: agentRestarts, draw: p.restartAgents},
		{feature: agentReplacements, draw: p.replaceAgents},
		{feature: workerCrashes, draw: p.crashWorker},
		{feature: loadedCloses, draw: p.closeUnderLoad},
		{feature: zoneFaults, draw: p.cutZone},
	}
	p.rand.Shuffle(len(episodes), func(i, j int) { episodes[i], episodes[j] = episodes[j], episodes[i] })
	at := lease.MaxTerm
	for _, e := range episodes {
		if p.drawFor(e.feature); p.has(e.feature) {
			at += calmTime + p.between(time.Second, 10*time.Second)
			at += e.draw(at)
		}
	}
	p.end = max(p.end, at)
	if at > lease.MaxTerm && p.has(calmEpisodes) {
		p.calmUntil, p.end = at, max(p.end, at+time.Minute)
	}
}

// earliest returns when the activity of a feature may begin. The workloads go on during the episodes, unless they move keys or voters.
func (p *planner) earliest(f feature) time.Duration {
	if slices.Contains(workloads(), f) && f != voterChanges {
		return 0
	}
	return p.calmUntil
}

// calmTime is how long nothing must have happened before an episode: as long as a network takes to be healthy again.
const calmTime = settling

// An episode is a disturbance whose outcome is judged if there was no other. Its methods need the world's lock.
type episode struct {
	w       *world
	began   time.Duration
	wasCalm bool
	upsets  int // the world's count, once the episode has made its own
}

func (w *world) beginEpisode(upsets int) *episode {
	lastUpset := max(w.lastChurn, w.lastChange, w.lastDrain, w.lastDisagree)
	isComplete := len(w.running()) == len(w.machines) && w.old == nil
	return &episode{w: w, began: w.now(), wasCalm: isComplete && w.since(lastUpset) > calmTime/2, upsets: w.upsets() + upsets}
}

// upsets counts the starts and stops of processes, the changes of voters and the drains.
func (w *world) upsets() int { return w.churns + w.changes + w.drains }

func (e *episode) wasAlone() bool {
	return e.wasCalm && e.w.upsets() == e.upsets && e.w.wasHealthy(e.began) && e.w.lastConflict < e.began-settling
}

// locked runs f with the world's lock.
func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *world) voterMachines() (voters, others []*machine) {
	list := w.currentVoters()
	for _, m := range w.machines {
		if slices.Contains(list, m.name) {
			voters = append(voters, m)
		} else {
			others = append(others, m)
		}
	}
	return voters, others
}

// keepsCalls judges an episode after a time in which a lost tenure would have shown.
func (p *planner) keepsCalls(at time.Duration, name invariant, e **episode) time.Duration {
	const watched = 15 * time.Second
	p.at(at+watched, func() {
		p.locked(func() {
			if *e != nil && (*e).wasAlone() {
				p.check(name, p.lastLostCall < (*e).began, "a call has ended with ErrLost at %v", p.lastLostCall)
			}
		})
	})
	return watched
}

// restartAgents crashes all voters but one, for up to 2 s.
func (p *planner) restartAgents(at time.Duration) time.Duration {
	down, next := pick(p, 2*time.Second, p.between(0, 2*time.Second)), p.startup(at)
	next.staleVoters = nil
	var victims []*machine
	var e *episode
	p.at(at, func() {
		voters, _ := p.voterMachines()
		victims = slices.DeleteFunc(voters[1:], func(m *machine) bool { return !p.isAgent(m) })
		if len(voters) == 3 && len(victims) > 0 {
			p.locked(func() { e = p.beginEpisode(2 * len(victims)) })
		}
		p.stop(crash, 0, victims...)
	})
	p.at(at+down, func() {
		for _, m := range victims {
			p.world.start(m, next)
		}
	})
	return p.keepsCalls(at, callsKeptInRestart, &e)
}

// replaceAgents changes the voters to three agents that are none.
func (p *planner) replaceAgents(at time.Duration) time.Duration {
	var e *episode
	p.on(at, p.machine(), func(app *process) {
		_, others := p.voterMachines()
		spare := slices.DeleteFunc(others, func(m *machine) bool { return !p.isAgent(m) })
		if len(spare) >= 3 {
			p.locked(func() { e = p.beginEpisode(1) })
			app.spawn(func() { app.changeVoters(namesOf(spare[:3]), patient) })
		}
	})
	return p.keepsCalls(at, callsKeptInChange, &e)
}

const failoverTime = 7 * time.Second

// crashWorker ends a member that is no voter and runs a key.
func (p *planner) crashWorker(at time.Duration) (lasts time.Duration) {
	name := keyFailover
	if p.has(fullLeases) {
		const filling = 3 * time.Second
		p.at(at, func() { p.standForLeases(filling + failoverTime) })
		p.at(at+filling-time.Second/2, p.takeAllGrants)
		name, lasts = keyFailoverAtCapacity, filling
	}
	how, key, next := pick(p, crash, hostFailure), p.rand.IntN(shardKeys), p.startup(at)
	var victims []*machine
	var e *episode
	p.at(at+lasts, func() {
		_, others := p.voterMachines()
		p.locked(func() {
			e = p.beginEpisode(1)
			running := p.checkKeyOwners()
			e.wasCalm = e.wasCalm && !slices.Contains(running[:shardKeys], nil)
			if c := running[key]; c != nil && slices.Contains(others, c.process.machine) {
				victims = []*machine{c.process.machine}
			}
		})
		p.stop(how, 0, victims...)
	})
	lasts += failoverTime
	p.at(at+lasts, func() {
		p.locked(func() {
			if len(victims) > 0 && e.wasAlone() {
				running := p.checkKeyOwners()
				idle := slices.Index(running[:shardKeys], nil)
				p.check(name, idle < 0, "key %d does not run %v after %s %s", idle, failoverTime, victims[0], how)
			}
		})
		for _, m := range victims {
			p.world.start(m, next)
		}
	})
	return lasts
}

// standForLeases has each voter stand for more leases than it can acquire at once.
func (w *world) standForLeases(lasts time.Duration) {
	const count = 200
	w.locked(func() { w.leasesFullUntil = w.now() + lasts + lease.MaxTerm })
	for _, p := range w.runningVoters() {
		p.note("stands for %d leases for %v", count, lasts)
		for i := range count {
			p.spawn(func() {
				ctx, cancel := context.WithTimeout(p.ctx, lasts)
				defer cancel()
				_ = p.leases.Hold(ctx, fmt.Sprint("job-", i), time.Second, func(ctx context.Context, _ int64) error {
					<-ctx.Done()
					return nil
				})
			})
		}
	}
}

// takeAllGrants leaves the voters no room for another lease, for lease.MaxTerm. Each sends itself the renewals of an imaginary holder,
// which costs far less than acquiring as many leases.
func (w *world) takeAllGrants() {
	const maxGrants, perBatch = 10_000, 250
	type renewal struct {
		Lease, To string
		Term      time.Duration
	}
	for _, p := range w.runningVoters() {
		p.note("has no room for another grant")
		p.spawn(func() {
			for batch := range maxGrants / perBatch {
				renewals := make([]renewal, perBatch)
				for i := range renewals {
					renewals[i] = renewal{fmt.Sprint(batch, "-", i), "holder", lease.MaxTerm}
				}
				body, _ := json.Marshal(map[string]any{"Voters": votersOf(p), "Renewals": renewals})
				_, _ = p.Ask(p.ctx, p.machine.name, "nekton/lease/renew", body)
			}
		})
	}
}

func (w *world) runningVoters() []*process {
	voters := w.currentVoters()
	return slices.DeleteFunc(w.current(), func(p *process) bool { return !slices.Contains(voters, p.machine.name) })
}

// closeUnderLoad shuts a member down while two others keep sending requests to it. One of them is the distant machine, if
// there is one.
func (p *planner) closeUnderLoad(at time.Duration) time.Duration {
	const warmUp = time.Second
	all := slices.DeleteFunc(p.shuffled(), func(m *machine) bool { return m == p.lastMachine() })
	target, callers := all[0], []*machine{all[1], p.lastMachine()}
	var e *episode
	var doubtful []*request
	load, stop := context.WithCancel(context.Background())
	for _, m := range callers {
		p.on(at, m, func(app *process) {
			app.spawn(func() {
				for sleep(load, 20*time.Millisecond) && app.ctx.Err() == nil {
					app.spawn(func() {
						if r := app.ask(target, fastTopic, patient); r != nil && errors.Is(r.err, nekton.ErrMaybeHandled) {
							app.locked(func() { doubtful = append(doubtful, r) })
						}
					})
				}
			})
		})
	}
	p.at(at+warmUp, func() {
		p.locked(func() { e = p.beginEpisode(1) })
		p.stop(shutdown, 0, target)
		stop()
	})
	p.at(at+warmUp+longestAsk, func() {
		p.locked(func() {
			if e.wasAlone() {
				p.check(closeAnswers, len(doubtful) == 0, "these requests are in doubt after the Close of %s: %v", target, doubtful)
			}
		})
	})
	p.start(at+warmUp+longestAsk, target)
	return warmUp + longestAsk
}
