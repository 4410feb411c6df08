package diagnosis

import (
	"context"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/transport/network"
)

// expectOne runs doctor from a laptop, and wants a single problem that blames exactly some members. It returns the text.
func (w *world) expectOne(kind string, blamed ...string) string {
	w.t.Helper()
	found := w.doctor(w.client("laptop", "n00"))
	if len(found) != 1 || found[0].Kind != kind || !slices.Equal(found[0].Members, blamed) {
		w.t.Fatalf("want only %q about %v, got\n%s", kind, blamed, describe(found))
	}
	w.expectNames(found[0].What, blamed...)
	return found[0].What
}

func (w *world) expectNames(text string, names ...string) {
	w.t.Helper()
	for _, name := range names {
		if !strings.Contains(text, name) {
			w.t.Errorf("%s is missing in %q", name, text)
		}
	}
}

func TestCutLinksAreFoundAmong50Nodes(t *testing.T) {
	for isGossip, period := range map[bool]time.Duration{false: time.Second, true: 5 * time.Second} {
		if isGossip && os.Getenv("NEKTON_LONG") == "" {
			continue
		}
		play(t, isGossip, 50, 3, func(w *world) {
			w.doctor(w.client("laptop", "n00")) // a test that has passed must not hide a later cut
			for i := range 5 {
				w.Cut(link{From: nameOf(i), To: nameOf(30 + i)})
			}
			time.Sleep(50 * period)
			found := w.doctor(w.client("laptop", "n00"))
			if len(found) != 5 {
				w.t.Fatalf("five links are cut, and doctor finds\n%s", describe(found))
			}
			for i, f := range found {
				w.expectNames(f.What, "Two-way block", nameOf(i), nameOf(30+i))
			}
		})
	}
}

// A node tests only four accused members, so the nodes have to choose different ones.
func TestEachOfManyFailedMembersGetsItsCause(t *testing.T) {
	for _, c := range []struct{ running, blocked, crashed int }{{4, 4, 0}, {4, 5, 0}, {4, 1, 4}, {3, 2, 7}} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			play(t, false, c.running+c.blocked+c.crashed, 3, func(w *world) {
				blocked := w.names[c.running:][:c.blocked]
				for _, name := range blocked {
					w.Firewall(link{To: name, OneWay: true})
					time.Sleep(10 * time.Second)
				}
				time.Sleep(40 * time.Second)
				for _, name := range w.names[c.running+c.blocked:] {
					w.stop(name, false)
				}
				time.Sleep(40 * time.Second)
				found := w.doctor(w.client("laptop", "n00"))
				for _, name := range blocked {
					if !slices.ContainsFunc(found, func(f report.Finding) bool { return f.Kind == "one-way block" && slices.Contains(f.Members, name) }) {
						w.t.Errorf("the firewall of %s is missing in\n%s", name, describe(found))
					}
				}
			})
		})
	}
}

func TestBlockedUDPEverywhereIsOneFinding(t *testing.T) {
	for _, size := range []int{3, 4, 9, 10, 24} {
		play(t, false, size, 3, func(w *world) {
			w.Cut(link{Only: nektontest.UDP})
			time.Sleep(20 * time.Second)
			w.expectNames(w.expectOne("UDP blocked", w.names...), fmt.Sprintf("all %d members", size))
		})
	}
}

// The witness n00 reaches both sites.
func TestACutBetweenTwoSitesIsOneFinding(t *testing.T) {
	for _, size := range []int{5, 24} {
		for kind, isOneWay := range map[string]bool{"two-way block": false, "one-way block": true} {
			play(t, true, size, size, func(w *world) {
				east, west := w.names[1:(size+1)/2], w.names[(size+1)/2:]
				for _, a := range east {
					for _, b := range west {
						w.Cut(link{From: a, To: b, OneWay: isOneWay})
					}
				}
				time.Sleep(40 * time.Second)
				_, afterEast, _ := strings.Cut(w.expectOne(kind, east...), east[len(east)-1])
				w.expectNames(afterEast, west...)
			})
		}
	}
}

