package lease

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
)

// An adversary delays, reorders and loses the requests of candidates, and their answers. It aims at holders: every attempt is cut off
// from most voters after a few requests, often right after its election.
type adversary struct {
	ttl time.Duration

	mu       sync.Mutex // guards what follows
	random   *rand.Rand
	links    map[[2]string]link // by candidate and voter
	lifespan map[string]int     // by attempt: how many requests with a token reach a voter
	requests map[[2]string]int  // by attempt and voter: those requests so far
}

// A link keeps its delays for a while, so that a candidate has the same quorum for some rounds, and the next one another.
type link struct {
	there, back time.Duration
	isSpared    bool // it outlasts the lifespan of an attempt
	until       time.Time
}

func (a *adversary) upTo(ttls float64) time.Duration {
	return time.Duration(a.random.Float64() * ttls * float64(a.ttl))
}

func (a *adversary) newLink() link {
	l := link{isSpared: a.random.IntN(4) == 0, until: time.Now().Add(a.upTo(4))}
	switch a.random.IntN(10) {
	case 0, 1:
		l.there = a.upTo(0.45)
	case 2, 3:
		l.back = a.upTo(0.45)
	case 4:
		l.there, l.back = a.upTo(0.3), a.upTo(0.3)
	case 5:
		l.there = never
	case 6:
		l.there = rejected
	case 7:
		l.back = never
	}
	return l
}

func (a *adversary) route(from, voter string, r request) (there, back time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	l := a.links[[2]string{from, voter}]
	if time.Now().After(l.until) {
		l = a.newLink()
		a.links[[2]string{from, voter}] = l
	}
	if r.Number != 0 && r.Term != 0 {
		if _, ok := a.lifespan[r.To]; !ok {
			a.lifespan[r.To] = []int{0, 1, 1, 2, 3, 4, 8}[a.random.IntN(7)]
		}
		a.requests[[2]string{r.To, voter}]++
		if a.requests[[2]string{r.To, voter}] > a.lifespan[r.To] && !l.isSpared {
			return []time.Duration{never, rejected}[a.random.IntN(2)], 0
		}
	}
	switch a.random.IntN(20) { // a straggler
	case 0:
		l.there += a.upTo(1)
	case 1:
		l.back += a.upTo(1)
	}
	return l.there + a.upTo(0.001), l.back + a.upTo(0.001)
}

// A trial is a setting in which real candidates compete for a lease against the adversary.
type trial struct {
	voters  string
	drift   float64       // between the fastest and the slowest clock
	skew    time.Duration // between the wall clocks
	isBrief bool          // functions return at once, so that there are many tokens
	changes bool          // voters restart, and the list changes
}

// A contender is a process in a trial.
type contender struct {
	*nekton.Node
	stop  context.CancelFunc
	calls sync.WaitGroup
}

func (c *contender) Close() error {
	c.stop()
	c.Kill()
	c.calls.Wait()
	return nil
}

