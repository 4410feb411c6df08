package swim_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/sim"
)

// A group is a simulated cluster whose members are called n0, n1 and so on.
type group struct {
	*sim.Cluster
	t *testing.T
}

// newGroup starts members that know each other. They only piggyback, and run no anti-entropy, unless the settings say otherwise.
func newGroup(t *testing.T, rules string, size int, settings ...string) group {
	t.Helper()
	g := group{sim.New(sim.LAN()), t}
	g.do("set Rules "+rules, "set GossipInterval 0s", "set PushPullInterval 10h")
	g.do(settings...)
	g.do(fmt.Sprintf("start n0..n%d", size-1), "expect agreed within 10s", "wait 10s")
	return g
}

// do runs commands of package sim.
func (g group) do(lines ...string) {
	g.t.Helper()
	for _, line := range lines {
		err := g.Do("%s", line)
		if err != nil {
			g.t.Fatal(err)
		}
	}
}

// times collects when an event happens from now on. by and about restrict it to one observer and one member, unless they are empty.
func (g group) times(kind sim.Kind, by, about string) *[]time.Duration {
	times := new([]time.Duration)
	g.Watch(func(observer string, e sim.Event) {
		if e.Kind == kind && (by == "" || by == observer) && (about == "" || about == e.Name) {
			*times = append(*times, g.Now())
		}
	})
	return times
}

// longestGap returns the longest time between two pings with the same key, from now on.
func (g group) longestGap(key func(sim.Passage) string) *time.Duration {
	longest, last := new(time.Duration), map[string]time.Duration{}
	g.Passages(func(p sim.Passage) {
		if kind, _, _ := strings.Cut(p.What, ","); kind == "ping" {
			if at, ok := last[key(p)]; ok {
				*longest = max(*longest, g.Now()-at)
			}
			last[key(p)] = g.Now()
		}
	})
	return longest
}
