package report_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/report"
)

// An operator reaches every node, also across a partition. With old set, the answers look like those of nodes without MissingVoters.
type operator struct {
	*world
	old bool
}

func (o operator) Inspect(ctx context.Context, address string, q report.Question) (report.Answer, error) {
	node := o.nodes["n1"]
	for _, n := range o.nodes {
		if n.Report().Addr.String() == address {
			node = n
		}
	}
	a, err := node.Inspect(ctx, "", q)
	if o.old {
		a.MissingVoters = nil
	}
	return a, err
}

func TestQuorumIsReportedFirst(t *testing.T) {
	all := []string{"n1", "n2", "n3", "n4", "n5"}
	leave := func(names ...string) func(*world) {
		return func(w *world) {
			for _, name := range names {
				_ = w.nodes[name].Close()
			}
		}
	}
	split := func(groups ...[]string) func(*world) { return func(w *world) { w.Split(groups...) } }
	for _, c := range []struct {
		name    string
		voters  []string
		fault   func(*world)
		outside bool     // the query reaches both sides
		want    []string // the beginning of each finding, in order
		advice  string   // a part of the first remedy
		quorum  string
		healthy bool
	}{
		{name: "one voter has left", voters: all, fault: leave("n5"), quorum: "n1,n2,n3,n4 (4 of 5 voters)", healthy: true},
		{name: "two voters have left", voters: all, fault: leave("n4", "n5"), quorum: "n1,n2,n3 (3 of 5 voters)", healthy: true,
			want: []string{"One more failure loses quorum: 3 of 5 voters available (n1,n2,n3). Missing: n4,n5 (left)"}},
		{name: "three voters have left", voters: all, fault: leave("n3", "n4", "n5"), quorum: "none",
			want: []string{"Quorum lost on n1,n2: 2 of 5 voters available, 3 needed. Missing: n3,n4,n5 (left)"}},
		{name: "one voter has crashed and one never started", voters: []string{"n1", "n2", "x"}, quorum: "none",
			fault: func(w *world) { w.nodes["n2"].Kill() },
			want: []string{
				"Quorum lost on n1,n3,n4,n5: 1 of 3 voters available, 2 needed. Missing: n2 (process exited); x (not a member)",
				"Process exited: n2 (",
			}},
		{name: "two members do not vote", voters: all[2:], fault: leave(), quorum: "n3,n4,n5 (3 of 3 voters)", healthy: true},
		{name: "a list is taken for one name", voters: []string{"x,y"}, fault: leave(), quorum: "none",
			want: []string{`Quorum lost on n1,n2,n3,n4,n5: 0 of 1 voter available, 1 needed. Missing: "x,y" (not a member)`}},
		{name: "a partition, seen from outside", voters: all, fault: split(all[3:]), outside: true, quorum: "n1,n2,n3 (3 of 5 voters)",
			advice: "Do not lower the votes needed on n4,n5",
			want:   []string{"Network partition: {n1,n2,n3} cannot reach {n4,n5}. Quorum: n1,n2,n3 (3 of 5 voters)", "One more failure"}},
		{name: "a partition, seen from the minority", voters: all, fault: split(all[:2]), quorum: "none",
			advice: ". Only if all missing voters (n3,n4,n5) are stopped: remove them",
			want: []string{"Quorum lost on n1,n2: 2 of 5 voters available, 3 needed. Missing: n3,n4,n5 (unreachable). " +
				"If this is a network partition, {n3,n4,n5} may have quorum", "Host unreachable: n3 (10.0.0.3:7946), n4 (10.0.0.4:7946), n5 ("}},
		{name: "a partition into equal halves", voters: all[:4], outside: true, quorum: "none",
			fault: func(w *world) { leave("n5")(w); w.Split(all[:2]) },
			advice: "(n3,n4) are stopped: remove them on every remaining node. Call Node.SetVoters only once you are sure, or both sides can " +
				"have quorum. You may treat running voters as stopped if two conditions both hold. First, their own list cannot give them quorum. " +
				"Second, nobody takes this step on their side",
			want: []string{"Quorum lost on n1,n2: 2 of 4", "Quorum lost on n3,n4: 2 of 4", "Network partition: {n1,n2} cannot reach {n3,n4}"}},
		{name: "equally long voter lists", voters: all[:2], quorum: "none",
			fault: func(w *world) { w.nodes["n4"].SetVoters("n4", "n5"); w.nodes["n5"].SetVoters("n4", "n5") },
			want: []string{
				"Quorum lost on n1,n2,n3: conflicting Voters. The list there is {n1,n2}, but {n4,n5}",
				"Quorum lost on n4,n5: conflicting Voters. The list there is {n4,n5}, but {n1,n2}",
				"Configuration mismatch: Voters is n4,n5 on n4",
			}},
		{name: "a shorter voter list", voters: all[:3], quorum: "n1,n2,n3 (3 of 3 voters)",
			fault: func(w *world) { w.nodes["n4"].SetVoters("n4", "n5"); w.nodes["n5"].SetVoters("n4", "n5") },
			want: []string{
				"Quorum lost on n4,n5: conflicting Voters. The list there is {n4,n5}, but {n1,n2,n3} has a quorum of live members. " +
					"The longer list goes on",
				"Configuration mismatch: Voters is n4,n5 on n4 (10.0.0.4:7946), n5 (10.0.0.5:7946), but n1,n2,n3 on n1,n2,n3",
			}},
		{name: "a partition without voters", fault: split(all[3:]), outside: true, healthy: true, // until a second look confirms it
			want: []string{"Network partition: {n1,n2,n3} cannot reach {n4,n5}"}},
		{name: "no voters", fault: leave("n3", "n4", "n5"), healthy: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := &world{t: t, nodes: map[string]*nekton.Node{}}
				for _, name := range all {
					w.start(name, func(cfg *nekton.Config) { cfg.Join, cfg.Voters = all[:1], c.voters })
					defer w.nodes[name].Kill()
				}
				time.Sleep(3 * time.Second)
				before, err := report.AskAll(t.Context(), w.nodes["n1"])
				if err != nil {
					t.Fatal(err)
				}
				c.fault(w)
				time.Sleep(20 * time.Second)
				sources := []report.Source{w.nodes["n1"]}
				if c.outside {
					sources = []report.Source{operator{w, false}, operator{w, true}}
				}
				for _, source := range sources {
					now, err := report.AskAll(t.Context(), source)
					if err != nil {
						t.Fatal(err)
					}
					found := now.Findings(nil)
					if !slices.EqualFunc(found, c.want, func(f report.Finding, want string) bool { return strings.HasPrefix(f.String(), want) }) {
						t.Errorf("got  %+v\nwant %q", found, c.want)
					}
					if len(found) > 0 && !strings.Contains(found[0].Do, c.advice) {
						t.Errorf("the remedy is %q, want %q", found[0].Do, c.advice)
					}
					if got := strings.TrimPrefix(now.Quorum(), "Quorum: "); got != c.quorum {
						t.Errorf("quorum is %q, want %q", got, c.quorum)
					}
					// The earlier look at a healthy cluster does not hide lost quorum.
					if healthy := !slices.ContainsFunc(now.Findings(before), func(f report.Finding) bool { return !f.Note }); healthy != c.healthy {
						t.Errorf("healthy is %v, want %v", healthy, c.healthy)
					}
				}
			})
		})
	}
}
