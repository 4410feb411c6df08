package lease

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/internal/test/worlds"
)

func TestARolloutWithLingerKeepsALeader(t *testing.T) {
	testkit.SkipIfShort(t)
	const s = time.Second
	for name, r := range map[string]rollout{
		"three voters":         {voters: "a b c", candidates: "a b c", leases: 1, pause: 2 * s},
		"five voters":          {voters: "a b c d e", candidates: "a b c d e", leases: 1, pause: 2 * s},
		"no pause":             {voters: "a b c", candidates: "a b c", leases: 1},
		"two candidates":       {voters: "a b c", candidates: "a b", leases: 1},
		"a leader on a worker": {voters: "a b c", candidates: "worker", leases: 1, pause: 2 * s},
		"ten leases":           {voters: "a b c", candidates: "a b c", leases: 10, pause: 2 * s},
	} {
		for _, r.down = range []time.Duration{s / 10, 3 * s, 5 * s, 20 * s} {
			t.Run(fmt.Sprintf("%s, down for %v", name, r.down), func(t *testing.T) {
				r.lingers = true
				gap, took := r.worstOf(t, rolloutOrders())
				t.Logf("the longest gap is %v, in a rollout of %v", gap, took)
				if gap > s/10 {
					t.Error("want a gap of at most 0.1 s")
				}
			})
		}
	}
}

// The guarantee assumes round trips of up to 4 ms, and no packet loss.
func TestARolloutWithLingerKeepsALeaderAcrossZones(t *testing.T) {
	testkit.SkipIfShort(t)
	const bound = 4 * time.Millisecond
	atBound := worlds.World{Name: "distant zones", Between: [3]time.Duration{bound, bound, bound}}
	for _, w := range []worlds.World{worlds.Zones(), atBound} {
		r := rollout{voters: "a b c", candidates: "a b c", leases: 1, down: time.Second / 10, lingers: true, place: w.Place}
		if gap, _ := r.worstOf(t, rolloutOrders()); gap > time.Second/10 {
			t.Errorf("%s: the longest gap is %v, want at most 0.1 s", w.Name, gap)
		}
	}
}

// rolloutOrders returns in how many orders the tests restart the voters.
func rolloutOrders() uint64 {
	if os.Getenv("NEKTON_LONG") != "" {
		return 6
	}
	return 1
}

func TestAQuickRolloutWithoutLingerHasNoLeader(t *testing.T) {
	r := rollout{voters: "a b c", candidates: "a b c", leases: 1, down: time.Second / 10, pause: 2 * time.Second}
	if gap, _ := r.run(t, 0); gap < MaxTerm/2 {
		t.Errorf("the longest gap is only %v, so such a rollout does not test Linger", gap)
	}
}

// A rollout restarts every voter once, in random order. It waits for each exit, and for each join.
type rollout struct {
	voters     string
	candidates string // voters or other nodes
	leases     int
	down       time.Duration // from an exit to the next start
	pause      time.Duration // from a join to the next stop
	lingers    bool
	place      layout // nil: round trips of 2 ms, and no changes of metadata
}

// worstOf returns the highest results of run, over a number of orders.
func (r rollout) worstOf(t *testing.T, orders uint64) (longestGap, longestRun time.Duration) {
	for seed := range orders {
		gap, took := r.run(t, seed)
		longestGap = max(longestGap, gap)
		longestRun = max(longestRun, took)
	}
	return longestGap, longestRun
}

// run returns the longest time for which a lease had no holder, and how long the rollout took.
func (r rollout) run(t *testing.T, seed uint64) (gap, took time.Duration) {
	r.elect(t, func(e *election) {
		gaps := &gapMeter{t: e.t, endedAt: map[string]time.Time{}, isHeld: map[string]bool{}}
		stops := map[string]func(){}
		for name := range e.Running() {
			stops[name] = r.campaign(e, name, gaps)
		}
		time.Sleep(2 * time.Second)

		began := time.Now()
		for _, i := range rand.New(rand.NewPCG(seed, 0)).Perm(len(e.voters)) {
			name := e.voters[i]
			stops[name]()
			if r.lingers {
				e.must(e.Running()[name].Linger(e.ctx))
			}
			e.must(e.Stop(name))
			time.Sleep(r.down)
			e.Start(name)
			stops[name] = r.campaign(e, name, gaps)
			e.awaitListed(name)
			took = time.Since(began)
			time.Sleep(r.pause)
		}
		time.Sleep(2 * MaxTerm)
		gap = gaps.result(r.leases)
	})
	return gap, took
}

func (r rollout) elect(t *testing.T, test func(*election)) {
	if r.place != nil {
		electIn(t, r.place, r.voters, r.voters+" worker", test)
		return
	}
	elect(t, r.voters, r.voters+" worker", func(e *election) {
		e.setRoundTrip(2 * time.Millisecond)
		test(e)
	})
}

// campaign lets a node stand for all leases, if it is a candidate. stop returns when the node has released them.
func (r rollout) campaign(e *election, name string, gaps *gapMeter) (stop func()) {
	if !slices.Contains(strings.Fields(r.candidates), name) {
		return func() {}
	}
	node := e.Running()[name]
	ctx, cancel := context.WithCancel(e.ctx)
	var campaigns sync.WaitGroup
	for i := range r.leases {
		lease := fmt.Sprint("job", i)
		campaigns.Go(func() {
			err := node.Campaign(ctx, lease, 5*time.Second, func(ctx context.Context, _ int64) error {
				gaps.begin(lease)
				<-ctx.Done()
				gaps.end(lease)
				return nil
			})
			if ctx.Err() == nil {
				e.t.Errorf("%s has stopped campaigning: %v", name, err)
			}
		})
	}
	e.holds.Go(campaigns.Wait)
	return func() {
		cancel()
		campaigns.Wait()
	}
}

// awaitListed waits until all voters list a node. The node's WaitJoined shows only that it has reached one peer.
func (e *election) awaitListed(name string) {
	for _, voter := range e.voters {
		node := e.Running()[voter]
		testkit.Until(e.t, time.Second, time.Millisecond, voter+" lists "+name, func() bool { return node.isAlive(name) })
	}
}

func (e *election) must(err error) {
	e.t.Helper()
	if err != nil {
		e.t.Fatal(err)
	}
}

// A gapMeter measures the longest time between two holders of a lease.
type gapMeter struct {
	t *testing.T

	mu      sync.Mutex // guards what follows
	isHeld  map[string]bool
	endedAt map[string]time.Time
	longest time.Duration
}

func (m *gapMeter) begin(lease string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.isHeld[lease] {
		m.t.Errorf("%s has two holders", lease)
	}
	m.isHeld[lease] = true
	if ended, ok := m.endedAt[lease]; ok {
		m.longest = max(m.longest, time.Since(ended))
	}
}

func (m *gapMeter) end(lease string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.isHeld, lease)
	m.endedAt[lease] = time.Now()
}

// result returns the longest gap. The test fails if a gap still lasts.
func (m *gapMeter) result(leases int) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.isHeld) != leases {
		m.t.Errorf("%d of %d leases have a holder", len(m.isHeld), leases)
	}
	return m.longest
}
