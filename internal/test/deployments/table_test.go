// Package deployments replaces servers beside long-running clients, in virtual time and without network faults. It varies what the other
// simulations keep ideal: how the nodes are seeded, and whether a successor has the old name and address.
//
// By default it plays a few cells of its table. This plays each cell three times:
//
//	go test ./internal/test/deployments -draws 3
package deployments

import (
	"flag"
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/internal/test/leak"
	"github.com/nekton-go/nekton/internal/test/testkit"
)

var draws = flag.Int("draws", 0, "play the whole table, with this many deployments for each seeding and rollout")

func TestMain(m *testing.M) { leak.Main(m) }

// seedings gives the seeds of slot i. The first n slots are servers, and the rest clients. Only the test resolves the names: see lookUp.
var seedings = map[string]func(i, n int) []string{
	"one":        func(i, n int) []string { return slots(0, 1) },
	"first-none": func(i, n int) []string { return slots(0, min(i, 1)) },
	"chain":      func(i, n int) []string { return slots(max(min(i, n)-1, 0), min(i, n)) },
	"two":        func(i, n int) []string { return slots(0, 2) },
	"three":      func(i, n int) []string { return slots(0, min(n, 3)) },
	"everyone":   func(i, n int) []string { return []string{"everyone"} },
	"servers":    func(i, n int) []string { return []string{"servers"} },
	"ready":      func(i, n int) []string { return []string{"ready"} },
	"discover":   func(i, n int) []string { return nil }, // Config.Discover lists the ready servers
	"balancer":   func(i, n int) []string { return []string{balancer} },
}

// A rollout replaces the servers in batches, and waits until each batch is ready. With surge, the successors start first.
type rollout struct {
	batch                   int
	surge, newName, newAddr bool
}

var rollouts = map[string]rollout{
	"single":         {batch: 1},
	"single-moved":   {batch: 1, newAddr: true},
	"single-renamed": {batch: 1, newName: true},
	"single-new":     {batch: 1, newName: true, newAddr: true},
	"pairs":          {batch: 2},
	"pairs-moved":    {batch: 2, newAddr: true},
	"pairs-renamed":  {batch: 2, newName: true},
	"pairs-new":      {batch: 2, newName: true, newAddr: true},
	"all":            {batch: all},
	"all-moved":      {batch: all, newAddr: true},
	"all-renamed":    {batch: all, newName: true},
	"all-new":        {batch: all, newName: true, newAddr: true},
	"surge":          {batch: 1, surge: true, newName: true, newAddr: true},
	"bluegreen":      {batch: all, surge: true, newName: true, newAddr: true},
}

const (
	balancer = "10.99.0.1:7946" // forwards TCP to a running server
	tick     = 100 * time.Millisecond
	timeout  = 3 * time.Minute // for a batch to become ready, and for the cluster to become whole
	all      = 99              // a batch that has all servers
)

// Servers are replaced on a faultless network, beside clients that keep running. With -v, each cell prints its figures.
func TestDeploymentsSplitNoCluster(t *testing.T) {
	testkit.SkipIfShort(t)
	cells := []string{"nekton/one/single", "nekton/one/single-moved", "nekton/one/surge", "nekton/two/all-new", "nekton/servers/bluegreen",
		"nekton/discover/all-moved", "nekton/balancer/all", "gossip/one/single-moved"}
	if *draws > 0 {
		cells = allCells()
	}
	for _, cell := range cells {
		for draw := range max(*draws, 1) {
			d := newDeployment(cell, draw)
			name := fmt.Sprintf("%s/n=%d,clients=%d,kill=%v,seedLast=%v,down=%v", cell, d.size, d.clients, d.kill, d.seedLast, d.down)
			t.Run(name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					d.play(t)
					d.check(t)
				})
			})
		}
	}
}

// allCells returns the whole table, as "API/seeding/rollout". Package gossip has fixed names, also for its seeds.
func allCells() (cells []string) {
	for seeding := range seedings {
		isFixed := slices.Contains([]string{"one", "first-none", "chain", "two", "three"}, seeding)
		for name, r := range rollouts {
			cells = append(cells, "nekton/"+seeding+"/"+name)
			if isFixed && !r.newName {
				cells = append(cells, "gossip/"+seeding+"/"+name)
			}
		}
	}
	slices.Sort(cells)
	return cells
}

// newDeployment draws the details that a cell leaves open.
func newDeployment(cell string, draw int) *deployment {
	parts := strings.Split(cell, "/")
	api, seeding, name := parts[0], parts[1], parts[2]
	r := rand.New(rand.NewPCG(uint64(crc32.ChecksumIEEE([]byte(seeding+name))), uint64(draw)))
	return &deployment{
		api: api, seeding: seeding, rollout: rollouts[name], rng: r,
		size:     pick(r, 2, 2, 3, 3, 3, 10),
		clients:  pick(r, 1, 2, 2, 3),
		kill:     pick(r, false, api == "nekton"),
		seedLast: pick(r, false, true),
		down:     pick(r, tick, tick, 2*time.Second, 2*time.Second, 20*time.Second, 20*time.Second, 5*time.Minute),
	}
}

// check judges a deployment that has been played.
func (d *deployment) check(t *testing.T) {
	t.Logf("apart=%.1f blind=%.1f whole=%v unready=%v dials=%d lookups=%d warnings=%q",
		d.apart.longest.Seconds(), d.blind.longest.Seconds(), d.isWhole(), d.unready, d.dials, d.lookUps, slices.Sorted(maps.Keys(d.warnings)))
	if d.unready && d.seeding == "ready" {
		t.Skip("a name that lists only ready nodes cannot start a cluster: see Config.Join")
	}
	if !d.isWhole() {
		t.Errorf("the nodes are still apart after %v", timeout)
	}
	if d.newName && !d.newAddr {
		return // a seed that returns under a new name waits for a minute: see docs/protocol.md
	}
	trueWarnings := regexp.MustCompile("cannot reach any other member|Discover returns no address|Start returned an error")
	for w := range d.warnings {
		if !trueWarnings.MatchString(w) {
			t.Errorf("a warning blames a wrong cause: %s", w)
		}
	}
	limit := 3*time.Second + min(d.down/8, 18*time.Second) // at the slowest, each of three clients needs a regular turn
	if d.seeding == "chain" {
		return // while a link of the chain is down, no seed connects its two parts
	}
	if d.seeding == "balancer" || d.api == "gossip" || (d.kill && d.clients == 1) {
		limit += 5 * time.Second // a balancer picks at random, gossip's Start may fail, and a last survivor first suspects itself
	}
	if d.apart.longest > limit {
		t.Errorf("ready nodes did not list each other for %v; want at most %v", d.apart.longest, limit)
	}
	if d.blind.longest > limit {
		t.Errorf("a client listed no running server for %v, although one was ready; want at most %v", d.blind.longest, limit)
	}
}
