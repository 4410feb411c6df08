package storm_test

import (
	"context"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/storm"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/lease"
)

func isLong() bool { return os.Getenv("NEKTON_LONG") != "" }

func TestCongestionEndsAfterItsCause(t *testing.T) {
	testkit.SkipIfShort(t)
	lan := storm.Nekton(nekton.Timing{}, nil)
	for _, c := range []struct {
		name     string
		scenario storm.Scenario
		isLong   bool
	}{
		{"three voters", storm.Scenario{Library: lan, Members: 30, Voters: 3, Capacity: 20}, false},
		{"all vote", storm.Scenario{Library: lan, Members: 30, Capacity: 20}, false},
		{"WAN", storm.Scenario{Library: storm.Nekton(nekton.WAN(), nil), Members: 30, Capacity: 10}, true},
		{"gossip", storm.Scenario{Library: storm.Gossip(), Members: 30, Capacity: 10}, false},
		{"steady changes", storm.Scenario{Library: lan, Members: 30, Voters: 3, Capacity: 80, ChangeInterval: time.Second / 4}, false},
		{"a short queue", storm.Scenario{Library: lan, Members: 30, Voters: 3, Capacity: 30, Queue: time.Second / 4}, false},
		{"a long queue", storm.Scenario{Library: lan, Members: 30, Voters: 3, Capacity: 50, Queue: time.Second}, true},
		{"100 members", storm.Scenario{Library: lan, Members: 100, Capacity: 30}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.isLong && !isLong() {
				t.Skip("it needs NEKTON_LONG")
			}
			c.scenario.Play(t, func(t *testing.T, cluster *storm.Cluster) {
				if r := cluster.Burst(10); !r.IsGood(c.scenario.Members) {
					t.Errorf("%+v, want a calm cluster with at most five late false failures per member", r)
				}
			})
		})
	}
}

func TestCongestionEndsAfterALongBurst(t *testing.T) {
	testkit.SkipIfShort(t)
	scenario := storm.Scenario{Library: storm.Nekton(nekton.Timing{}, nil), Members: 30, Capacity: 20}
	scenario.Play(t, func(t *testing.T, c *storm.Cluster) {
		if r := c.Burst(60); !r.IsGood(scenario.Members) {
			t.Errorf("%+v, want a calm cluster with at most five late false failures per member", r)
		}
	})
}

// playCongested runs a test on 30 nodes of package nekton, of which three vote. Half of all packets are lost, from 10 s before the test to
// its end.
func playCongested(t *testing.T, test func(t *testing.T, c *storm.Cluster, nodes func() []*nekton.Node)) {
	testkit.SkipIfShort(t)
	var nodes []*nekton.Node
	library := storm.Nekton(nekton.Timing{}, func(n *nekton.Node) {
		lease.New(n)
		nodes = append(nodes, n)
	})
	storm.Scenario{Library: library, Members: 30, Voters: 3, Capacity: 20}.Play(t, func(t *testing.T, c *storm.Cluster) {
		c.BeginLoss()
		time.Sleep(10 * time.Second)
		test(t, c, func() []*nekton.Node { return nodes })
	})
}

func await(t *testing.T, limit time.Duration, what string, holds func() bool) {
	t.Helper()
	began := time.Now()
	testkit.Until(t, limit, 100*time.Millisecond, what, holds)
	t.Logf("%s after %v", what, time.Since(began))
}

// countListing returns how many of the nodes list a member.
func countListing(nodes []*nekton.Node, name string) int {
	lacks := func(n *nekton.Node) bool { _, ok := n.Member(name); return !ok }
	return len(slices.DeleteFunc(slices.Clone(nodes), lacks))
}

func TestANodeJoinsDuringCongestion(t *testing.T) {
	playCongested(t, func(t *testing.T, c *storm.Cluster, nodes func() []*nekton.Node) {
		c.Add()
		newcomer := nodes()[30]
		await(t, 5*time.Minute, "it and all members list each other", func() bool {
			return len(newcomer.Members()) == 31 && countListing(nodes(), newcomer.Name()) == 31
		})
	})
}

func TestALeaseIsAcquiredDuringCongestion(t *testing.T) {
	playCongested(t, func(t *testing.T, c *storm.Cluster, nodes func() []*nekton.Node) {
		var isAcquired atomic.Bool
		go func() {
			_ = lease.New(nodes()[29]).Hold(context.Background(), "job", lease.MaxTerm, func(context.Context, int64) error {
				isAcquired.Store(true)
				return nil
			})
		}()
		await(t, 5*time.Minute, "the lease is acquired", isAcquired.Load)
	})
}

func TestAHostFailureIsDetectedDuringCongestion(t *testing.T) {
	playCongested(t, func(t *testing.T, c *storm.Cluster, nodes func() []*nekton.Node) {
		c.FailHost(c.Names[29])
		await(t, 2*time.Minute, "no member lists it", func() bool { return countListing(nodes()[:29], c.Names[29]) == 0 })
	})
}
