package sim

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/nekton-go/nekton/swim"
)

// Random generates a script from a seed: a few nodes, random settings and random faults. The cluster must then converge, one node leaves,
// and it must converge again. The set commands in set override the random settings. One run in eight has the default timing, and only
// brief disturbances, crashes and restarts.
//
// On memberlist's wire protocol, scripts change no clocks and start no duplicate names, because that protocol orders values by their
// owners' clocks and cannot distinguish two processes with the same name.
//
// Under plain SWIM and Lifeguard, a seed gives the same faults as under nekton's rules, except for forged packets and duplicate names,
// which the papers exclude.
func Random(seed uint64, set ...string) Script {
	g := generator{Rand: rand.New(rand.NewPCG(seed, 0))}
	g.add("seed %d", seed)
	brief := seed%8 == 5
	if !brief {
		g.settings()
	}
	if seed%3 == 0 {
		g.add("set Keys on")
	}
	if size := []int{0, 0, 20, 3000}[seed%4]; size > 0 {
		g.add("set Values %d", size)
	}
	for _, line := range set {
		g.add("%s", line)
		g.memberlist = g.memberlist || line == "set Memberlist on"
		if rules, ok := strings.CutPrefix(line, "set Rules "); ok {
			g.papers = rules != swim.Nekton.String()
		}
	}
	domains := g.chance(30)
	if domains {
		g.add("set Domains on")
	}
	for i := range 2 + g.IntN(6) {
		name := fmt.Sprintf("n%d", i)
		if domains {
			name = fmt.Sprintf("d%d/%s", g.IntN(3), name)
		}
		g.nodes = append(g.nodes, name)
	}
	g.add("start %s", strings.Join(g.nodes, ","))
	if g.chance(90) {
		g.add("voters all")
	}
	if g.chance(80) {
		g.add("wait 3s")
	}
	for range 2 + g.IntN(20) {
		if brief {
			g.disturbance()
			continue
		}
		action := g.action()
		for g.memberlist && (strings.HasPrefix(action, "clock") || strings.HasPrefix(action, "twin")) ||
			(g.memberlist || domains) && strings.HasPrefix(action, "change") {
			action = g.action()
		}
		excluded := g.papers && (strings.HasPrefix(action, "attack") || strings.HasPrefix(action, "twin"))
		if !excluded {
			g.add("%s", action)
		}
		if strings.HasPrefix(action, "change") && g.chance(50) { // two concurrent changes
			g.add("change voters to %s by %s", g.some(), g.node())
		}
		g.add("wait %v", g.pick(g.millis(300), g.millis(3000), g.millis(3000), g.millis(9000)))
	}
	g.add("calm")
	g.add("leave %s", g.nodes[1])
	g.add("calm")
	return g.script
}

// Search calls run for count consecutive seeds starting at from, in parallel on all CPUs. It returns the lowest failing seed and its
// error, or a nil error if none fails.
func Search(from, count uint64, run func(seed uint64) error) (seed uint64, err error) {
	var mu sync.Mutex // guards next, end, seed and err
	next, end := from, from+count
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		workers.Add(1)
		go func() {
			defer workers.Done()
			for {
				mu.Lock()
				mine, over := next, next >= end
				next++
				mu.Unlock()
				if over {
					return
				}
				if failed := run(mine); failed != nil {
					mu.Lock()
					if err == nil || mine < seed {
						seed, err, end = mine, failed, mine // workers still finish the lower seeds
					}
					mu.Unlock()
				}
			}
		}()
	}
	workers.Wait()
	return seed, err
}

type generator struct {
	*rand.Rand
	script     Script
	nodes      []string
	memberlist bool
	papers     bool // the rules are plain SWIM or Lifeguard
}

// add appends a command to the script.
func (g *generator) add(format string, args ...any) {
	a, err := Parse(fmt.Sprintf(format, args...))
	if err != nil {
		panic(err) // a bug in the generator
	}
	g.script = append(g.script, a)
}

func (g *generator) chance(percent int) bool { return g.IntN(100) < percent }

func (g *generator) pick(of ...any) any { return of[g.IntN(len(of))] }

func (g *generator) millis(most int) time.Duration {
	return time.Duration(1+g.IntN(most)) * time.Millisecond
}

// span returns a random fault duration: usually a few seconds, and at most a minute.
func (g *generator) span() any {
	return g.pick(g.millis(900), g.millis(10_000), g.millis(10_000), g.millis(60_000))
}

func (g *generator) node() string { return g.nodes[g.IntN(len(g.nodes))] }

