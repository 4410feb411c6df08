package storm

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/transport/network"
)

// A Scenario is a cluster on a network with a capacity.
type Scenario struct {
	Library
	Members  int
	Voters   int // zero: all members
	Capacity int // packets per node and second

	// Queue is how long a packet can wait at the bottleneck. With zero, none waits, and a quarter of a second's packets may pass at once.
	Queue time.Duration

	// ChangeInterval is the time between two changes of each member's metadata. With zero, there are none.
	ChangeInterval time.Duration
}

// A Cluster runs a scenario.
type Cluster struct {
	nektontest.Network
	Names []string

	t        *testing.T
	scenario Scenario
	link     bottleneck
	addrs    []string
	stops    []func()

	changing   sync.WaitGroup
	isStopping atomic.Bool

	mu       sync.Mutex
	isDown   map[string]bool
	failed   map[[2]string]bool // an observer, and a running member that it lists as failed
	failures int                // the entries that failed has had
}

// Play runs a test on a cluster that has been idle for 20 periods.
func (s Scenario) Play(t *testing.T, test func(*testing.T, *Cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &Cluster{t: t, scenario: s, isDown: map[string]bool{}, failed: map[[2]string]bool{}}
		c.link.rate = float64(s.Capacity * s.Members)
		c.link.buffer = cmp.Or(s.Queue, time.Second/4)
		c.Delay(nektontest.Link{}, 200*time.Microsecond, 1200*time.Microsecond)
		for range s.Members {
			c.addHost()
		}
		defer c.stop()
		time.Sleep(rand.N(time.Hour))
		for i := range s.Members {
			c.start(i)
			time.Sleep(rand.N(4 * time.Second / time.Duration(s.Members)))
		}
		time.Sleep(20 * s.Period)

		defer c.Break(nektontest.Link{}, network.Fault{Lose: 1, Between: c.link.drops})()
		if s.Queue > 0 {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			go c.link.delay(ctx, &c.Network)
		}
		test(t, c)
	})
}

// addHost draws a name, which decides the member's place on the ring.
func (c *Cluster) addHost() {
	name := fmt.Sprintf("%03x-%d", rand.N(1<<12), len(c.Names))
	c.Host(name)
	c.Names = append(c.Names, name)
	c.addrs = append(c.addrs, fmt.Sprintf("10.0.0.%d:7946", len(c.Names)))
}

func (c *Cluster) start(i int) {
	name := c.Names[i]
	stop, err := c.scenario.Start(Setup{
		Index: i, Names: c.Names, Addrs: c.addrs, Voters: cmp.Or(c.scenario.Voters, c.scenario.Members), Network: c.Host(name),
		Report:       func(peer string, isFailed bool) { c.report(name, peer, isFailed) },
		KeepChanging: c.keepChanging,
	})
	if err != nil {
		c.t.Fatal(err)
	}
	c.stops = append(c.stops, stop)
}

// keepChanging calls set once per ChangeInterval, until the cluster stops.
func (c *Cluster) keepChanging(set func(value string)) {
	interval := c.scenario.ChangeInterval
	if interval == 0 {
		return
	}
	c.changing.Go(func() {
		for time.Sleep(rand.N(interval)); !c.isStopping.Load(); time.Sleep(interval) {
			set(fmt.Sprintf("%08x", rand.Uint32()))
		}
	})
}

func (c *Cluster) stop() {
	c.isStopping.Store(true)
	c.changing.Wait()
	c.Cut(nektontest.Link{})
	var stopping sync.WaitGroup
	for _, stop := range c.stops {
		stopping.Go(stop)
	}
	stopping.Wait()
	time.Sleep(5 * time.Minute) // for the goroutines of memberlist that wait for a timeout
}

func (c *Cluster) report(observer, peer string, isFailed bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	pair := [2]string{observer, peer}
	switch {
	case !isFailed:
		delete(c.failed, pair)
	case !c.failed[pair] && !c.isDown[observer] && !c.isDown[peer]:
		c.failed[pair] = true
		c.failures++
	}
}

// Add starts one more member.
func (c *Cluster) Add() {
	c.addHost()
	c.start(len(c.Names) - 1)
}

// FailHost cuts a member off for good. It is no false failure to report that.
func (c *Cluster) FailHost(name string) {
	c.Cut(nektontest.Link{To: name})
	c.mu.Lock()
	defer c.mu.Unlock()
	c.isDown[name] = true
	for pair := range c.failed {
		if pair[0] == name || pair[1] == name {
			delete(c.failed, pair)
		}
	}
}

// BeginLoss drops half of all packets, until end is called.
func (c *Cluster) BeginLoss() (end func()) { return c.Drop(nektontest.Link{}, 0.5) }

// A Recovery says how a cluster has fared after a burst of loss.
type Recovery struct {
	IsCalm       bool
	Periods      int // until the cluster was calm
	LateFailures int // of running members since the burst, summed over all observers
}

const (
	// A cluster is calm once all members list each other, and the bottleneck drops at most a tenth, for calmPeriods in a row.
	calmPeriods = 5

	// maxPeriods is how long a cluster may take to begin that.
	maxPeriods = 40
)

// Burst drops half of all packets for some periods, and then waits for the recovery.
func (c *Cluster) Burst(periods int) Recovery {
	end := c.BeginLoss()
	time.Sleep(time.Duration(periods) * c.scenario.Period)
	end()
	return c.awaitCalm()
}

// awaitCalm waits until the cluster is calm, or for maxPeriods.
func (c *Cluster) awaitCalm() (r Recovery) {
	before, _ := c.countFailures()
	c.link.takeCounts()
	for calm := 0; !r.IsCalm && r.Periods <= maxPeriods; {
		time.Sleep(c.scenario.Period)
		offered, dropped := c.link.takeCounts()
		total, current := c.countFailures()
		r.LateFailures = total - before
		if current > 0 || dropped > offered/10 {
			r.Periods += calm + 1
			calm = 0
		} else {
			calm++
		}
		r.IsCalm = calm == calmPeriods
	}
	return r
}

func (c *Cluster) countFailures() (total, current int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.failures, len(c.failed)
}

// IsGood reports whether a cluster of some members is calm, and has had at most five late false failures for each.
func (r Recovery) IsGood(members int) bool { return r.IsCalm && r.LateFailures <= 5*members }
