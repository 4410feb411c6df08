package report_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/report"
)

// A world is a cluster in memory whose node e has a problem.
type world struct {
	nektontest.Network
	t     *testing.T
	nodes map[string]*nekton.Node
}

func (w *world) start(name string, change func(*nekton.Config)) {
	c := nekton.Config{Name: name, Network: w.Host(name), Join: []string{"a"}, Voters: []string{"a", "b", "c"}}
	if change != nil {
		change(&c)
	}
	n, err := nekton.Start(c)
	if err != nil {
		w.t.Fatal(err)
	}
	w.nodes[name] = n
}

// campaign enables leases on some voters, and has e stand for one.
func (w *world) campaign(voters ...string) {
	for _, name := range voters {
		lease.New(w.nodes[name])
	}
	go lease.New(w.nodes["e"]).Campaign(w.t.Context(), "job", 5*time.Second, func(ctx context.Context, _ int64) error {
		<-ctx.Done()
		return nil
	})
}

// Whatever is wrong with e, the doctor names it and the cause, and accuses nobody else.
func TestTheDoctorNamesTheCause(t *testing.T) {
	for _, c := range []struct {
		name  string
		fault func(w *world)
		want  string // of e; empty: all is well
	}{
		{"nothing", func(*world) {}, ""},
		{"killed", func(w *world) { w.nodes["e"].Kill() }, "Process exited: e (10.0.0.5:7946), declared failed 2"},
		{"a voter without leases", func(w *world) { w.campaign("a", "b") }, "Voter not serving: c (10.0.0.3:7946) does not serve leases"},
		{"no voter with leases", func(w *world) { w.campaign() }, "c (10.0.0.3:7946) do not serve leases"},
		{"leases that are not used", func(w *world) { lease.New(w.nodes["a"]) }, ""},
		{"a voter that enables leases late", func(w *world) {
			w.campaign("a", "b")
			time.Sleep(20 * time.Second)
			lease.New(w.nodes["c"])
		}, ""},
		{"left", func(w *world) { _ = w.nodes["e"].Close() }, ""},
		{"stands still", func(w *world) { w.Pause("e") }, "Process unresponsive: e (10.0.0.5:7946)"},
		{"cut off", func(w *world) { w.Split([]string{"e"}) }, "Host unreachable: e (10.0.0.5:7946)"},
		{"other voters", func(w *world) { w.nodes["e"].SetVoters("a", "b") }, "Quorum lost on e: conflicting Voters"},
		{"another timing", func(w *world) {
			_ = w.nodes["e"].Close()
			w.start("e", func(c *nekton.Config) { c.Timing.ProbeInterval = 2 * time.Second })
		}, "Configuration mismatch: ProbeInterval is 2s on e (10.0.0.5:7946), but 1s on a,b,c,d"},
		{"a wrong Advertise", func(w *world) {
			_ = w.nodes["e"].Close()
			w.start("e", func(c *nekton.Config) { c.Advertise = "10.0.0.77:7946" })
		}, "e advertises 10.0.0.77:7946, but peers reach it only at 10.0.0.5:7946"},
		{"a wrong port", func(w *world) {
			_ = w.nodes["e"].Close()
			w.start("f", func(c *nekton.Config) { c.Name, c.Advertise = "e", "10.0.0.6:7000" })
		}, "e cannot join. No response at the advertised address 10.0.0.6:7000"},
		{"another key", func(w *world) {
			w.nodes["e"].Kill()
			w.start("e", func(c *nekton.Config) { c.Keys = [][]byte{[]byte("0123456789abcdef")} })
		}, "Key or cluster mismatch: e ("},
		{"not well", func(w *world) {
			_ = w.nodes["e"].Close()
			w.start("e", func(c *nekton.Config) {
				c.Check = func(context.Context) error { return fmt.Errorf("the disk is full") }
			})
		}, "Health check failing: e (10.0.0.5:7946). Config.Check reports: the disk is full"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := &world{t: t, nodes: map[string]*nekton.Node{}}
				for _, name := range []string{"a", "b", "c", "d", "e"} {
					w.start(name, nil)
				}
				time.Sleep(10 * time.Second)
				c.fault(w)
				time.Sleep(20 * time.Second)
				before, err := report.AskAll(context.Background(), w.nodes["a"])
				if err != nil {
					t.Fatal(err)
				}
				time.Sleep(4 * time.Second)
				now, err := report.AskAll(context.Background(), w.nodes["a"])
				if err != nil {
					t.Fatal(err)
				}
				found := now.Findings(before)
				for _, f := range found {
					t.Log(&f, "→", f.Do)
				}
				if (len(found) > 0) != (c.want != "") || c.want != "" && !strings.Contains(found[0].String(), c.want) {
					t.Errorf("got %v, want e and %q", found, c.want)
				}
				for _, line := range now.Why("e") {
					t.Log(line)
				}
				w.Split()
				w.Pause()
				for _, n := range w.nodes {
					n.Kill()
				}
			})
		})
	}
}

// A newcomer has never met a member that died before, and somebody has asked once without a key. Both is no trouble.
func TestTheDoctorNamesNoOtherCause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, nodes: map[string]*nekton.Node{}}
		withKey := func(c *nekton.Config) { c.Keys = [][]byte{[]byte("0123456789abcdef")} }
		for _, name := range []string{"a", "b", "c", "d", "e"} {
			w.start(name, withKey)
		}
		time.Sleep(10 * time.Second)
		w.Pause("e")
		time.Sleep(20 * time.Second)
		w.start("f", withKey)
		time.Sleep(20 * time.Second)
		if _, err := (nekton.Config{Network: w.Host("x")}).Inspect(t.Context(), "a", report.Question{}); err == nil {
			t.Error("a node with keys answers without one")
		}
		cluster, err := report.AskAll(t.Context(), w.nodes["a"])
		if err != nil {
			t.Fatal(err)
		}
		if found := cluster.Findings(nil); len(found) != 1 || !strings.Contains(found[0].String(), ": e (") {
			t.Errorf("got %v", found)
		}
		if why := strings.Join(cluster.Why("e"), "\n"); strings.Contains(why, "is alive") {
			t.Error(why)
		}
		w.Pause()
		for _, n := range w.nodes {
			n.Kill()
		}
	})
}
