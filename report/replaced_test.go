package report_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/shard"
)

// deploy starts a member on a host of its own. It is described by its name and its metadata, as in "web-1 role=web".
func (w *world) deploy(description string) *nekton.Node {
	words := strings.Fields(description)
	w.start(hostOf(description), func(c *nekton.Config) {
		c.Name, c.Values = words[0], map[string]any{}
		for _, pair := range words[1:] {
			key, value, _ := strings.Cut(pair, "=")
			c.Values[key] = value
		}
	})
	return w.nodes[hostOf(description)]
}

func hostOf(description string) string {
	return strings.ReplaceAll(strings.Fields(description)[0], ":", "-")
}

// withMembers runs a test on the voters a, b and c and some other members, and stops all of them afterwards.
func withMembers(t *testing.T, members []string, test func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, nodes: map[string]*nekton.Node{}}
		w.Delay(nektontest.Link{}, time.Millisecond, 20*time.Millisecond)
		defer func() {
			w.Split()
			for _, n := range w.nodes {
				n.Kill()
			}
		}()
		for _, description := range append([]string{"a", "b", "c"}, members...) {
			w.deploy(description)
		}
		time.Sleep(10 * time.Second)
		test(w)
	})
}

// expectReplaced fails unless the failure of a member is reported as a note if it is replaced, and as a problem otherwise.
func (w *world) expectReplaced(from report.Source, name string, want bool) {
	w.t.Helper()
	time.Sleep(20 * time.Second)
	cluster, err := report.AskAll(context.Background(), from)
	if err != nil {
		w.t.Fatal(err)
	}
	found := cluster.Findings(nil)
	if len(found) == 0 || !slices.Contains(found[0].Members, name) || found[0].Note != want || (found[0].Kind == report.Replaced) != want {
		w.t.Errorf("got %+v, want %s reported, as replaced: %v", found, name, want)
	}
}

func TestOnlyAMemberOfTheSameKindReplacesACrashedOne(t *testing.T) {
	for _, c := range []struct {
		crashed, newcomer string
		isReplaced        bool
	}{
		{"web-1", "web-3", true},
		{"web-1 role=web addr=10.0.0.4:80 version=1.2", "web-3 role=web addr=10.0.0.9:80 version=1.3", true},
		{"web-7d9f8b6c5-x2k4p", "web-5c6b7f9d84-qwzrt", true},
		{"web-0b5e2f0c-91d2-4e6a-bc1f-7a3d5e9c1b20", "web-fe1c77aa-0d3b-41c2-9eab-d04c1f2a6e35", true},
		{"3f2a9c1be4d7 role=web", "a81d0e55c9f2 role=web", true},

		{"db-1", "web-3", false},
		{"db1", "web1", false},
		{"app-db", "app-web", false},
		{"app-db-1 version=1", "app-web-1 version=1", false},
		{"app-db-7d9f8b6c5-x2k4p", "app-web-7d9f8b6c5-qwzrt", false},
		{"carts-6bf15", "carts-5d9e0", false},
		{"app-pgsql", "app-https", false},
		{"node-4 role=db", "node-5 role=web", false},
		{"node-4 role=db", "node-5", false},
		{"node-4", "node-5 role=web", false},
		{"3f2a9c1be4d7 role=db", "a81d0e55c9f2 role=web", false},

		// These names say nothing about the program.
		{"e", "f", false},
		{"3f2a9c1be4d7", "a81d0e55c9f2", false},
		{"ip-10-0-1-5.ec2.internal", "ip-10-0-1-6.ec2.internal", false},
		{"host:7001", "host:7002", false},
	} {
		t.Run(fmt.Sprint(c.crashed, ", then ", c.newcomer), func(t *testing.T) {
			withMembers(t, []string{c.crashed}, func(w *world) {
				crashed := w.nodes[hostOf(c.crashed)]
				crashed.Kill()
				time.Sleep(time.Second)
				w.deploy(c.newcomer)
				w.expectReplaced(w.nodes["a"], crashed.Name(), c.isReplaced)
			})
		})
	}
}

func TestAMemberIsReplacedWhenThereAreAsManyAsBefore(t *testing.T) {
	for _, c := range []struct {
		name       string
		events     func(w *world)
		isReplaced bool
	}{
		{"before its host's failure is detected", func(w *world) {
			w.Split([]string{"web-1"})
			time.Sleep(100 * time.Millisecond)
			w.deploy("web-3 role=web")
		}, true},
		{"killed after its replacement has started", func(w *world) {
			time.Sleep(2 * time.Minute)
			w.deploy("web-3 role=web")
			time.Sleep(30 * time.Second)
			w.nodes["web-1"].Kill()
		}, true},
		{"a member of another kind leaves meanwhile", func(w *world) {
			w.nodes["web-1"].Kill()
			time.Sleep(2 * time.Second)
			_ = w.nodes["db-1"].Close()
			w.deploy("web-3 role=web")
		}, true},
		{"the newcomer replaces another member", func(w *world) {
			w.nodes["web-1"].Kill()
			time.Sleep(2 * time.Second)
			_ = w.nodes["web-2"].Delete("role")
			time.Sleep(time.Second)
			_ = w.nodes["web-2"].Close()
			w.deploy("web-3 role=web")
		}, false},
		{"another member restarts", func(w *world) {
			w.nodes["web-1"].Kill()
			time.Sleep(time.Second)
			_ = w.nodes["web-2"].Close()
			w.deploy("web-2 role=web")
		}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			withMembers(t, []string{"web-1 role=web", "web-2 role=web", "db-1"}, func(w *world) {
				c.events(w)
				w.expectReplaced(w.nodes["a"], "web-1", c.isReplaced)
			})
		})
	}
}

