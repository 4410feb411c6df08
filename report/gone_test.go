package report_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/report"
)

// findingAbout returns what doctor says about a member's absence.
func (w *world) findingAbout(name string) report.Finding {
	w.t.Helper()
	cluster, err := report.AskAll(context.Background(), w.nodes["a"])
	if err != nil {
		w.t.Fatal(err)
	}
	found := cluster.Findings(nil)
	for _, f := range found {
		if slices.Contains(f.Members, name) && f.Kind != report.QuorumAtRisk {
			return f
		}
	}
	w.t.Fatalf("no finding about %s: %+v", name, found)
	return report.Finding{}
}

func TestTheRemedyForAFailedMemberSaysHowToRetireIt(t *testing.T) {
	for name, isVoter := range map[string]bool{"db": false, "c": true} {
		withMembers(t, []string{"db"}, func(w *world) {
			w.nodes[name].Kill()
			time.Sleep(20 * time.Second)
			do := w.findingAbout(name).Do
			if !strings.Contains(do, "restart it") || !strings.Contains(do, "nekton forget") || strings.Contains(do, "ChangeVoters") != isVoter {
				t.Errorf("the remedy for %s is %q", name, do)
			}
		})
	}
}

func TestAHostThatReturnsUnderAnotherNameIsNoNetworkFault(t *testing.T) {
	for _, downtime := range []time.Duration{0, 20 * time.Second} {
		withMembers(t, []string{"db"}, func(w *world) {
			w.nodes["db"].Kill()
			time.Sleep(downtime)
			w.start("db", func(c *nekton.Config) { c.Name = "storage" })
			for _, wait := range []time.Duration{15 * time.Second, 10 * time.Minute} {
				time.Sleep(wait)
				f := w.findingAbout("db")
				if f.Kind != "address reused" || !strings.Contains(f.What, "storage") || !strings.Contains(f.Do, "nekton forget") {
					t.Errorf("down for %v, %v later: got %+v", downtime, wait, f)
				}
			}
		})
	}
}

func TestInPackageGossipOnlyAKnownNodeIsRetiredWithUpdateCluster(t *testing.T) {
	now := time.Now()
	for _, known := range [][]string{{"a", "b"}, {"a"}} {
		cluster := report.Cluster{Nodes: []report.Reply{
			{Answer: report.Answer{
				Name: "a", Time: now, Joined: true, Alive: 1, Settings: map[string]string{"GossipVersion": "v2"},
				Provider: "QUORUM_PROVIDER_DEFAULT", Domains: []report.Domain{{Active: true, Nodes: known}},
				Members: []report.Member{{Name: "a", State: report.Alive}, {Name: "b", State: report.Failed, Since: now.Add(-time.Minute)}},
			}},
			{Answer: report.Answer{Name: "b"}, Err: report.ErrEnded},
		}}
		found := cluster.Findings(nil)
		if len(found) != 1 || strings.Contains(found[0].Do, "forget") || strings.Contains(found[0].Do, "UpdateCluster") != (len(known) == 2) {
			t.Errorf("with the known nodes %v, got %+v", known, found)
		}
	}
}
