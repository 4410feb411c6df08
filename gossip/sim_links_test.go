package gossip_test

import (
	"slices"
	"strings"
	"time"

	"github.com/nekton-go/nekton/nektontest"
)

// settlingTime is how long a pattern of broken links has to last before the guarantee holds.
const settlingTime = 2 * time.Minute

// A linkTrial breaks links between sites and between single nodes, and checks what EXCLUSIVE_DOMAINS promises. A node whose name ends
// in n is no quorum member.
type linkTrial struct {
	*trial
	maps    map[string]string  // the active domains of each node, which it keeps over a restart
	broken  map[[2]string]bool // the links that have any fault, in both directions
	repairs []func()
}

func (r *trial) playLinks() {
	l := &linkTrial{trial: r, maps: map[string]string{}, broken: map[[2]string]bool{}}
	l.setUp()
	if r.oneIn(3) {
		l.deactivateSite()
	}
	for range 2 { // the second pattern begins in whatever state the first has left
		l.breakLinks()
		l.stopAndStart()
		l.watchPattern()
		l.repairLinks()
	}
	l.checkRecovery()
	r.checkRealLoss()
}

func isVoter(name string) bool { return !strings.HasSuffix(name, "n") }

func (r *linkTrial) site(domain byte) []string {
	return r.those(func(name string) bool { return name[0] == domain })
}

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
	r.provider = exclusive
	oneWay := time.Duration(r.rng.IntN(90)) * time.Millisecond
	if len(r.site('x')) > 1 {
		oneWay /= 2 // its nodes are twice as far from each other
	}
	for _, far := range r.site('x') {
		r.Delay(nektontest.Link{To: far}, oneWay, oneWay)
	}
	r.note("round trip to x", 2*oneWay)
	r.startAll()
	r.wait(30 * time.Second)
}

// boot starts a node with the map that it was last given.
func (r *linkTrial) boot(name string) {
	r.active = activeMap(r.maps[name])
	r.restart(name)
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
	lossy := func(l nektontest.Link) func() { return r.Drop(l, 0.8) }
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
		{"refuse", nektontest.Link{}, r.refuse},
		{"lose UDP", nektontest.Link{Only: nektontest.UDP}, lossy},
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
		name := pick(r.trial, r.names...)
		r.wait(time.Duration(r.rng.IntN(40)) * time.Second)
		r.stop(name, 0)
		if restarts {
			r.boot(name)
		}
	}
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

func (r *linkTrial) watchPattern() {
	wellLinked := r.those(r.isWellLinked)
	check := func() {
		if split := r.splitBrain(); split != "" {
			r.fail("split brain: %s", split)
		}
		if i := slices.IndexFunc(wellLinked, func(name string) bool { return !r.isUp(name) }); i >= 0 {
			r.fail("unavailable: %s has healthy links to a majority, but is not UP", wellLinked[i])
		}
	}
	r.wait(settlingTime)
	check()
	r.watch(steadyTime, check)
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
	for began := time.Now(); slices.ContainsFunc(r.names, isBehind); r.wait(time.Second) {
		if time.Since(began) > settlingTime {
			r.fail("unavailable: with healthy links, %v are not UP, or miss a peer", r.those(isBehind))
		}
	}
	r.activate("ewx", r.names...)
	for _, p := range r.processes {
		p.active = r.active
	}
	r.settle(steadyTime)
}