func (tr trial) run(t *testing.T, seed uint64, length time.Duration) *referee {
	names, random := []string{"a", "b", "c", "d", "e"}, rand.New(rand.NewPCG(seed, 0))
	judge := &referee{t: t, margin: 0.1 - tr.drift, nodes: map[string]*Leases{}}
	foe := &adversary{
		ttl: MaxTerm, random: rand.New(rand.NewPCG(seed, 1)),
		links: map[[2]string]link{}, lifespan: map[string]int{}, requests: map[[2]string]int{},
	}
	clocks := map[string]func() moment{}
	for i, rank := range random.Perm(len(names)) {
		skew := tr.skew * time.Duration(rank) / time.Duration(len(names)-1)
		speed := 1 + tr.drift*float64(random.IntN(2))
		steady, wall := clock{speed: speed}.read(), clock{ahead: aheadBy(skew)}.read() // NTP keeps the skew constant
		clocks[names[i]] = func() moment { return moment{steady().steady, wall().wall} }
	}
	voters := strings.Fields(tr.voters)
	c := nektontest.NewCluster(t, func(config nekton.Config) (*contender, error) {
		config.Voters, config.Timing = voters, nekton.WAN()
		node, err := nekton.Start(config)
		if err != nil {
			return nil, err
		}
		ctx, stop := context.WithCancel(context.Background())
		p, leases := &contender{Node: node, stop: stop}, newLeases(node, clocks[config.Name])
		leases.intercept(ctx.Done(), foe.route)
		judge.locked(func() { judge.nodes[config.Name] = leases })
		p.calls.Go(func() {
			for ctx.Err() == nil {
				ttl := MaxTerm - rand.N(MaxTerm/5)
				work := []time.Duration{0, 0, ttl / 2, 3 * ttl, 3 * ttl}[rand.IntN(5)]
				if tr.isBrief {
					work = 0
				}
				_ = leases.Hold(ctx, "job", ttl, judge.lead(config.Name, ttl, work))
			}
		})
		return p, nil
	}, names...)
	for end := time.Now().Add(length); time.Now().Before(end) && !t.Failed(); {
		time.Sleep(time.Minute)
		switch {
		case !tr.changes:
		case random.IntN(2) == 0:
			for _, i := range random.Perm(len(names))[:1+random.IntN(3)] { // within each other's quiet period
				c.Crash(names[i])
				c.Start(names[i])
				time.Sleep(time.Duration(random.Int64N(int64(MaxTerm / 2))))
			}
		default:
			voters = nil
			for _, i := range random.Perm(len(names))[:2+random.IntN(4)] {
				voters = append(voters, names[i])
			}
			if err := c.Running()[voters[0]].ChangeVoters(t.Context(), voters...); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.Running())) {
		_ = c.Stop(name) // unlike Crash, it waits for the last term, which the referee counts
	}
	return judge
}

// Terms never overlap, a context ends a tenth of the TTL before the next term, and tokens increase. The mutants of the candidate's timing
// and token arithmetic in internal/test/mutants show that the adversary is strong enough.
func TestRealCandidatesAreSafeAgainstAnAdversary(t *testing.T) {
	testkit.SkipIfShort(t)
	for name, trial := range map[string]trial{
		"three voters with clocks an hour apart": {voters: "a b c", skew: time.Hour},
		"four voters and brief terms":            {voters: "a b c d", skew: time.Hour, isBrief: true},
		"three voters and brief terms":           {voters: "a b c", skew: time.Hour, isBrief: true},
		"five voters with drifting clocks":       {voters: "a b c d e", skew: time.Hour, drift: 0.01},
		"voters that restart and change":         {voters: "a b c", skew: MaxTerm * 79 / 100, drift: 0.01, changes: true},
	} {
		for seed := range hours() / 2 {
			t.Run(fmt.Sprint(name, " ", seed), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					r := trial.run(t, seed, 12*time.Minute)
					t.Logf("%d terms, of which %d were lost", r.terms, r.lost)
					if !t.Failed() && (r.terms < 10 || r.lost < 3 && !trial.isBrief) {
						t.Error("the trial is too easy")
					}
				})
			})
		}
	}
}

// The first round of w is answered late, and its second arrives late. In between, its grants expire and b holds the lease.
func TestACandidateDoesNotUseATokenFromBeforeAnotherTerm(t *testing.T) {
	const ttl = MaxTerm
	elect(t, "a b c", "a b c w", func(e *election) {
		e.route(func(from, _ string, r request) (there, back time.Duration) {
			switch {
			case from != "w":
				return 0, 0
			case r.Term == pollTerm:
				return ttl / 5, 0
			case r.Number == 0:
				return 0, ttl * 79 / 100
			}
			return ttl * 44 / 100, 0
		})
		e.stand(ttl, "w")
		time.Sleep(ttl * 13 / 10)
		b := e.Running()["b"]
		err := b.Hold(e.ctx, "job", ttl, func(ctx context.Context, token int64) error { e.job.begin(ctx, "b", token); return nil })
		if time.Sleep(ttl); err != nil || e.job.holders != 1 {
			t.Errorf("%d holders, want only b: %v", e.job.holders, err)
		}
	})
}