func TestNoNewcomerReplacesAVoter(t *testing.T) {
	withMembers(t, []string{"voter-1"}, func(w *world) {
		if err := w.nodes["a"].ChangeVoters(w.t.Context(), "a", "b", "voter-1"); err != nil {
			w.t.Fatal(err)
		}
		w.nodes["voter-1"].Kill()
		time.Sleep(time.Second)
		w.start("voter-2", func(c *nekton.Config) { c.Voters = []string{"a", "b", "voter-1"} })
		w.expectReplaced(w.nodes["a"], "voter-1", false)
	})
}

// A client without a key, on a host without a member, sees no metadata. It cannot tell that node-5 is no database.
func TestAStrangerReportsTheCrash(t *testing.T) {
	withMembers(t, []string{"node-4 role=db"}, func(w *world) {
		w.nodes["node-4"].Kill()
		time.Sleep(time.Second)
		w.deploy("node-5 role=web")
		w.expectReplaced(nekton.Config{Join: []string{"a"}, Network: w.Host("laptop")}, "node-4", false)
	})
}

func TestAReplacedMemberStaysANoteForTheHour(t *testing.T) {
	values := " role=web large=" + strings.Repeat("x", 100_000)
	expectForAnHour(t, "web-1"+values, "web-3"+values, true)
	expectForAnHour(t, "web-1", "web-3", true)
}

func TestAnUnreplacedCrashStaysAProblemForTheHour(t *testing.T) {
	expectForAnHour(t, "node-4 role=db", "node-5", false)
}

// expectForAnHour lets a member's host fail, and then asks an old member and a newcomer about it.
func expectForAnHour(t *testing.T, crashed, newcomer string, isReplaced bool) {
	testkit.SkipIfShort(t)
	withMembers(t, []string{crashed}, func(w *world) {
		name := hostOf(crashed)
		w.Split([]string{name})
		w.nodes[name].Kill()
		time.Sleep(20 * time.Second)
		later := w.deploy(newcomer)
		for _, wait := range []time.Duration{0, 2 * time.Minute, 54 * time.Minute} {
			time.Sleep(wait)
			w.expectReplaced(w.nodes["a"], name, isReplaced)
			w.expectReplaced(later, name, isReplaced)
		}
	})
}

func TestALoneSuffixIsGeneratedWithinOneShardGroup(t *testing.T) {
	for group, isReplaced := range map[string]bool{"carts": true, "orders": false} {
		withMembers(t, nil, func(w *world) {
			serve := func(name, group string) *nekton.Node {
				node := w.deploy(name)
				if _, err := shard.Join(node, lease.New(node), shard.Config{Name: group}); err != nil {
					w.t.Fatal(err)
				}
				time.Sleep(5 * time.Second)
				return node
			}
			serve("carts-6bf15", "carts").Kill()
			time.Sleep(2 * time.Minute)
			if got := w.findsReplacement(serve("carts-5d9e0", group)); got != isReplaced {
				w.t.Errorf("replaced by a member of %s: %v", group, got)
			}
		})
	}
}

func TestNoMemberIsReplacedWhileQuorumIsLost(t *testing.T) {
	withMembers(t, []string{"web-1"}, func(w *world) {
		for _, name := range []string{"web-1", "b", "c"} {
			w.nodes[name].Kill()
		}
		time.Sleep(time.Second)
		w.deploy("web-2")
		time.Sleep(20 * time.Second)
		if w.findsReplacement(w.nodes["a"]) {
			w.t.Error("the crash is only a note")
		}
	})
}

func (w *world) findsReplacement(from report.Source) bool {
	cluster, err := report.AskAll(w.t.Context(), from)
	if err != nil {
		w.t.Fatal(err)
	}
	return slices.ContainsFunc(cluster.Findings(nil), func(f report.Finding) bool { return f.Kind == report.Replaced })
}

func TestAMemberThatStartedWithItsClockAheadDoesNotPassForReplaced(t *testing.T) {
	withMembers(t, []string{"web-1", "web-2"}, func(w *world) {
		w.nodes["web-1"].Kill()
		time.Sleep(20 * time.Second)
		cluster, err := report.AskAll(context.Background(), w.nodes["a"])
		if err != nil {
			w.t.Fatal(err)
		}
		for _, r := range cluster.Nodes {
			for i := range r.Members {
				r.Members[i].Instance += uint64(time.Hour.Milliseconds()) << 8
			}
		}
		if found := cluster.Findings(nil); len(found) != 1 || found[0].Note {
			w.t.Errorf("got %+v, want the crash as a problem", found)
		}
	})
}
