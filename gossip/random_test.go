//go:build go1.25

package gossip_test

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/types"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed of TestRandomFaultsOfSites")
	seedCount = flag.Uint64("seeds", 12, "how many seeds it runs")
)

// A trial injects faults, and keeps a model of what each node should show. A seed determines the faults, but not the scheduling.
type trial struct {
	*sites
	rng       *rand.Rand
	names     []string
	side      map[string]int
	processes map[string]*process     // those that run
	twins     map[string]*gossip.Node // replaced processes that still run, each on the host of its name and "-twin"
	story     []string
}

// A process is what one node has been told, and what its event loop has seen.
type process struct {
	cluster map[types.NodeId]types.NodeUpdate
	active  types.ClusterDomainsActiveMap
	values  types.StoreMap
	isOpen  bool // its domain has been active

	mu     sync.Mutex
	mirror map[types.NodeId]types.NodeInfo
}

// There are two kinds of trials. One has clean partitions, any configuration and an exact model. The other breaks single links:
// see links_test.go.
func TestRandomFaultsOfSites(t *testing.T) {
	testkit.SkipIfShort(t)
	for seed := *firstSeed; seed < *firstSeed+*seedCount; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			playSites(t, func(s *sites) {
				r := &trial{sites: s, rng: rand.New(rand.NewPCG(seed, 0)), processes: map[string]*process{}}
				r.run()
			})
		})
	}
	for _, seed := range linkSeeds() {
		t.Run(fmt.Sprint("links=", seed), func(t *testing.T) { playBrokenLinks(t, seed) })
	}
}

func (r *trial) run() {
	r.names = append(fiveNodes(), "e3", "w3")[:4+r.rng.IntN(4)]
	r.name(r.names...)
	switch r.rng.IntN(4) {
	case 0:
		r.provider = types.QUORUM_PROVIDER_DEFAULT
	case 1:
		r.provider = exclusive
	}
	if r.rng.IntN(2) == 0 {
		r.config.Keys = [][]byte{testKey("a")}
	}
	for _, name := range r.names {
		r.restart(name)
	}
	r.twins = map[string]*gossip.Node{}
	defer func() {
		for name := range r.twins {
			r.stopTwin(name)
		}
	}()
	for range 6 {
		for range 1 + r.rng.IntN(5) {
			r.inject()
			time.Sleep(time.Minute >> r.rng.IntN(14))
		}
		if r.rng.IntN(3) == 0 {
			r.replace(r.names[r.rng.IntN(len(r.names))])
		}
		time.Sleep(time.Minute)
		r.checkEach(r.checkMinority)
		time.Sleep(4 * time.Minute)
		r.checkEach(r.checkSettled)
	}
}

func (r *trial) note(what ...any) {
	r.story = append(r.story, time.Now().Format("15:04:05.000 ")+fmt.Sprintln(what...))
}

// some returns all running nodes, or now and then a part of them.
func (r *trial) some() []string {
	isPartial := r.rng.IntN(3) == 0
	return slices.DeleteFunc(slices.Sorted(maps.Keys(r.processes)), func(string) bool { return isPartial && r.rng.IntN(2) == 0 })
}

func (r *trial) inject() {
	name := r.names[r.rng.IntN(len(r.names))]
	switch r.rng.IntN(9) {
	case 0:
		r.partition(func(string) int { return r.rng.IntN(3) })
	case 1:
		r.partition(func(other string) int { return strings.Count(other, name[:1]) })
	case 2:
		r.partition(func(string) int { return 0 })
	case 3:
		r.stop(name)
	case 4:
		r.restart(name)
	case 5:
		r.changeCluster(name)
	case 6:
		r.changeActiveMap()
	case 7:
		for _, name := range r.some() {
			r.publish(name)
		}
	case 8:
		r.degrade(name)
	}
}

// degrade gives a host a gray failure, which outlasts the next fault.
func (r *trial) degrade(name string) {
	switch r.rng.IntN(4) {
	case 0:
		r.note("cut the way to", name)
		defer r.Cut(nektontest.Link{To: name, OneWay: true})()
	case 1:
		r.note("limit the MTU of", name)
		defer r.LimitMTU(nektontest.Link{To: name}, 600)()
	case 2:
		r.note("drop packets of", name)
		defer r.Drop(nektontest.Link{To: name}, 0.3)()
	case 3:
		r.note("pause", name)
		r.Pause(name)
		defer r.Pause()
	}
	r.inject()
	time.Sleep(2 * time.Minute >> r.rng.IntN(5))
	r.note("repair", name)
}

