//go:build go1.25

package gossip_test

import (
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/types"
)

const (
	exclusive   = types.QUORUM_PROVIDER_EXCLUSIVE_DOMAINS
	suspectDown = types.NODE_STATUS_SUSPECT_DOWN

	// The guarantee holds once a pattern has lasted for settlingTime. The trial watches it for longer than a statement lasts.
	settlingTime = 2 * time.Minute
	watchingTime = 70 * time.Second
)

var linksProvider = flag.Uint("provider", uint(exclusive), "the quorum provider of the trials with broken links")

// linkSeeds returns the seeds that the flags select. The default ones are rare patterns, each of which needs another rule.
func linkSeeds() (seeds []uint64) {
	isSelected := false
	flag.Visit(func(f *flag.Flag) { isSelected = isSelected || f.Name == "seed" || f.Name == "seeds" })
	if !isSelected {
		return []uint64{
			20,  // the witness restarts behind a link without TCP
			27,  // only TCP reaches the witness
			84,  // few relays reach a peer
			130, // the witness has deactivated the only site that it reaches
			275, // a peer behind a firewall lists the voters, but not this node
		}
	}
	for i := range *seedCount {
		seeds = append(seeds, *firstSeed+i)
	}
	return seeds
}

// A linkTrial breaks links between sites and between single nodes, and checks what EXCLUSIVE_DOMAINS promises. A node whose name ends
// in n is no quorum member.
type linkTrial struct {
	*sites
	rng     *rand.Rand
	names   []string
	usesNew bool
	maps    map[string]string  // the active domains of each node, which it keeps over a restart
	broken  map[[2]string]bool // the links that have any fault, in both directions
	repairs []func()
	changed chan struct{} // a node has reported an event
	overlap time.Duration // the latest violation, from the start of its pattern
	story   []string
}

func playBrokenLinks(t *testing.T, seed uint64) {
	playSites(t, func(s *sites) {
		r := &linkTrial{
			sites: s, rng: rand.New(rand.NewPCG(seed, 1)),
			maps: map[string]string{}, broken: map[[2]string]bool{}, changed: make(chan struct{}, 1),
		}
		r.setUp()
		if r.rng.IntN(3) == 0 {
			r.deactivateSite()
		}
		for range 2 { // the second pattern begins in whatever state the first has left
			r.breakLinks()
			r.stopAndStart()
			r.watchPattern()
			r.repairLinks()
		}
		r.checkRecovery()
		r.checkRealLoss()
		r.Logf("the last overlap ended %v after its pattern began", r.overlap.Round(time.Millisecond))
	})
}

func (r *linkTrial) note(what ...any) {
	r.story = append(r.story, time.Now().Format("15:04:05.000 ")+fmt.Sprintln(what...))
}

func (r *linkTrial) fail(format string, args ...any) {
	r.Helper()
	r.note("check")
	r.Fatalf("%s, after:\n%s", fmt.Sprintf(format, args...), strings.Join(r.story, ""))
}

func isVoter(name string) bool { return !strings.HasSuffix(name, "n") }

func (r *linkTrial) those(keep func(name string) bool) []string {
	return slices.DeleteFunc(slices.Clone(r.names), func(name string) bool { return !keep(name) })
}

func (r *linkTrial) site(domain byte) []string {
	return r.those(func(name string) bool { return name[0] == domain })
}

func (r *linkTrial) any() string { return r.names[r.rng.IntN(len(r.names))] }

func (r *linkTrial) setUp() {
	layouts := []string{
		"e1 e2 w1 w2 x1", "e1 e2 w1 w2 x1", "e1 en w1 wn x1", "e1 e2 e3 w1 w2 x1", "e1 e2 en w1 w2 wn x1",
		"e1 e2 en w1 w2 wn x1 x2 xn", "e1 e2 e3 e4 e5 w1 w2 w3 w4 w5 x1",
	}
	r.names = strings.Fields(layouts[r.rng.IntN(len(layouts))])
	for _, name := range r.names {
		r.maps[name] = "ewx"
	}
	r.name(r.names...)
	for id, n := range r.cluster {
		n.QuorumMember = isVoter(string(id))
		r.cluster[id] = n
	}
	r.provider = types.QuorumProvider(*linksProvider)
	r.config.Logger = slog.New(slog.DiscardHandler)
	r.config.ProbeInterval, r.config.GossipInterval = types.DEFAULT_PROBE_INTERVAL, types.DEFAULT_GOSSIP_INTERVAL
	if r.rng.IntN(2) == 0 {
		r.config.ProbeInterval, r.config.GossipInterval = time.Second, 200*time.Millisecond
	}
	switch r.rng.IntN(3) {
	case 0:
		r.config.Keys = [][]byte{testKey("a")}
	case 1:
		r.usesNew = true
	}
	oneWay := time.Duration(r.rng.IntN(90)) * time.Millisecond
	if len(r.site('x')) > 1 {
		oneWay /= 2 // its nodes are twice as far from each other
	}
	for _, far := range r.site('x') {
		r.Delay(nektontest.Link{To: far}, oneWay, oneWay)
	}
	r.note(r.names, "period", r.config.ProbeInterval, "keys", len(r.config.Keys), "New", r.usesNew, "round trip to x", 2*oneWay)
	for _, name := range r.names {
		r.boot(name)
	}
	time.Sleep(30 * time.Second)
}