// some returns a random nonempty proper subset of the nodes, separated by commas.
func (g *generator) some() string {
	order := g.Perm(len(g.nodes))[:1+g.IntN(len(g.nodes)-1)]
	var some []string
	for _, i := range order {
		some = append(some, g.nodes[i])
	}
	return strings.Join(some, ",")
}

func (g *generator) settings() {
	g.add("set QuorumTimeout %v", g.pick("1s", "5s", "10s", "20s"))
	switch g.IntN(8) {
	case 0, 1:
		g.add("set ProbeInterval 500ms")
		g.add("set ProbeTimeout %v", g.pick("200ms", "250ms"))
	case 2:
		g.add("set ProbeTimeout %v", g.pick("200ms", "900ms"))
	}
	if g.chance(20) {
		g.add("set GossipInterval %v", g.pick("100ms", "500ms", "1s", "0s"))
	}
	if g.chance(40) {
		g.add("set PushPullInterval %v", g.pick("2s", "5s", "10s"))
	}
	if g.chance(25) {
		g.add("set SuspicionMult %v", g.pick(2, 3, 6))
	}
}

// disturbance generates a [disturbance] that must not cause a false positive, a few faults during it, and a wait for recovery.
func (g *generator) disturbance() {
	who, lasts := g.pick(g.node(), g.node(), g.node(), g.node(), g.some(), "all"), g.pick(g.millis(3000), toleratedDisturbance).(time.Duration)
	g.add(g.pick("reject %s for %v", "proxy %s restarts for %v").(string), who, lasts)
	for range g.IntN(4) {
		g.add("%s", g.pick(fmt.Sprint("reset ", who), fmt.Sprintf("reset %s at %s", who, g.node()), fmt.Sprint("close ", who),
			"kill "+g.some(), "start "+g.some(), "restart "+g.node()))
		g.add("wait %v", g.millis(int(lasts.Milliseconds()+2)/3))
	}
	g.add("wait %v", 9*time.Second+g.millis(3000))
	if g.chance(50) {
		g.add("start all")
		g.add("wait %v", g.millis(5000))
	}
}

// action generates one random command. Some commands are listed several times to make them more likely.
func (g *generator) action() string {
	key, share := g.pick("red", "green", "blue"), g.pick("2%", "10%", "30%", "50%", "80%")
	way := ""
	if g.chance(50) {
		way = fmt.Sprintf(" from %s to %s", g.some(), g.some())
	}
	now := func(line string, args ...any) string { return fmt.Sprintf(line, args...) }
	last := func(line string, args ...any) string { return fmt.Sprintf(line+" for %v", append(args, g.span())...) }
	a, b := g.node(), g.some()
	return g.pick(
		now("kill %s", a), now("kill %s", a), now("kill %s", b), now("poweroff %s", a),
		now("restart %s", a), now("restart %s", a), now("restart %s", b), now("start %s", a), now("start %s", b), now("start %s", b),
		now("move %s", a), now("twin %s", g.nodes[1]), now("leave %s", a),
		last("pause %s", a), last("pause %s", a), last("pause %s", b), last("pause %s", a)+now(" every %v", 10*time.Second+g.millis(10_000)),
		now("clock %s ahead %v", a, g.pick("-1h", "-5s", "-300ms", "300ms", "5s", "1h")),

		last("cut %s to %s", a, b), last("cut %s to others", a), last("cut %s to others", b),
		last("split %s from others", a), last("split %s from others", b), last("split %s from others", b), last("split %s from %s", b, g.some()),
		last("split %s from others", b)+now(" every %v", 5*time.Second+g.millis(20_000)),
		last("lose %s%s", share, way), last("lose %s%s", share, way), last("lose %s from %s", share, a), last("lose %s to %s", share, a),
		last("repeat %s", share), last("delay %v%s", g.millis(300), way), last("block streams%s", way), last("block packets%s", way),
		last("block entry from others to %s", a), last("block entry from others to %s", b), last("refuse %s to others", a),
		last("refuse others to %s", a),

		now("reset %s", b), now("reset all"), now("reset %s", a)+now(" every %v", 5*time.Second+g.millis(20_000)),
		now("reset %s at %s", a, b), now("close %s", b), last("reject %s", a), last("reject %s", b), last("proxy %s restarts", a),

		last("attack %s with %s", b, g.pick("replays", "strangers", "lies")),

		now("publish %s %s", a, key), now("publish %s %s", b, key), now("publish %s %s of %d", a, key, 1+g.IntN(5000)),
		now("delete %s %s", a, key),

		now("change voters to %s by %s", b, a), now("change voters to %s by %s", b, a), now("change voters to all by %s", a),
	).(string)
}
