package shard

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/nektontest"
)

// margin is the longest that a call may take to return when its member is cut off.
const margin = ttl/10 - time.Millisecond

// An adversary delays and refuses the requests that voters get, and delays their responses. Gossip and leases work, so rosters are issued
// as early as the censuses allow.
type adversary struct {
	mu      sync.Mutex // guards what follows
	random  *rand.Rand
	routes  map[[2]string]route // by sender and voter
	victims map[string]bool     // the members whose requests are all refused
}

// A route keeps its delays for a while, so that a member has the same quorum for some check-ins.
type route struct {
	there, back time.Duration
	isRefused   bool
	until       time.Time
}

func (a *adversary) upTo(ttls float64) time.Duration {
	return time.Duration(a.random.Float64() * ttls * float64(ttl))
}

func (a *adversary) route(from, voter string) route {
	a.mu.Lock()
	defer a.mu.Unlock()
	r := a.routes[[2]string{from, voter}]
	if time.Now().After(r.until) {
		r = route{until: time.Now().Add(a.upTo(4))}
		switch a.random.IntN(8) {
		case 0:
			r.there = a.upTo(0.6)
		case 1, 2, 3:
			r.back = a.upTo(0.6)
		case 4:
			r.there = a.upTo(0.3)
			r.back = a.upTo(0.3)
		case 5:
			r.isRefused = true
		}
		a.routes[[2]string{from, voter}] = r
	}
	r.isRefused = r.isRefused || a.victims[from]
	return r
}

// intercept puts the adversary in front of a voter.
func (a *adversary) intercept(voter *app) {
	voter.HandleConcurrently(Config{}.key("voter"), 100, func(m nekton.Message) ([]byte, error) {
		r := a.route(m.From, voter.Name())
		if r.isRefused {
			return nil, errors.New("refused by the adversary")
		}
		pause(voter.group.ctx, r.there)
		defer pause(voter.group.ctx, r.back)
		return voter.group.handle(m)
	})
}

// refuse makes all voters refuse a member for some time.
func (a *adversary) refuse(name string, lasts time.Duration) {
	a.mu.Lock()
	a.victims[name] = true
	a.mu.Unlock()
	time.Sleep(lasts)
	a.mu.Lock()
	delete(a.victims, name)
	a.mu.Unlock()
}

func adversarySeeds() uint64 {
	if os.Getenv("NEKTON_LONG") != "" {
		return 100
	}
	return 4
}

// Every call uses the whole margin, so the world's check for one owner also checks the margin.
func TestMembersAreSafeAgainstAnAdversary(t *testing.T) {
	testkit.SkipIfShort(t)
	for seed := range adversarySeeds() {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			play(t, setup{members: 5, routers: "abc", grace: 1, stopTime: margin}, func(w *world) {
				random := rand.New(rand.NewPCG(seed, 0))
				foe := &adversary{random: rand.New(rand.NewPCG(seed, 1)), routes: map[[2]string]route{}, victims: map[string]bool{}}
				for _, name := range []string{"a", "b", "c"} {
					foe.intercept(w.Running()[name])
				}
				host := "d"
				for round := range 30 {
					time.Sleep(2*ttl + time.Duration(random.Int64N(int64(ttl))))
					if random.IntN(4) > 0 {
						foe.refuse([]string{"d", "e"}[random.IntN(2)], time.Duration(random.Int64N(int64(3*ttl))))
						continue
					}
					former := host // its name moves to another host, while its process still runs
					w.Cut(nektontest.Link{To: former})
					host = fmt.Sprint("d.", round)
					w.Start(host)
					time.Sleep(2 * ttl)
					w.Crash(former)
				}
				if moves, _ := w.count(); moves < 2*len(w.keys) {
					w.t.Errorf("the trial is too easy: %d moves", moves)
				}
			})
		})
	}
}

// A member stops, and its calls take a minute. It reaches all voters throughout, so A6 allows that. Meanwhile the adversary crashes other
// members, which can stall the group, and replaces voters with others that have never heard from the session.
func TestSlowCallsAreSafeAgainstAnAdversary(t *testing.T) {
	testkit.SkipIfShort(t)
	for seed := range adversarySeeds() {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			play(t, setup{members: 12, routers: "abcdef", serves: seed%2 == 0, grace: time.Second}, func(w *world) {
				random := rand.New(rand.NewPCG(seed, 2))
				between := func(low, high time.Duration) time.Duration {
					return low + time.Duration(random.Int64N(int64(high-low)))
				}
				for _, key := range w.keysOf("g") {
					w.locked(func() { w.slow[key] = time.Minute })
				}
				var tasks sync.WaitGroup
				tasks.Go(w.group("g").Close)
				time.Sleep(between(2*ttl, maxHandover))
				for _, victim := range []string{"h", "i", "j", "k"} {
					time.Sleep(between(ttl/2, ttl*3/4))
					w.Crash(victim)
				}
				time.Sleep(between(0, ttl/2))
				voters := []string{"d", "e", []string{"c", "f", "f"}[random.IntN(3)]}
				if err := w.Running()["a"].ChangeVoters(w.t.Context(), voters...); err != nil {
					w.t.Error(err)
				}
				tasks.Wait()
				w.await("all keys", defaultGrace, w.allRun)
			})
		})
	}
}

// However Run ends, the session has to stay listed until its calls have returned.
func TestEveryEndOfRunWaitsForSlowCalls(t *testing.T) {
	testkit.SkipIfShort(t)
	for _, ending := range []string{"context", "error", "Close", "Drain and Close"} {
		t.Run(ending, func(t *testing.T) {
			play(t, setup{members: 4, routers: "d", grace: 1}, func(w *world) {
				ctx, cancel := context.WithCancel(context.Background())
				defer cancel()
				g, failures, ended := w.group("d"), make(chan error), make(chan error)
				go func() {
					ended <- g.Run(ctx, w.keys, func(ctx context.Context, key string, token int64) error {
						returned := w.begin("d", key, token)
						defer returned()
						select {
						case err := <-failures:
							return err
						case <-ctx.Done():
							time.Sleep(4 * ttl)
							return nil
						}
					})
				}()
				w.await("its keys", ttl, func() bool { return len(w.keysOf("d")) > 1 })
				switch ending {
				case "context":
					cancel()
				case "error":
					failures <- errors.New("broken")
				case "Drain and Close":
					go g.Drain(ctx)
					time.Sleep(time.Second)
					g.Close()
				case "Close":
					g.Close()
				}
				<-ended
				w.await("all keys", lease.MaxTerm, func() bool { return w.allRun() && len(w.keysOf("d")) == 0 })
			})
		})
	}
}
