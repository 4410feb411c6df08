package gossip_test

import (
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/types"
)

// docs/reference/benchmarks.md has a range of detection times for each event and size, and every run must fall into it. The runs are
// spread evenly over a protocol period, because the wait for the next probe is most of the difference between them.
func TestDetectionTimesAreThoseOfTheBenchmarks(t *testing.T) {
	testkit.SkipIfShort(t)
	defer slog.SetLogLoggerLevel(slog.SetLogLoggerLevel(slog.LevelError + 1)) // The page names this test, so it prints only its results.
	const runs = 10
	events := []struct {
		label     string
		fail      func(w *world, id string)
		isNoticed func(w *world, id string) bool
	}{
		{"A process crashes", (*world).crash, (*world).isDownEverywhere},
		{"A host fails", (*world).isolate, (*world).isDownEverywhere},
		{"A node is cut off", (*world).isolate, (*world).hasLostQuorum},
	}
	for _, e := range events {
		for column, size := range []int{5, 30} {
			t.Run(fmt.Sprintf("%s/%d nodes", e.label, size), func(t *testing.T) {
				var times []float64
				for run := range runs {
					play(t, func(w *world) {
						ids := numbered(size)
						w.start(ids...)
						time.Sleep(time.Minute + time.Duration(run)*types.DEFAULT_PROBE_INTERVAL/runs)
						w.up(ids...)
						victim, began := ids[run%size], time.Now()
						e.fail(w, victim)
						for !e.isNoticed(w, victim) && time.Since(began) < 5*time.Minute {
							time.Sleep(50 * time.Millisecond)
						}
						times = append(times, time.Since(began).Seconds())
					})
				}
				t.Logf("%s, %d nodes: %.2f to %.2f s", e.label, size, slices.Min(times), slices.Max(times))
				if least, most := documentedRange(t, e.label, column); slices.Min(times) < least || slices.Max(times) > most {
					t.Errorf("the page says %v to %v s", least, most)
				}
			})
		}
	}
}

// documentedRange returns the seconds in one cell of the page's table. Column 0 is the first with figures.
func documentedRange(t *testing.T, label string, column int) (least, most float64) {
	page, err := os.ReadFile("../docs/reference/benchmarks.md")
	_, row, found := strings.Cut(string(page), "| "+label+" | ")
	if !found {
		t.Errorf("the page has no row %q: %v", label, err)
		return 0, 0
	}
	if _, err := fmt.Sscanf(strings.Split(row, " | ")[1+column], "%f to %f s", &least, &most); err != nil {
		t.Errorf("the row %q: %v", label, err)
	}
	return least, most
}

func numbered(size int) (ids []string) {
	for i := range size {
		ids = append(ids, fmt.Sprint(i+1))
	}
	return ids
}

func (w *world) crash(id string) { _ = w.nodes[id].Stop(0) }

// isolate drops all traffic of a node. Its peers cannot tell that from a host failure.
func (w *world) isolate(id string) {
	host := netip.MustParseAddrPort(at(id)).Addr()
	w.network.Cut(func(from, to netip.AddrPort) bool { return from.Addr() == host || to.Addr() == host })
}

func (w *world) isDownEverywhere(id string) bool {
	for peer, g := range w.nodes {
		if info, _ := g.GetLocalNodeInfo(types.NodeId(id)); peer != id && info.Status != types.NODE_STATUS_DOWN {
			return false
		}
	}
	return true
}

func (w *world) hasLostQuorum(id string) bool {
	return w.nodes[id].GetSelfStatus() == types.NODE_STATUS_SUSPECT_NOT_IN_QUORUM
}

// The neighbor of a crashed node stalls just before the other sites ping it.
func TestAShortStallIsNoLostSite(t *testing.T) {
	for stall, want := range map[time.Duration]types.NodeStatus{
		300 * time.Millisecond: down, 500 * time.Millisecond: down, 2 * time.Second: suspectDown,
	} {
		t.Run(fmt.Sprint("stall=", stall), func(t *testing.T) {
			playSites(t, func(s *sites) {
				s.start(fiveNodes()...)
				s.crash("e2")
				time.Sleep(480 * time.Millisecond)
				s.pauseFor("e1", stall)
				time.Sleep(2 * time.Second)
				if got := s.shows("w1", "e2"); got != want {
					s.Errorf("after a stall of %v, the crashed node is %v, want %v", stall, got, want)
				}
				s.expect(s.log.String(), "!both sides")
			})
		})
	}
}
