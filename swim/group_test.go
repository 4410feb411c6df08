package swim_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/sim"
	"github.com/nekton-go/nekton/types"
)

// A group is a simulated cluster whose members are called n0, n1 and so on. The simulator checks its invariants throughout.
type group struct {
	*sim.Cluster
	t    *testing.T
	seed int

	// falsePositives counts, by member, how often another member has declared it dead while it was running.
	falsePositives map[string]int
}

// wires has the commands that select each wire protocol.
var wires = []string{nektonWire, memberlistWire}

const (
	nektonWire     = "set Memberlist off"
	memberlistWire = "set Memberlist on"
)

// emptyGroup returns a group with the defaults of package nekton, in which no member runs yet.
func emptyGroup(t *testing.T, seed int, settings ...string) group {
	t.Helper()
	g := group{sim.New(sim.LAN()), t, seed, map[string]int{}}
	g.dof("seed %d", seed+1)
	g.Watch(func(_ string, e sim.Event) {
		if e.Kind == sim.Failed && g.Running(e.Name) {
			g.falsePositives[e.Name]++
		}
	})
	g.do(settings...)
	return g
}

// startingGroup starts all members at once, with n0 as their seed.
func startingGroup(t *testing.T, size, seed int, settings ...string) group {
	t.Helper()
	g := emptyGroup(t, seed, settings...)
	g.dof("start n0..n%d through n0", size-1)
	return g
}

// joinedGroup is startingGroup, but returns when all members list each other.
func joinedGroup(t *testing.T, size, seed int, settings ...string) group {
	t.Helper()
	g := startingGroup(t, size, seed, settings...)
	g.do("expect agreed within 1m")
	return g
}

// votingGroup returns an idle group in which all members are voters, and have quorum.
func votingGroup(t *testing.T, size, seed int, settings ...string) group {
	t.Helper()
	g := startingGroup(t, size, seed, settings...)
	g.do("voters all", "expect agreed within 1m")
	g.wait(20*time.Second + phase(seed))
	g.do("expect all in quorum")
	return g
}

// connectedGroup returns a group whose idle connections are all open. With an odd seed, the members have keys.
func connectedGroup(t *testing.T, size, seed int) group {
	t.Helper()
	g := startingGroup(t, size, seed, fmt.Sprint("set Keys ", seed%2 == 1))
	g.wait(6*time.Second + phase(seed)%time.Second)
	return g
}

// largeGroup returns a group that has long been stable, without the cost of its joins.
func largeGroup(t *testing.T, size int, settings ...string) group {
	t.Helper()
	g := emptyGroup(t, 0, settings...)
	g.dof("settle n0..n%d", size-1)
	g.do("wait 4s")
	return g
}

// newGroup starts members that know each other. They only piggyback, and run no anti-entropy, unless the settings say otherwise.
func newGroup(t *testing.T, rules string, size int, settings ...string) group {
	t.Helper()
	g := emptyGroup(t, 0, "set Rules "+rules, "set GossipInterval 0s", "set PushPullInterval 10h")
	g.do(settings...)
	g.do(fmt.Sprintf("start n0..n%d", size-1), "expect agreed within 10s", "wait 10s")
	return g
}

// do runs commands of package sim, and returns the virtual time that they took.
func (g group) do(lines ...string) time.Duration {
	g.t.Helper()
	began := g.Now()
	for _, line := range lines {
		if err := g.Do("%s", line); err != nil {
			g.t.Fatalf("%d members, seed %d: %v", len(g.Names()), g.seed, err)
		}
	}
	return g.Now() - began
}

// dof is do for one formatted command.
func (g group) dof(format string, args ...any) time.Duration {
	g.t.Helper()
	return g.do(fmt.Sprintf(format, args...))
}

func (g group) wait(d time.Duration) {
	g.t.Helper()
	g.dof("wait %v", d)
}

// until waits for a condition that no command expresses, and returns how long that took.
func (g group) until(limit time.Duration, what string, holds func() bool) time.Duration {
	g.t.Helper()
	took, ok := g.Until(limit, holds)
	if err := g.Err(); err != nil {
		g.t.Fatalf("seed %d: %v", g.seed, err)
	}
	if !ok {
		g.t.Fatalf("seed %d: not within %v: %s", g.seed, limit, what)
	}
	return took
}

// lacksQuorum returns the condition that none of some members has the status UP.
func (g group) lacksQuorum(members ...string) func() bool {
	return func() bool {
		return !slices.ContainsFunc(members, func(name string) bool { return g.Node(name).Status() == types.NODE_STATUS_UP })
	}
}

// expectNoFalsePositive fails the test if a running member has been declared dead, other than the excused ones.
func (g group) expectNoFalsePositive(excused ...string) {
	g.t.Helper()
	for name, count := range g.falsePositives {
		if !slices.Contains(excused, name) {
			g.t.Errorf("%d members, seed %d: %s was declared dead %d times while it was running", len(g.Names()), g.seed, name, count)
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
	longest := new(time.Duration)
	last := map[string]time.Duration{}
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

// withRounds gives a group of newGroup the dedicated gossip of package nekton.
const withRounds = "set GossipInterval 200ms"

// count counts the packets and frames from now on whose summary contains a text, such as "ping-req" or "n1 alive".
func (g group) count(text string) *int {
	count := new(int)
	g.Passages(func(p sim.Passage) {
		if strings.Contains(p.What, text) {
			*count++
		}
	})
	return count
}
