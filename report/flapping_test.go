package report_test

import (
	"regexp"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/report"
)

type fleet = nektontest.Cluster[*nekton.Node]

// A step is a fault that is over when the function returns.
type step func(*fleet)

func crash(down time.Duration, names ...string) step {
	return func(c *fleet) {
		for _, name := range names {
			c.Crash(name)
		}
		time.Sleep(down)
		for _, name := range names {
			c.Start(name)
		}
	}
}

func restart(names ...string) step {
	return func(c *fleet) {
		for _, name := range names {
			c.Restart(name)
			time.Sleep(2 * time.Second)
		}
	}
}

func splitOff(names ...string) step {
	return func(c *fleet) { c.Split(names); time.Sleep(30 * time.Second); c.Split() }
}

func pause(name string) step {
	return func(c *fleet) { c.Pause(name); time.Sleep(30 * time.Second); c.Pause() }
}

func stop(name string) step { return func(c *fleet) { _ = c.Stop(name) } }

func times(n int, s step) []step { return slices.Repeat([]step{s}, n) }

// Every node gives the same diagnosis, also the flapping member and a node that has just started.
func TestFlappingIsDiagnosedThroughEveryNode(t *testing.T) {
	const (
		onE     = `^Flapping: e \(10.0.0.5:7946\) failed 3 times in the last 30 min, most recently [\d.]+ s ago\. It comes back as `
		onDAndE = `^Flapping: d \(10.0.0.4:7946\), e \(10.0.0.5:7946\) failed 3 times .*\. Each comes back as `
	)
	for i, tc := range []struct {
		name  string
		steps []step
		want  string // the only finding, or empty for none
	}{
		{"crash loop, and a restarted observer", append(times(3, crash(5*time.Second, "e")), restart("a")), onE + "a new process"},
		{"flapping link", times(3, splitOff("e")), onE + "the same process"},
		{"rolling restarts", times(3, restart("a", "b", "c", "d", "e")), ""},
		{"restarts faster than detection", times(3, crash(0, "e")), onE + "a new process"},
		{"two crash loops", times(3, crash(time.Second, "d", "e")), onDAndE + "a new process"},
		{"repeated pauses", times(3, pause("e")), onE + "the same process"},
		{"flapping link to a zone", times(3, splitOff("d", "e")), onDAndE + "the same process"},
		{"different causes", append(times(2, splitOff("e")), crash(0, "e")), `^Flapping: e .* failed 3 times .* ago$`},
		{"two crashes", times(2, crash(time.Second, "e")), ""},
		{"one partition", []step{splitOff("d", "e")}, ""},
		{"each node is isolated once", []step{splitOff("a"), splitOff("b"), splitOff("c"), splitOff("d")}, ""},
		{"the crashing member is removed", append(times(3, crash(0, "e")), stop("e")), ""},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if testing.Short() && i >= 3 {
				t.Skip("plays minutes of virtual time")
			}
			synctest.Test(t, func(t *testing.T) {
				c := nektontest.NewCluster(t, nekton.Start, "a", "b", "c", "d", "e")
				c.Delay(nektontest.Link{}, 15*time.Millisecond, 20*time.Millisecond) // above the floor of the finding "high latency"
				c.WaitAgreed()
				for _, step := range tc.steps {
					step(c)
					c.WaitAgreed()
					time.Sleep(5 * time.Second)
				}
				for name, node := range c.Running() {
					all, err := report.AskAll(t.Context(), node)
					if err != nil {
						t.Fatal(err)
					}
					found := all.Findings(nil)
					if tc.want == "" && len(found) == 0 {
						continue
					}
					if len(found) != 1 || tc.want == "" || !found[0].Note || !regexp.MustCompile(tc.want).MatchString(found[0].What) {
						t.Errorf("through %s: got %+v, want %q", name, found, tc.want)
					}
				}
			})
		})
	}
}
