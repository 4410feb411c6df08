package apitest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/internal/test/worlds"
	"github.com/nekton-go/nekton/nektontest"
)

// A seed draws a world, a cluster with three voters, and the few members of a host or rack, among which may be one voter.
func TestASmallMinorityLosesQuorumSoonAfterItIsDeclaredFailed(t *testing.T) {
	testkit.SkipIfShort(t)
	seeds := uint64(1)
	if os.Getenv("NEKTON_LONG") != "" {
		seeds = 12
	}
	for seed := range seeds {
		rng := rand.New(rand.NewPCG(seed, 0))
		world := worlds.Lossless()[seed%2]
		var hosts []string
		for i := range 24 + rng.IntN(17) {
			hosts = append(hosts, fmt.Sprint("n", i))
		}
		first := 2 + rng.IntN(2)
		minority := hosts[first : first+2+rng.IntN(3)]

		t.Run(fmt.Sprintf("seed %d, %v of %d, %s", seed, minority, len(hosts), world.Name), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := nektontest.NewCluster(t, nekton.Start, hosts[:3]...)
				world.Place(&c.Network, hosts...)
				for _, name := range hosts[3:] {
					c.Start(name)
				}
				c.WaitAgreed()
				time.Sleep(10*time.Second + time.Duration(rng.Int64N(int64(time.Second))))
				nodes := c.Running()
				worlds.KeepChanging(t, slices.Collect(maps.Values(nodes))...)
				time.Sleep(2 * time.Second)

				majority := slices.DeleteFunc(slices.Clone(hosts), func(name string) bool { return slices.Contains(minority, name) })
				c.Split(minority, majority)
				expectOneQuorum(t, nodes, minority)
			})
		})
	}
}

// expectOneQuorum follows a partition for 20 s. The voters n0 and n1 are in the majority.
func expectOneQuorum(t *testing.T, nodes map[string]*nekton.Node, minority []string) {
	const step, maxOverlap = 100 * time.Millisecond, 5 * time.Second
	overlaps := map[string]time.Duration{}
	hasLost := map[string]bool{}
	for range 200 {
		time.Sleep(step)
		for name, node := range nodes {
			_, isListedByFirst := nodes["n0"].Member(name)
			_, isListedBySecond := nodes["n1"].Member(name)
			switch {
			case !node.InMajority():
				hasLost[name] = true
			case hasLost[name]:
				t.Fatalf("%s has regained quorum", name)
			case !isListedByFirst && !isListedBySecond:
				overlaps[name] += step
			}
		}
	}

	for name := range nodes {
		testkit.Expect(t, name+" has lost quorum", hasLost[name], slices.Contains(minority, name))
		if overlaps[name] > maxOverlap {
			t.Errorf("%s had quorum for %v after two voters had declared it failed, want at most %v", name, overlaps[name], maxOverlap)
		}
	}
}