func (r *trial) partition(sideOf func(name string) int) {
	groups := make([][]string, 3)
	r.side = map[string]int{}
	for _, name := range r.names {
		side := sideOf(name)
		r.side[name] = side
		groups[side] = append(groups[side], name, name+"-twin")
	}
	r.note("split", groups)
	r.Split(groups...)
}

// replace runs a node on a spare host, and then starts its successor, which has that host among its seeds. The first process may be cut off
// meanwhile. It runs on if it has learned that it is replaced. Otherwise it would still be a member, of which the model knows nothing.
func (r *trial) replace(name string) {
	r.stopTwin(name)
	r.stop(name)
	r.note("start a twin of", name)
	time.Sleep(time.Millisecond)
	r.twins[name] = r.launchTwin(name)
	time.Sleep(20 * time.Second)
	heal := func() {}
	if r.rng.IntN(2) == 0 {
		r.note("cut off the twin")
		heal = r.Cut(nektontest.Link{To: name + "-twin"})
		time.Sleep(2 * time.Minute >> r.rng.IntN(5))
	}
	r.seeds = map[types.NodeId]types.GossipNodeConfiguration{"own": {KnownUrl: name}, "twin": {KnownUrl: name + "-twin"}}
	r.restart(name)
	r.seeds = nil
	time.Sleep(time.Minute >> r.rng.IntN(5))
	heal()
	time.Sleep(time.Minute)
	if r.twins[name].GetSelfStatus() != down {
		r.stopTwin(name)
	}
}

func (r *trial) stopTwin(name string) {
	if twin := r.twins[name]; twin != nil {
		r.note("stop the twin of", name)
		r.must(twin.Stop(0))
		delete(r.twins, name)
	}
}

func (r *trial) stop(name string) {
	if g := r.nodes[name]; g != nil {
		timeout := time.Duration(r.rng.IntN(2)) * time.Second
		r.note("stop", name, timeout)
		_ = g.Stop(timeout) // it may be cut off
		delete(r.nodes, name)
		delete(r.processes, name)
	}
}

func (r *trial) restart(name string) {
	r.stop(name)
	r.note("start", name)
	time.Sleep(time.Millisecond) // the later start wins
	g := r.launch(name)
	p := &process{cluster: r.cluster, active: r.active, values: types.StoreMap{}, mirror: map[types.NodeId]types.NodeInfo{}}
	p.isOpen = r.isActive(p, name)
	r.processes[name] = p
	if r.rng.IntN(3) > 0 {
		r.publish(name)
	}
	go p.follow(r.Context(), g, time.Duration(r.rng.IntN(3))*time.Second)
}

