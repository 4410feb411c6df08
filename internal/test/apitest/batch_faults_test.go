package apitest

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/transport/network"
)

// A steadyCluster numbers its members by their places on the ring, so members 0 and 1 are the candidates for collector.
type steadyCluster struct {
	*nektontest.Cluster[*nekton.Node]
	t     *testing.T
	names []string
	zones string // a letter for each member; a dot stands for no zone
	size  int    // of a value
	quiet int    // how many of the last members make no steady changes

	mu      sync.Mutex
	changes [][]time.Time // by member
}

// A steadyValue is the nth value of a member.
type steadyValue struct {
	N       int
	Padding []byte
}

func steadily(t *testing.T, name, zones string, test func(*steadyCluster)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c := &steadyCluster{t: t, zones: zones, changes: make([][]time.Time, len(zones))}
			for i := range zones {
				c.names = append(c.names, fmt.Sprint("n", i))
			}
			slices.SortFunc(c.names, func(a, b string) int { return cmp.Compare(member.Hash(a), member.Hash(b)) })
			c.Cluster = nektontest.NewCluster(t, func(config nekton.Config) (*nekton.Node, error) {
				config.Voters = nil
				if zone := zones[slices.Index(c.names, config.Name)]; zone != '.' {
					config.Zone = string(zone)
				}
				return nekton.Start(config)
			}, c.names...)
			c.Delay(nektontest.Link{}, time.Millisecond/2, time.Millisecond)
			c.WaitAgreed()
			time.Sleep(2 * time.Second)
			test(c)
		})
	})
}

// load lets the members make 70 changes a second in all, until the test ends.
func (c *steadyCluster) load() {
	nodes := c.Running()
	go func() {
		for turn := 0; c.t.Context().Err() == nil; turn++ {
			i := turn % (len(c.names) - c.quiet)
			c.mu.Lock()
			value := steadyValue{len(c.changes[i]), make([]byte, c.size)}
			c.changes[i] = append(c.changes[i], time.Now())
			c.mu.Unlock()
			_ = nodes[c.names[i]].Set("load", value) // the node is closed at the end
			select {
			case <-time.After(time.Second / 70):
			case <-c.t.Context().Done():
			}
		}
	}()
}

// impair applies a fault to the selected links, in both directions.
func (c *steadyCluster) impair(f network.Fault, selects func(a, b int) bool) (heal func()) {
	var heals []func()
	for a := range c.names {
		for b := range a {
			if selects(a, b) || selects(b, a) {
				heals = append(heals, c.Break(nektontest.Link{From: c.names[a], To: c.names[b]}, f))
			}
		}
	}
	return func() {
		for _, heal := range heals {
			heal()
		}
	}
}

// A steadyResult has the delays of changes, and the mean of the bytes that a member has sent per second.
type steadyResult struct {
	median, slowest time.Duration
	bytes           int
}

// measure follows the changes between the selected members for some seconds. A delay ends when the change or a later one arrives, or with
// the measurement.
func (c *steadyCluster) measure(seconds int, selects func(at, of int) bool) steadyResult {
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Duration(seconds)*time.Second)
	defer cancel()
	began := time.Now()
	var delays []time.Duration
	var bytes int
	var watchers sync.WaitGroup
	for at, name := range c.names {
		n := c.Running()[name]
		next := make([]int, len(c.names))
		arrive := func(of, upTo int) {
			c.mu.Lock()
			defer c.mu.Unlock()
			for ; next[of] <= upTo && next[of] < len(c.changes[of]); next[of]++ {
				if sent := c.changes[of][next[of]]; at != of && sent.After(began) && selects(at, of) {
					delays = append(delays, time.Since(sent))
				}
			}
		}
		watchers.Go(func() {
			before := n.Stats().BytesSent
			for v := range nekton.Watch[steadyValue](ctx, n, "load") {
				if v.Err == nil {
					arrive(slices.Index(c.names, v.Member.Name), v.Value.N)
				}
			}
			for of := range c.names {
				arrive(of, 1<<30)
			}
			c.mu.Lock()
			defer c.mu.Unlock()
			bytes += int(n.Stats().BytesSent - before)
		})
	}
	watchers.Wait()
	slices.Sort(delays)
	r := steadyResult{delays[len(delays)/2], delays[len(delays)-1], bytes / seconds / len(c.names)}
	c.t.Logf("%+v", r)
	return r
}

func allPairs(at, of int) bool { return true }

// Batches take 3.5 kB/s of this load, and gossip about 13.
const batchedBytes = 6000