func TestAMergedFindingBlamesExactlyTheFirewalledHosts(t *testing.T) {
	for _, test := range []struct {
		size, hosts int
		blocked     network.Traffic
		kind        string
	}{
		{6, 4, nektontest.UDP, "UDP blocked"},
		{24, 4, nektontest.UDP, "UDP blocked"},
		{24, 9, nektontest.UDP, "UDP blocked"},
		{12, 4, nektontest.TCP, "TCP blocked"},
	} {
		play(t, false, test.size, 3, func(w *world) {
			firewalled := w.names[test.size-test.hosts:]
			for _, name := range firewalled {
				w.Cut(link{To: name, Only: test.blocked})
			}
			time.Sleep(20 * time.Second)
			w.expectOne(test.kind, firewalled...)
		})
	}
}

// untested is a source whose nodes test no paths, as in most rounds of the dashboard.
type untested struct{ report.Source }

func (s untested) Inspect(ctx context.Context, address string, q report.Question) (report.Answer, error) {
	q.Try = false
	return s.Source.Inspect(ctx, address, q)
}

func (w *world) expectKind(from report.Source, kind string) {
	w.t.Helper()
	if found := w.doctor(from); len(found) != 1 || found[0].Kind != kind {
		w.t.Errorf("want only %q, got\n%s", kind, describe(found))
	}
}

func TestAMemberThatRejectsTheQueriedNodeHasNotExited(t *testing.T) {
	play(t, false, 24, 3, func(w *world) {
		client := w.client("n05", "n05")
		w.Break(link{From: "n05", To: "n11", Only: nektontest.TCP}, network.Fault{Refuse: true})
		w.expectKind(untested{client}, "query failed")
		w.expectKind(client, "TCP blocked")
		w.stop("n11", false)
		time.Sleep(3 * time.Second)
		w.expectKind(client, "process exited")
	})
}

func TestPacketLossIsNoHungProcess(t *testing.T) {
	play(t, false, 4, 3, func(w *world) {
		w.Drop(link{To: "n03"}, 0.5)
		for range 100 {
			time.Sleep(3 * time.Second)
			for _, f := range w.doctor(w.client("n00", "n00")) {
				if f.Kind == "process unresponsive" {
					w.t.Error(f.What)
				}
			}
		}
	})
}

// With the timing of package gossip, the member is only suspect at first.
func TestAPausedProcessIsNamed(t *testing.T) {
	play(t, true, 12, 3, func(w *world) {
		client := w.client("n00", "n00")
		w.Pause("n07")
		time.Sleep(10 * time.Second)
		w.expectKind(untested{client}, "process unresponsive")
		w.expectKind(client, "process unresponsive")
		time.Sleep(time.Minute)
		w.expectKind(client, "process unresponsive")
	})
}

// Timers are never late in virtual time, so the answers get the delays of an overloaded machine.
func TestStallsOfAllNodesAreOneFinding(t *testing.T) {
	play(t, false, 9, 3, func(w *world) {
		c := w.askAll(w.client("laptop", "n00"))
		for i := range c.Nodes {
			c.Nodes[i].Late = time.Duration(600+100*i) * time.Millisecond
		}
		found := c.Findings(c)
		if len(found) != 1 {
			w.t.Fatal(describe(found))
		}
		w.expectNames(found[0].What, strings.Join(w.names, ","), "up to 1.4 s late")
	})
}

func TestEveryDifferenceOfTimingIsReported(t *testing.T) {
	unusual := map[reflect.Type]any{reflect.TypeFor[time.Duration](): 700 * ms, reflect.TypeFor[int](): 7, reflect.TypeFor[bool](): true}
	for _, field := range reflect.VisibleFields(reflect.TypeFor[nekton.Timing]()) {
		t.Run(field.Name, func(t *testing.T) {
			timing := nekton.Timing{ProbeTimeout: 500 * ms} // the default, which would otherwise follow ProbeInterval
			reflect.ValueOf(&timing).Elem().FieldByIndex(field.Index).Set(reflect.ValueOf(unusual[field.Type]))
			play(t, false, 3, 3, func(w *world) {
				w.stop("n02", true)
				w.start("n02", settings{timing: timing})
				time.Sleep(10 * time.Second)
				w.expectNames(w.expectOne("configuration mismatch", "n02"), field.Name+" is ")

				c := w.askAll(w.client("laptop", "n00"))
				for _, earlierRelease := range c.Nodes[:2] {
					delete(earlierRelease.Settings, field.Name)
				}
				if found := c.Findings(c); len(found) > 0 {
					w.t.Errorf("only one node reports the field, and doctor finds\n%s", describe(found))
				}
			})
		})
	}
}
