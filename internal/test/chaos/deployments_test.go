package chaos

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/shard"
)

// The life of a sharded service with default settings. A quorum of the three voters stays healthy, and the workers are deployed, scaled and
// crashed. So availability is checked throughout, and not only after a fault.

const (
	keyStarts       invariant = "key-starts"
	healthyKeepKeys invariant = "healthy-keep-keys"
	deploymentGap   invariant = "deployment-gap"

	steadyKeys  = 24             // they are in every list, and never fail
	serviceKeys = steadyKeys + 4 // with Serve, the others come and go, and fail

	maxGap = 2 * time.Second // how long a client retries a request
)

func TestAServiceLivesThroughItsDeployments(t *testing.T) {
	testkit.SkipIfShort(t)
	runSeeds(t, selection{deployments: true})
}

// A service is one run. Only the goroutine of the test draws random numbers, and changes the list of workers.
type service struct {
	history
	network nektontest.Network
	random  *rand.Rand
	serves  bool // the workers call Serve, and not Run
	router  *pod
	voters  []*pod
	workers []*pod
	names   int // how many have been made up
	tasks   sync.WaitGroup

	mu         sync.Mutex // guards what follows, and the changing fields of pods
	pods       []*pod     // all that ever ran
	keys       [serviceKeys]serviceKey
	faulty     int  // how many members the current event crashes
	isSeamless bool // the current event must cost no request
}

func newService(seed uint64) *service {
	return &service{random: rand.New(rand.NewPCG(seed, 0)), history: history{began: time.Now(), checked: map[invariant]int{}}}
}

type serviceKey struct {
	runsOn    *pod // nil while it does not run
	ranOn     *pod // where it started last
	stopped   time.Duration
	token     int64
	owner     *pod // the healthy owner that has not started it, or nil
	waitsFrom time.Duration
}

// A pod is a process of the service.
type pod struct {
	podSpec
	node   *nekton.Node
	group  *shard.Group // nil for an agent
	stop   func()       // ends its part in the group, and waits for that
	began  time.Duration
	ended  bool // it has crashed, or begun to shut down
	killed bool
}

func (p *pod) isHealthy() bool { return !p.ended && !p.isSick }

type role string

const (
	worker role = "worker"
	router role = "router" // it only calls Join
	agent  role = "agent"  // it only calls Vote
)

type podSpec struct {
	name     string
	role     role
	isSick   bool          // its Check never passes
	stopTime time.Duration // of its calls
}

func (s *service) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func (s *service) upTo(d time.Duration) time.Duration {
	return time.Duration(s.random.Int64N(int64(d)))
}

// live plays two events. The first depends on the seed's remainder, so that a few seeds cover all.
func (s *service) live(seed uint64) {
	oneWay := s.upTo(25 * time.Millisecond)
	s.network.Delay(nektontest.Link{}, oneWay/2, oneWay)
	s.serves = seed%4 != 0
	if s.random.IntN(2) == 0 {
		s.note("no UDP gets from w1 to v0")
		s.network.Cut(nektontest.Link{From: "w1", To: "v0", OneWay: true, Only: nektontest.UDP})
	}
	votersRole := []role{worker, router, agent}[s.random.IntN(3)]
	for _, name := range []string{"v0", "v1", "v2"} {
		s.voters = append(s.voters, s.start(podSpec{name: name, role: votersRole}))
	}
	s.router = s.start(podSpec{name: "router", role: router})
	ctx, stop := context.WithCancel(context.Background())
	s.tasks.Go(func() {
		for sleep(ctx, time.Second/4) {
			s.locked(s.checkStarts)
		}
	})
	s.workers = s.scaleUp(3+s.random.IntN(3), false)
	time.Sleep(lease.MaxTerm + 10*time.Second)
	events := s.events()
	for _, e := range []event{events[seed%uint64(len(events))], events[s.random.IntN(len(events))]} {
		s.note("EVENT: %s; with Serve: %v", e.name, s.serves)
		s.locked(func() { s.isSeamless = s.serves && e.isDeployment })
		e.play()
		time.Sleep(time.Minute) // Grace, the longest settling time and the slowest call
		s.locked(func() {
			s.faulty = 0
			idle := slices.IndexFunc(s.keys[:steadyKeys], func(k serviceKey) bool { return k.runsOn == nil })
			s.check(everyKeyIsOwned, idle < 0, "key %d does not run", idle)
		})
	}
	stop()
	for _, p := range s.pods {
		s.crash(p)
	}
	s.tasks.Wait()
}