// With the default Timing, a member or zone that the collector's tree does not reach has batched changes within 2 s, if UDP works between
// it and a quarter of the other members.
func TestChangesReachMembersOutsideTheCollectorsTree(t *testing.T) {
	testkit.SkipIfShort(t)
	const zones = "abcabcabc"
	toOtherZones := func(who int) func(a, b int) bool {
		return func(a, b int) bool { return a == who && zones[b] != zones[who] }
	}
	fewLinks := func(who int) func(a, b int) bool {
		return func(a, b int) bool { return a == who && (b < 3 || b > 5) }
	}
	for _, tt := range []struct {
		name, zones string
		isCut       func(a, b int) bool
	}{
		{"the collector reaches no other zone", zones, toOtherZones(0)},
		{"the second candidate reaches no other zone", zones, toOtherZones(1)},
		{"two zones have no link", zones, func(a, b int) bool { return zones[a] == 'a' && zones[b] == 'c' }},
		{"the collector does not reach the only member of a zone", "ababababc", func(a, b int) bool { return a == 0 && b == 8 }},
		{"the collector has few links", "............", fewLinks(0)},
		{"a relay has few links", "............", fewLinks(9)},
	} {
		for when, loadedFor := range map[string]time.Duration{"from the start": 0, "later": 3 * time.Second} {
			steadily(t, tt.name+" "+when, tt.zones, func(c *steadyCluster) {
				c.load()
				time.Sleep(loadedFor)
				c.impair(network.Fault{Lose: 1}, tt.isCut)
				if got := c.measure(6, allPairs); got.slowest > 2*time.Second {
					c.t.Errorf("a change has taken %v", got.slowest)
				}
			})
		}
	}
}

// If the detour through the collector takes 110 ms or more, a member that keeps making changes returns to gossip after three changes and
// 600 ms.
func TestOneBadMemberDoesNotDelayTheChangesOfTheOthers(t *testing.T) {
	testkit.SkipIfShort(t)
	for name, fault := range map[string]network.Fault{
		"is distant":                  {Latency: 80 * time.Millisecond},
		"is slow":                     {Delay: 300 * time.Millisecond},
		"is behind an MTU black hole": {Lose: 1, Above: 577},
	} {
		for who, role := range []string{"the collector ", "the second candidate ", "a relay "} {
			steadily(t, role+name, "........", func(c *steadyCluster) {
				c.size = min(fault.Above, 250)
				c.load()
				time.Sleep(2 * time.Second)
				before := c.measure(1, allPairs)
				c.impair(fault, func(a, b int) bool { return a == who })
				time.Sleep(3 * time.Second)
				got := c.measure(3, func(at, of int) bool { return at != who && of != who })
				if got.median > 45*time.Millisecond {
					c.t.Errorf("the median is %v", got.median)
				}
				// Small batches pass a black hole, so half of the members may stay with that collector while the others gossip.
				if isAbandoned := fault.Above == 0; isAbandoned && got.bytes > before.bytes*5/2 {
					c.t.Errorf("a member sends %d bytes a second instead of %d, so no other one collects", got.bytes, before.bytes)
				}
			})
		}
	}
}

func TestChangesWithinAZoneDoNotWaitForADistantOne(t *testing.T) {
	testkit.SkipIfShort(t)
	for _, zones := range []string{"abcabcabc", "aaaaaabbb", "aabbbbbbb"} {
		steadily(t, zones, zones, func(c *steadyCluster) {
			heal := c.impair(network.Fault{Latency: 50 * time.Millisecond}, func(a, b int) bool { return zones[a] != zones[b] })
			c.load()
			time.Sleep(4 * time.Second)
			if got := c.measure(3, func(at, of int) bool { return zones[at] == 'b' && zones[of] == 'b' }); got.median > 30*time.Millisecond {
				c.t.Errorf("the median is %v", got.median)
			}
			heal()
			time.Sleep(8 * time.Second)
			if got := c.measure(1, allPairs); got.bytes > batchedBytes {
				c.t.Errorf("a member still sends %d bytes a second when the zones are near again", got.bytes)
			}
		})
	}
}

// Each of these changes takes a batch of its own. A member that gossips them sends three copies too.
func TestTheCollectorSendsThreeCopiesToThreeZones(t *testing.T) {
	steadily(t, "with packet loss", "abcabcabc", func(c *steadyCluster) {
		c.size = 700
		c.Drop(nektontest.Link{Only: nektontest.UDP}, 0.02)
		c.load()
		time.Sleep(3 * time.Second)
		collector := c.Running()[c.names[0]]
		before := collector.Stats().BytesSent
		time.Sleep(time.Second)
		if copies := float64(collector.Stats().BytesSent-before) / float64(70*c.size); copies > 4 {
			c.t.Errorf("the collector has sent %.1f copies of each change", copies)
		}
	})
}

// Changes in flight would explain the differing fingerprint until the next regular push-pull, and the owner makes no further change that
// would reveal the gap.
func TestLostBatchesAreSoonRepaired(t *testing.T) {
	testkit.SkipIfShort(t)
	steadily(t, "a cut that outlasts the retention", "........", func(c *steadyCluster) {
		c.quiet = 1
		c.load()
		time.Sleep(3 * time.Second)
		owner, victim := c.Running()[c.names[7]], c.Running()[c.names[4]]
		for round := range 3 {
			heal := c.impair(network.Fault{Lose: 1, Above: 120, Only: network.Packets}, func(a, b int) bool { return a == 4 })
			key := fmt.Sprint("once", round)
			if err := owner.Set(key, make([]byte, 300)); err != nil {
				c.t.Fatal(err)
			}
			time.Sleep(3 * time.Second)
			heal()
			time.Sleep(3 * time.Second)
			if len(read[[]byte](victim, owner, key)) == 0 {
				c.t.Errorf("%s is still missing", key)
			}
		}
	})
}
