package gossip_test

import (
	"fmt"
	"log/slog"
	"os"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/report"
)

const (
	relayedWarning = "respond only through relays"
	relayedEnd     = "depends on relays any more"
)

// bridged is a cluster of either API in the sites e and w, with the witness x1. Each node has its own log.
type bridged struct {
	*sites
	starter    starter
	east, west []string
	running    map[string]report.Source
	logs       map[string]*testkit.Log
}

func playBridged(t *testing.T, perSite int, f func(b *bridged)) {
	for api, start := range bothAPIs() {
		t.Run(api, func(t *testing.T) {
			playSites(t, func(s *sites) {
				b := &bridged{sites: s, starter: start, running: map[string]report.Source{}, logs: map[string]*testkit.Log{}}
				b.add("x1")
				for i := range perSite {
					b.east, b.west = append(b.east, fmt.Sprint("e", i+1)), append(b.west, fmt.Sprint("w", i+1))
					b.add(b.east[i])
					b.add(b.west[i])
				}
				time.Sleep(20 * time.Second)
				f(b)
			})
		})
	}
}

func (b *bridged) add(name string) {
	if b.logs[name] == nil {
		b.logs[name] = new(testkit.Log)
	}
	logger := slog.New(slog.NewTextHandler(b.logs[name], nil))
	b.running[name] = b.starter(b.sites, nekton.Config{Name: name, Join: []string{"x1", "e1"}, Network: b.Host(name), Logger: logger})
}

func (b *bridged) leave(name string) {
	switch node := b.running[name].(type) {
	case *nekton.Node:
		b.must(node.Close())
	case *gossip.Node:
		b.must(node.Stop(5 * time.Second))
	}
}

func (b *bridged) relayed(name string) int {
	if node, ok := b.running[name].(*nekton.Node); ok {
		return node.Stats().Relayed
	}
	return b.running[name].(*gossip.Node).Stats().Relayed
}

// betweenSites applies a fault to each link from e to w.
func (b *bridged) betweenSites(l nektontest.Link, fault func(nektontest.Link) (repair func())) (repair func()) {
	var repairs []func()
	for _, l.From = range b.east {
		for _, l.To = range b.west {
			repairs = append(repairs, fault(l))
		}
	}
	return func() {
		for _, repair := range repairs {
			repair()
		}
	}
}

func (b *bridged) expectRelayed(name string, members, warnings, ends int) {
	b.Helper()
	if log := b.logs[name]; b.relayed(name) != members || log.Count(relayedWarning) != warnings || log.Count(relayedEnd) != ends {
		b.Errorf("%s has %d relayed members, want %d, with %d warnings and %d ends:\n%s", name, b.relayed(name), members, warnings, ends, log)
	}
}

func TestALinkThatRelaysBridgeIsReportedUntilItsRepair(t *testing.T) {
	testkit.SkipIfShort(t)
	for name, link := range map[string]nektontest.Link{"both ways": {}, "one way": {OneWay: true}} {
		t.Run(name, func(t *testing.T) {
			playBridged(t, 2, func(b *bridged) {
				repair := b.betweenSites(link, b.Cut)
				time.Sleep(time.Minute)
				if e1, w1 := b.relayed("e1"), b.relayed("w1"); e1 != 2 || w1 != 2 {
					b.Errorf("after a minute, e1 has %d relayed members, and w1 has %d", e1, w1)
				}
				time.Sleep(time.Minute) // The first warning may have named only one member.
				b.expect(b.logs["e1"].String(), `count=2 members="[w1 w2]"`)
				warnings := b.logs["e1"].Count(relayedWarning)
				time.Sleep(3 * time.Minute)
				b.expectRelayed("e1", 2, warnings, 0)

				b.leave("w2")
				time.Sleep(10 * time.Second)
				b.expectRelayed("e1", 1, warnings, 0)
				repair()
				time.Sleep(10 * time.Second)
				b.expectRelayed("e1", 0, warnings, 1)
				b.expectRelayed("x1", 0, 0, 0)
			})
		})
	}
}

// Each node probes each of its 20 peers once in 20 periods.
func TestOneBrokenLinkIsReportedWithinFourRounds(t *testing.T) {
	testkit.SkipIfShort(t)
	playBridged(t, 10, func(b *bridged) {
		const round, check = 20 * time.Second, 5 * time.Second
		repair := b.Cut(nektontest.Link{From: "e3", To: "w7"})
		time.Sleep(4*round + check + time.Second)
		b.expectRelayed("e3", 1, 1, 0)
		repair()
		time.Sleep(round + check + time.Second)
		b.expectRelayed("e3", 0, 1, 1)
	})
}

func TestOnlyABrokenLinkMakesAMemberRelayed(t *testing.T) {
	testkit.SkipIfShort(t)
	length := 3 * time.Minute
	if os.Getenv("NEKTON_LONG") != "" {
		length = time.Hour
	}
	during := func(repair func(), d time.Duration) {
		time.Sleep(d)
		repair()
	}
	distant := func(b *bridged) func(nektontest.Link) func() {
		return func(l nektontest.Link) func() { return b.Delay(l, 300*time.Millisecond, 400*time.Millisecond) }
	}
	for name, step := range map[string]func(b *bridged){
		"loss":       func(b *bridged) { b.Lose(0.1) },
		"short cuts": func(b *bridged) { during(b.betweenSites(nektontest.Link{}, b.Cut), 28*time.Second) },
		"a path that is slower than the relays": func(b *bridged) {
			during(b.betweenSites(nektontest.Link{}, distant(b)), length)
		},
		"a slow path without UDP": func(b *bridged) {
			defer b.betweenSites(nektontest.Link{Only: nektontest.UDP}, b.Cut)()
			during(b.betweenSites(nektontest.Link{}, distant(b)), length)
		},
		"pauses": func(b *bridged) {
			for _, d := range []time.Duration{time.Second, 4 * time.Second, 40 * time.Second} {
				b.Pause("w1")
				during(func() { b.Pause() }, d)
				time.Sleep(10 * time.Second)
			}
		},
		"rolling restarts": func(b *bridged) {
			for _, name := range fiveNodes() {
				b.leave(name)
				b.add(name)
				time.Sleep(10 * time.Second)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			playBridged(t, 2, func(b *bridged) {
				for began := time.Now(); time.Since(began) < length; time.Sleep(10 * time.Second) {
					step(b)
				}
				for name := range b.running {
					b.expectRelayed(name, 0, 0, 0)
				}
			})
		})
	}
}