// boot starts a node with the map that it was last given.
func (r *linkTrial) boot(name string) {
	r.active = activeMap(r.maps[name])
	if r.usesNew {
		r.launchWithNew(name)
	} else {
		r.launch(name)
	}
	events := r.nodes[name].Events(r.Context())
	go func() {
		for range events {
			select {
			case r.changed <- struct{}{}:
			default:
			}
		}
	}()
}

func (r *linkTrial) launchWithNew(name string) {
	intervals := usual()
	intervals.ProbeInterval, intervals.GossipInterval = r.config.ProbeInterval, r.config.GossipInterval
	g := gossip.OnHost(r.Host(name), gossip.New(":7946", types.NodeId(name), 1, intervals, types.GOSSIP_VERSION_2, "sites", name[:1]))
	r.nodes[name] = g
	g.UpdateCluster(r.cluster)
	seeds := map[types.NodeId]types.GossipNodeConfiguration{}
	for id, n := range r.cluster {
		seeds[id] = types.GossipNodeConfiguration{KnownUrl: n.Addr, ClusterDomain: n.ClusterDomain}
	}
	r.must(g.Start(types.GossipStartConfiguration{Nodes: seeds, ActiveMap: r.active, QuorumProviderType: r.provider}))
}

// deactivateSite tells random nodes of the other sites, until the untold quorum members are no majority, and maybe some more.
func (r *linkTrial) deactivateSite() {
	lost := "ew"[r.rng.IntN(2)]
	rest := r.those(func(name string) bool { return name[0] != lost })
	r.rng.Shuffle(len(rest), func(i, j int) { rest[i], rest[j] = rest[j], rest[i] })
	voters := len(r.those(isVoter))
	untold := voters
	for _, name := range rest {
		if 2*untold <= voters && r.rng.IntN(2) == 0 {
			continue
		}
		if isVoter(name) {
			untold--
		}
		r.maps[name] = strings.ReplaceAll("ewx", string(lost), "")
		r.activate(r.maps[name], name)
	}
	r.note("maps", r.maps)
}

// breakLinks draws faults between whole sites, between single nodes, or both. A dense pattern leaves only long paths.
func (r *linkTrial) breakLinks() {
	onlyCuts := r.rng.IntN(3) == 0
	scope := r.rng.IntN(3)
	if scope != 0 {
		r.breakAll(r.site('e'), r.site('w'), onlyCuts)
		for _, domain := range []byte("ew") {
			if r.rng.IntN(2) == 0 {
				r.breakAll(r.site(domain), r.site('x'), false)
			}
		}
	}
	share := []float64{0.2 + 0.7*r.rng.Float64(), 0.4 * r.rng.Float64(), 0}[scope]
	for i, a := range r.names {
		for _, b := range r.names[:i] {
			if r.rng.Float64() < share {
				r.breakAll([]string{a}, []string{b}, onlyCuts)
			}
		}
	}
}

// breakAll gives all links between two groups the same fault.
func (r *linkTrial) breakAll(from, to []string, onlyCuts bool) {
	slow := func(l nektontest.Link) func() { return r.Delay(l, 75*time.Millisecond, 75*time.Millisecond) }
	faults := []struct {
		name   string
		link   nektontest.Link
		inject func(nektontest.Link) (repair func())
	}{
		{"cut", nektontest.Link{}, r.Cut},
		{"cut", nektontest.Link{}, r.Cut},
		{"cut one way", nektontest.Link{OneWay: true}, r.Cut},
		{"cut UDP", nektontest.Link{Only: nektontest.UDP}, r.Cut},
		{"cut UDP one way", nektontest.Link{Only: nektontest.UDP, OneWay: true}, r.Cut},
		{"cut TCP", nektontest.Link{Only: nektontest.TCP}, r.Cut},
		{"firewall", nektontest.Link{OneWay: true}, r.Firewall},
		{"slow", nektontest.Link{}, slow},
	}
	f := faults[0]
	if !onlyCuts {
		f = faults[r.rng.IntN(len(faults))]
	}
	if r.rng.IntN(2) == 0 {
		from, to = to, from
	}
	r.note(f.name, from, to)
	for _, a := range from {
		for _, b := range to {
			f.link.From, f.link.To = a, b
			r.repairs = append(r.repairs, f.inject(f.link))
			r.broken[[2]string{a, b}], r.broken[[2]string{b, a}] = true, true
		}
	}
}