// follow keeps the mirror from the events alone.
func (p *process) follow(ctx context.Context, g *gossip.Node, pause time.Duration) {
	for e := range g.Events(ctx) {
		p.mu.Lock()
		values := types.StoreMap{}
		maps.Copy(values, p.mirror[e.Name].Value)
		for _, key := range e.Keys {
			values[key] = g.GetStoreKeyValue(key)[e.Name].Value
		}
		maps.DeleteFunc(values, func(_ types.StoreKey, value any) bool { return value == nil })
		p.mirror[e.Name] = types.NodeInfo{Status: e.Status, Value: values}
		p.mu.Unlock()
		select {
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
}

func (r *trial) publish(name string) {
	key := types.StoreKey(fmt.Sprint(r.rng.IntN(3)))
	value := fmt.Sprint(len(r.story), strings.Repeat(" ", 2000*r.rng.IntN(2))) // some do not fit in a packet
	r.note("publish", name, key, len(value))
	r.nodes[name].UpdateSelf(key, value)
	r.processes[name].values[key] = value
}

// changeCluster names all nodes, but may take the vote from one, or remove it.
func (r *trial) changeCluster(name string) {
	r.name(r.names...)
	switch r.rng.IntN(3) {
	case 0:
		delete(r.cluster, types.NodeId(name))
	case 1:
		r.cluster[types.NodeId(name)] = types.NodeUpdate{Addr: name, ClusterDomain: name[:1]}
	}
	told := r.some()
	r.note("cluster", r.cluster, "on", told)
	for _, name := range told {
		r.nodes[name].UpdateCluster(r.cluster)
		r.processes[name].cluster = r.cluster
	}
}

func (r *trial) changeActiveMap() {
	r.active = activeMap([]string{"ewx", "ewx", "ex", "wx", "e", "w"}[r.rng.IntN(6)])
	told := r.some()
	r.note("activate", r.active, "on", told)
	for _, name := range told {
		_ = r.nodes[name].UpdateClusterDomainsActiveMap(r.active) // a node that joins now may be cut off
		p := r.processes[name]
		p.active = r.active
		p.isOpen = p.isOpen || r.isActive(p, name)
		if !r.isActive(p, name) && r.nodes[name].GetSelfStatus() == up {
			r.Errorf("%s is UP in an inactive domain", name)
		}
	}
}

func (r *trial) isActive(p *process, name string) bool {
	return r.provider == types.QUORUM_PROVIDER_DEFAULT || p.active[name[:1]] == types.CLUSTER_DOMAIN_STATE_ACTIVE
}

func (r *trial) reaches(a, b string) bool {
	return r.processes[b] != nil && r.processes[a].isOpen && r.processes[b].isOpen && r.side[a] == r.side[b]
}

// hasQuorum is the rule of the guide.
func (r *trial) hasQuorum(name string) bool {
	p := r.processes[name]
	voters, alive := r.count(name,
		func(voter string) bool { return r.isActive(p, voter) },
		func(voter string) bool { return r.reaches(name, voter) && !r.withholds(voter, name) })
	return r.isActive(p, name) && 2*alive > voters
}

// withholds reports whether a voter has deactivated a domain that is active on a node, which has no majority by the voter's map.
func (r *trial) withholds(voter, name string) bool {
	v := r.processes[voter]
	isDropped, differs := map[string]bool{}, false
	for id, n := range v.cluster {
		if n.QuorumMember && !r.isActive(v, string(id)) {
			isDropped[n.ClusterDomain] = true
			differs = differs || r.isActive(r.processes[name], string(id))
		}
	}
	voters, alive := r.count(name,
		func(other string) bool { return !isDropped[other[:1]] },
		func(other string) bool { return r.reaches(name, other) })
	return r.provider == exclusive && differs && voters > 0 && 2*alive <= voters
}

// count returns how many of a node's quorum members count, and how many of those vote.
func (r *trial) count(name string, counts, votes func(voter string) bool) (voters, alive int) {
	for id, n := range r.processes[name].cluster {
		if n.QuorumMember && counts(string(id)) {
			voters++
			if votes(string(id)) {
				alive++
			}
		}
	}
	return voters, alive
}

func (r *trial) checkEach(check func(name string)) {
	for name := range r.processes {
		check(name)
	}
	if r.Failed() {
		r.note("check", r.provider)
		r.Fatalf("after:\n%s", strings.Join(r.story, ""))
	}
}

func (r *trial) checkMinority(name string) {
	if !r.hasQuorum(name) && r.nodes[name].GetSelfStatus() == up {
		r.Errorf("%s is still UP without a majority", name)
	}
}

// allowed returns the statuses that a node may show for another one, or for itself.
func (r *trial) allowed(name, of string) []types.NodeStatus {
	_, isKnown := r.processes[name].cluster[types.NodeId(of)]
	switch {
	case of == name && r.hasQuorum(name):
		return []types.NodeStatus{up}
	case of == name:
		return []types.NodeStatus{out}
	case !isKnown:
		return []types.NodeStatus{types.NODE_STATUS_INVALID}
	case r.reaches(name, of):
		return []types.NodeStatus{up}
	case r.hasQuorum(name) || of[0] == name[0] || r.provider == types.QUORUM_PROVIDER_DEFAULT:
		return []types.NodeStatus{down}
	}
	return []types.NodeStatus{down, types.NODE_STATUS_SUSPECT_DOWN}
}

func (r *trial) checkSettled(name string) {
	p := r.processes[name]
	p.mu.Lock()
	defer p.mu.Unlock()
	state := r.nodes[name].GetLocalState()
	for _, of := range r.names {
		got, isKnown := state[types.NodeId(of)]
		if want := r.allowed(name, of); !slices.Contains(want, got.Status) {
			r.Errorf("%s shows %s as %v, want %v", name, of, got.Status, want)
		}
		if isKnown && r.reaches(name, of) && !maps.Equal(got.Value, r.processes[of].values) {
			r.Errorf("%s has the values %.4v of %s, want %.4v", name, got.Value, of, r.processes[of].values)
		}
		if seen := p.mirror[types.NodeId(of)]; seen.Status != got.Status || !maps.Equal(seen.Value, got.Value) {
			r.Errorf("the events of %s leave %s at %v %.4v, want %v %.4v", name, of, seen.Status, seen.Value, got.Status, got.Value)
		}
	}
	if s := r.nodes[name].Stats(); s.InMajority != r.hasQuorum(name) || s.Alive != len(r.nodes[name].GetNodes()) {
		r.Errorf("%s has %+v", name, s)
	}
}