func (s *service) start(spec podSpec) *pod {
	s.note("starts %+v", spec)
	voters := []string{"v0", "v1", "v2"}
	c := nekton.Config{Name: spec.name, Join: voters, Voters: voters, Network: s.network.Host(spec.name)}
	c.Logger = slog.New(slog.DiscardHandler)
	if spec.isSick {
		c.Check = func(context.Context) error { return errors.New("no database") }
	}
	p := &pod{podSpec: spec, began: s.now()}
	var err error
	if p.node, err = nekton.Start(c); err != nil {
		panic(err)
	}
	if spec.role == agent {
		s.startVoting(p)
	} else {
		s.joinGroup(p)
	}
	s.locked(func() { s.pods = append(s.pods, p) })
	return p
}

func (s *service) crash(p *pod) {
	s.note("%s crashes", p.name)
	s.locked(func() {
		p.ended = true
		p.killed = true
		for i := range s.keys {
			if s.keys[i].runsOn == p {
				s.keys[i].runsOn = nil
			}
		}
	})
	p.node.Kill()
}

func (s *service) shutDown(pods ...*pod) {
	var closing sync.WaitGroup
	for _, p := range pods {
		s.note("%s shuts down", p.name)
		s.locked(func() { p.ended = true })
		closing.Go(func() {
			p.stop()
			_ = p.node.Close()
		})
	}
	closing.Wait()
}

// checkStart: a key has one owner and growing tokens, and does not start on a sick member while a healthy one runs keys.
func (s *service) checkStart(p *pod, name string, key *serviceKey, token int64) {
	if p.killed {
		return
	}
	s.note("key %s starts on %s with token %d", name, p.name, token)
	s.check(oneOwner, key.runsOn == nil, "key %s starts on %s while it runs elsewhere", name, p.name)
	isRestart := s.serves && key.ranOn == p && token == key.token
	s.check(keyTokensGrow, token > key.token || isRestart, "key %s starts on %s with token %d after %d", name, p.name, token, key.token)
	hasHealthyOwner := slices.ContainsFunc(s.keys[:], func(k serviceKey) bool { return k.runsOn != nil && k.runsOn.isHealthy() })
	s.check(healthyKeepKeys, !p.isSick || !hasHealthyOwner, "key %s starts on %s, whose Check has never passed", name, p.name)
	*key = serviceKey{runsOn: p, ranOn: p, token: token}
}

// checkStarts: a key whose owner is healthy starts within the bound of docs/internals/shard-safety.md, unless its previous call is still
// running. In a deployment with Serve, every key starts within maxGap.
func (s *service) checkStarts() {
	placement := s.router.group.Placement()
	for i := range steadyKeys {
		key := &s.keys[i]
		if s.isSeamless && key.runsOn == nil {
			s.check(deploymentGap, s.now()-key.stopped <= maxGap, "key %d has not run since %v", i, key.stopped)
		}
		owner := s.healthyOwner(placement, fmt.Sprint(i))
		if key.runsOn != nil {
			owner = nil
		}
		if owner != key.owner {
			key.owner = owner
			key.waitsFrom = s.now()
		}
		if owner == nil {
			continue
		}
		bound := time.Duration(10+6*s.faulty) * time.Second
		if hasJustStarted := key.waitsFrom-owner.began < bound; hasJustStarted {
			bound *= 2
		}
		waited := s.now() - key.waitsFrom
		s.check(keyStarts, waited <= bound, "key %d has waited for %v on %s, which is healthy", i, waited, owner.name)
	}
}

func (s *service) healthyOwner(placement *shard.Placement, key string) *pod {
	for _, owner := range placement.Owners(key, 1) {
		for _, p := range s.pods {
			if p.name == owner.Name && p.isHealthy() {
				return p
			}
		}
	}
	return nil
}
