package apitest

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/report"
)

type fleet = nektontest.Cluster[*nekton.Node]

// withFleet runs a test on nodes that have agreed, on a network with latency.
func withFleet(t *testing.T, names string, test func(*testing.T, *fleet)) {
	synctest.Test(t, func(t *testing.T) {
		c := nektontest.NewCluster(t, nekton.Start, strings.Fields(names)...)
		c.OnCrash = (*nekton.Node).Kill
		c.Delay(nektontest.Link{}, time.Millisecond, 25*time.Millisecond)
		c.WaitAgreed()
		test(t, c)
	})
}

// crashOf returns a fault that crashes a member, and restarts it after some time.
func crashOf(name string, down time.Duration) func(*fleet) {
	return func(c *fleet) {
		c.Crash(name)
		time.Sleep(down)
		c.Start(name)
	}
}

// splitOff returns a fault that separates some members from the others until all have been declared failed.
func splitOff(names ...string) func(*fleet) {
	return func(c *fleet) {
		c.Split(names)
		time.Sleep(40 * time.Second)
		c.Split()
	}
}

// repeat injects a fault several times, and lets the cluster heal after each.
func repeat(c *fleet, times int, fault func(*fleet)) {
	for range times {
		fault(c)
		c.WaitAgreed()
		time.Sleep(3 * time.Second)
	}
}

// failuresAt returns the members that a node has seen fail, as in "b:1 c:3".
func failuresAt(n *nekton.Node) string {
	var list []string
	for _, m := range append(n.Members(), n.Gone()...) {
		if m.Failures() > 0 {
			list = append(list, fmt.Sprint(m.Name, ":", m.Failures()))
		}
	}
	return strings.Join(list, " ")
}

func TestMemberCountsItsFailures(t *testing.T) {
	for _, tc := range []struct {
		name, members string
		fault         func(*fleet)
		atA, atC      string
		sameProcess   bool
	}{
		{"crash loop", "a b c", crashOf("c", 10*time.Second), "c:3", "", false},
		{"restarts faster than detection", "a b c", crashOf("c", 0), "c:3", "", false},
		{"crash loop of the only peer", "a c", crashOf("c", 10*time.Second), "c:3", "", false},
		{"flapping link", "a b c", splitOff("c"), "c:3", "", true},
		{"flapping link to the only peer", "a c", splitOff("c"), "c:3", "a:3", true},
		{"graceful restarts", "a b c", func(c *fleet) { c.Restart("c"); c.WaitAgreed(); c.Restart("b") }, "", "", false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			withFleet(t, tc.members, func(t *testing.T, c *fleet) {
				a := c.Running()["a"]
				before, _ := a.Member("c")
				repeat(c, 3, tc.fault)
				if atA, atC := failuresAt(a), failuresAt(c.Running()["c"]); atA != tc.atA || atC != tc.atC {
					t.Errorf("a counts %q and c counts %q, want %q and %q", atA, atC, tc.atA, tc.atC)
				}
				after, _ := a.Member("c")
				own, _ := c.Running()["c"].Member("c")
				if after.Instance != own.Instance || (after.Instance == before.Instance) != tc.sameProcess {
					t.Errorf("the instance was %d and is %d; c itself has %d", before.Instance, after.Instance, own.Instance)
				}
				if got, want := a.Stats().Flapping, after.Failures()/report.FlappingFailures; got != want {
					t.Errorf("Stats counts %d flapping members, want %d", got, want)
				}
			})
		})
	}
}

func TestGoneEventDescribesTheProcessThatFailed(t *testing.T) {
	withFleet(t, "a b c", func(t *testing.T, c *fleet) {
		a := c.Running()["a"]
		old, _ := a.Member("c")
		var events []string
		for e := range a.Events(t.Context()) {
			if e.Member.Name != "c" {
				continue
			}
			events = append(events, fmt.Sprint(e, ", ", e.Member.Failures(), " ", e.Member.Instance == old.Instance))
			if len(events) == 3 {
				break
			} else if len(events) == 1 {
				crashOf("c", 0)(c)
			}
		}
		if got, want := strings.Join(events, "; "), "c joined, 0 true; c gone: failed, 1 true; c joined, 1 false"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		m, _ := a.Member("c")
		if b, _ := json.Marshal(m); !strings.Contains(string(b), fmt.Sprintf(`"instance":%d,"failures":1`, m.Instance)) {
			t.Errorf("the JSON is %s", b)
		}
	})
}

func TestFailuresExpire(t *testing.T) {
	withFleet(t, "a b", func(t *testing.T, c *fleet) {
		a := c.Running()["a"]
		repeat(c, 2, crashOf("b", time.Second))
		c.Crash("b")
		time.Sleep(report.FailureWindow - time.Minute)
		if got, flapping := failuresAt(a), a.Stats().Flapping; got != "b:3" || flapping != 1 {
			t.Errorf("within the window: %q, and %d flapping", got, flapping)
		}
		time.Sleep(2 * time.Minute)
		if got, flapping := failuresAt(a), a.Stats().Flapping; got != "" || flapping != 0 {
			t.Errorf("after the window: %q, and %d flapping", got, flapping)
		}
	})
}

func TestHistoryTellsARestartFromAReconnection(t *testing.T) {
	withFleet(t, "a b c", func(t *testing.T, c *fleet) {
		repeat(c, 1, crashOf("c", 10*time.Second))
		repeat(c, 1, splitOff("c"))
		var returns []string
		for _, change := range c.Running()["a"].Report().Changes {
			if change.What == report.Returned {
				returns = append(returns, change.String())
			}
		}
		if got, want := strings.Join(returns, "; "), "c restarted at 10.0.0.3:7946; c rejoined at 10.0.0.3:7946"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}

func TestHistoryShowsNoOldMemberAsJoining(t *testing.T) {
	withFleet(t, "a b c", func(t *testing.T, c *fleet) {
		time.Sleep(time.Minute)
		began := time.Now()
		repeat(c, 1, crashOf("c", time.Second))
		c.Start("d")
		c.WaitAgreed()
		all, err := report.AskAll(t.Context(), c.Running()["c"])
		if err != nil {
			t.Fatal(err)
		}
		var joined []string
		for _, m := range all.History("") {
			if m.What == report.Joined && m.Time.After(began) {
				joined = append(joined, fmt.Sprint(m.Member, m.By))
			}
		}
		if got := fmt.Sprint(joined); got != "[d[a b c]]" {
			t.Errorf("the history has joins of %s, want only d, seen by all others", got)
		}
	})
}