func (r *linkTrial) repairLinks() {
	r.note("repair")
	for _, repair := range r.repairs {
		repair()
	}
	r.repairs = nil
	clear(r.broken)
}

// stopAndStart may stop a node, and may restart one, which then has to find the others over the broken links.
func (r *linkTrial) stopAndStart() {
	for _, restarts := range []bool{false, true} {
		if r.rng.IntN(3) > 0 {
			continue
		}
		name := r.any()
		time.Sleep(time.Duration(r.rng.IntN(40)) * time.Second)
		if r.nodes[name] != nil {
			r.note("crash", name)
			r.crash(name)
		}
		if restarts {
			time.Sleep(time.Millisecond) // the later start wins
			r.note("start", name)
			r.boot(name)
		}
	}
}

func (s *sites) isUp(name string) bool {
	return s.nodes[name] != nil && s.nodes[name].GetSelfStatus() == up
}

func (s *sites) shows(name, peer string) types.NodeStatus {
	info, _ := s.nodes[name].GetLocalNodeInfo(types.NodeId(peer))
	return info.Status
}

// splitBrain describes a node that is UP and shows as DOWN another one that is UP. It is empty if there is none.
func (s *sites) splitBrain() string {
	ups := slices.DeleteFunc(slices.Sorted(maps.Keys(s.nodes)), func(name string) bool { return !s.isUp(name) })
	for _, a := range ups {
		for _, b := range ups {
			if s.shows(a, b) == down {
				return fmt.Sprintf("%s is UP, and shows as DOWN %s, which is UP", a, b)
			}
		}
	}
	return ""
}

// isWellLinked reports whether a node runs, and has healthy links to a majority by every map in use.
func (r *linkTrial) isWellLinked(name string) bool {
	for _, active := range r.maps {
		voters := r.those(func(v string) bool { return isVoter(v) && strings.Contains(active, v[:1]) })
		linked := slices.DeleteFunc(slices.Clone(voters), func(v string) bool { return r.nodes[v] == nil || r.broken[[2]string{name, v}] })
		if 2*len(linked) <= len(voters) {
			return false
		}
	}
	return r.nodes[name] != nil
}

// watchPattern checks the statuses after every change of one, so that it misses no brief violation.
func (r *linkTrial) watchPattern() {
	began := time.Now()
	wellLinked := r.those(r.isWellLinked)
	settled, over := time.After(settlingTime), time.After(settlingTime+watchingTime)
	for split, isOver := "", false; !isOver; {
		select {
		case <-r.changed:
		case <-settled:
		case <-over:
			isOver = true
		}
		synctest.Wait()
		if split != "" {
			r.overlap = max(r.overlap, time.Since(began))
		}
		split = r.splitBrain()
		if time.Since(began) < settlingTime {
			continue
		}
		if split != "" {
			r.fail("split brain: %s", split)
		}
		if i := slices.IndexFunc(wellLinked, func(name string) bool { return !r.isUp(name) }); i >= 0 {
			r.fail("unavailable: %s has healthy links to a majority, but is not UP", wellLinked[i])
		}
	}
	for _, stopped := range r.those(func(name string) bool { return r.nodes[name] == nil }) {
		for _, name := range wellLinked {
			if got := r.shows(name, stopped); got != down {
				r.fail("unavailable: %s shows %s, which has stopped, as %v", name, stopped, got)
			}
		}
	}
}

// checkRecovery starts the stopped nodes. With healthy links, all are UP, also in a site that was not told of its deactivation.
func (r *linkTrial) checkRecovery() {
	for _, name := range r.those(func(name string) bool { return r.nodes[name] == nil }) {
		r.boot(name)
	}
	isBehind := func(name string) bool { return !r.isUp(name) || r.nodes[name].Stats().Peers[up] != len(r.names)-1 }
	for began := time.Now(); slices.ContainsFunc(r.names, isBehind); time.Sleep(time.Second) {
		if time.Since(began) > settlingTime {
			r.fail("unavailable: with healthy links, %v are not UP, or miss a peer", r.those(isBehind))
		}
	}
	time.Sleep(watchingTime)
}

// checkRealLoss loses a process or a host of a site that has others. The limits are those of the failure detector alone.
func (r *linkTrial) checkRealLoss() {
	victim := r.site('e')[0]
	limit := r.config.ProbeInterval/10 + 2*time.Second
	if r.rng.IntN(2) == 0 {
		r.note("crash", victim)
		r.crash(victim)
	} else {
		r.note("lose the host of", victim)
		r.Split([]string{victim})
		limit += 9 * r.config.ProbeInterval
	}
	time.Sleep(limit)
	for name := range r.nodes {
		if got := r.shows(name, victim); name != victim && got != down {
			r.fail("slow: %s shows %s as %v after %v", name, victim, got, limit)
		}
	}
}
