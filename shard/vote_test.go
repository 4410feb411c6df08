package shard

import (
	"fmt"
	"log/slog"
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
)

func TestAgentsUseTheGraceOfTheMembers(t *testing.T) {
	testkit.SkipIfShort(t)
	for _, c := range []struct {
		serves      bool
		grace, want time.Duration
	}{
		{false, 0, defaultGrace},
		{false, 12 * time.Second, 12 * time.Second},
		{true, 12 * time.Second, 12 * time.Second},
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			play(t, setup{members: 5, hasAgents: true, serves: c.serves, grace: c.grace}, func(w *world) {
				w.Crash("d")
				time.Sleep(c.want - time.Second)
				w.expect(0, 0)
				w.await("all keys", maxSettle+2*time.Second, w.allRun)
			})
		})
	}
}

func TestWhoseGraceCounts(t *testing.T) {
	const voters, members = time.Minute, time.Hour
	for p, want := range map[policy]time.Duration{
		{}:                             voters,
		{Grace: members}:               voters,
		{Serves: true}:                 defaultGrace,
		{Serves: true, Grace: members}: members,
	} {
		r := roster{Number: 1, Members: []Member{{Name: "d"}}, Policies: map[string]policy{"d": p}}
		v := &view{roster: r}
		v.placement, _ = r.placement()
		j := newJudge(voters) // it has never seen the member
		j.observe(v, nil, checkIns{})
		if got := j.records["d"].grace; got != want {
			t.Errorf("%+v: got %v, want %v", p, got, want)
		}
	}
}

func TestAgentsRefuseGroupsBeyondTheLimit(t *testing.T) {
	testkit.SkipIfShort(t)
	play(t, setup{members: 4, hasAgents: true, serves: true}, func(w *world) {
		d := w.Running()["d"].Node
		var groups []*Group
		for i := range MaxGroups {
			groups = append(groups, join(w.t, d, lease.New(d), Config{Name: fmt.Sprintf("%02d", i)}))
		}
		last := groups[MaxGroups-1]
		isServed := func() bool {
			a, _ := d.Member("a")
			_, err := nekton.Get[status](a, last.config.key("status"))
			return err == nil
		}
		time.Sleep(2 * time.Second)
		w.expectLog("node=a", "cannot vote for a shard group", "group="+last.config.Name)
		if isServed() {
			w.t.Error("the limit is exceeded")
		}
		groups[0].Close()
		w.await("a place for the last group", 3*time.Second, isServed)
		if _, err := last.takeCensus(w.t.Context()); err == nil {
			w.t.Error("a new registry answers a census")
		}
		w.expect(0, 0)
	})
}

func TestARefusedGroupIsReported(t *testing.T) {
	testkit.SkipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t}
		nodes := nektontest.NewCluster(t, func(c nekton.Config) (*nekton.Node, error) {
			c.Voters = []string{"agent"}
			c.Logger = slog.New(slog.NewTextHandler(&w.logs, nil))
			return nekton.Start(c)
		}, "agent", "worker").Running()
		agent, worker := nodes["agent"], nodes["worker"]
		go Vote(t.Context(), agent, lease.New(agent))
		var other *Group
		for i := range MaxGroups {
			other = join(t, worker, lease.New(worker), Config{Name: fmt.Sprint(i)})
		}
		time.Sleep(time.Second)
		go join(t, worker, lease.New(worker), Config{Name: "late"}).Run(t.Context(), []string{"key"}, idle)
		voterFindings := func() (texts []string) {
			cluster, err := report.AskShards(t.Context(), agent, "")
			if err != nil {
				t.Fatal(err)
			}
			for _, f := range cluster.Findings(nil) {
				if strings.HasPrefix(f.What, "Voter not serving") {
					texts = append(texts, f.What+": "+f.Do)
				}
			}
			return texts
		}
		time.Sleep(overdueAfter + 3*sampleEvery)
		w.expectLog("cannot vote for a shard group", "group=late", "use fewer groups")
		if got := voterFindings(); len(got) != 1 || !strings.Contains(got[0], "64 groups") || !strings.Contains(got[0], "use fewer groups") {
			t.Errorf("the findings are %q", got)
		}
		if wait := agent.Stats().OverdueShards["late"]; wait < overdueAfter {
			t.Errorf("the agent exports a wait of %v", wait)
		}
		other.Close()
		time.Sleep(time.Second)
		if got := voterFindings(); len(got) > 0 {
			t.Errorf("there is room, and the findings are %q", got)
		}
	})
}

// Check-ins last 4.5 s, and come every 1.25 s.
func TestAQuickRestartOfMostAgentsStopsNoKey(t *testing.T) {
	testkit.SkipIfShort(t)
	play(t, setup{members: 5, hasAgents: true, serves: true}, func(w *world) {
		for range 5 { // at several points between two check-ins
			w.Crash("a")
			w.Crash("b")
			time.Sleep(2 * time.Second)
			w.Start("a")
			w.Start("b")
			time.Sleep(2*ttl + 750*time.Millisecond)
		}
		w.expect(0, 0)
	})
}

func TestReplacingAllAgentsStopsNoKey(t *testing.T) {
	testkit.SkipIfShort(t)
	play(t, setup{members: 8, hasAgents: true, spareAgents: "def", serves: true}, func(w *world) {
		if values := w.Running()["d"].Members()[3].Values(); len(values) > 0 {
			w.t.Errorf("an agent that is no voter publishes %v", values)
		}
		if err := w.Running()["a"].ChangeVoters(w.t.Context(), "d", "e", "f"); err != nil {
			w.t.Fatal(err)
		}
		for _, name := range []string{"a", "b", "c"} {
			_ = w.Stop(name)
		}
		time.Sleep(lease.MaxTerm + 2*ttl)
		w.expect(0, 0)
		w.stopWithin(ttl, "g")
		w.expectNoGap()
	})
}

func TestVoteDecodesNoMetadataOfTheApplication(t *testing.T) {
	alone(t, func(t *testing.T, node *nekton.Node, leases *lease.Leases) {
		go Vote(t.Context(), node, leases)
		const entries = 10_000
		_ = node.Set("table", slices.Repeat([]string{"entry"}, entries))
		load := 0
		allocations := testing.AllocsPerRun(5, func() {
			load++
			_ = node.Set("load", load)
			synctest.Wait()
		})
		if allocations > entries/10 {
			t.Errorf("a change of another value costs %v allocations", allocations)
		}
	})
}

func TestAGroupWithoutMembersIsDroppedAfterTenMinutes(t *testing.T) {
	testkit.SkipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		nodes := nektontest.NewCluster(t, nekton.Start, "agent", "worker").Running()
		agent, worker := nodes["agent"], nodes["worker"]
		go Vote(t.Context(), agent, lease.New(agent))
		g := join(t, worker, lease.New(worker), Config{Name: Unnamed})
		time.Sleep(time.Second)
		g.Close()
		time.Sleep(forgetAfter - time.Second)
		before := len(agent.Stats().OverdueShards)
		time.Sleep(2 * time.Second)
		if after := len(agent.Stats().OverdueShards); before != 1 || after != 0 {
			t.Errorf("the agent has %d groups just before, and %d just after", before, after)
		}
	})
}
