package report_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/report"
)

// The queries go through a, so the cases cover the first node as sender, as receiver and as bystander.
func TestOneWayAndTwoWayBlocksAreToldApart(t *testing.T) {
	const a, b, c, d = "a (10.0.0.1:7946)", "b (10.0.0.2:7946)", "c (10.0.0.3:7946)", "d (10.0.0.4:7946)"
	for rule, want := range map[string][]string{
		"b>c":     {"One-way block: traffic from " + b + " to " + c + " is dropped"},
		"c>b":     {"One-way block: traffic from " + c + " to " + b + " is dropped"},
		"a>c":     {"One-way block: traffic from " + a + " to " + c + " is dropped"},
		"c>a":     {"One-way block: traffic from " + c + " to " + a + " is dropped"},
		"b>c c>b": {"Two-way block: between " + b + " and " + c},
		"a>c c>a": {"Two-way block: between " + a + " and " + c},
		"b>d d>b d>c": {
			"Two-way block: between " + d + " and " + b, "One-way block: traffic from " + d + " to " + c + " is dropped",
		},
	} {
		t.Run(rule, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := &world{t: t, nodes: map[string]*nekton.Node{}}
				for _, name := range []string{"a", "b", "c", "d", "e"} {
					w.start(name, func(c *nekton.Config) { c.Voters = nil })
					defer w.nodes[name].Kill()
				}
				time.Sleep(10 * time.Second)
				for link := range strings.FieldsSeq(rule) {
					from, to, _ := strings.Cut(link, ">")
					w.Cut(nektontest.Link{From: from, To: to, OneWay: true})
				}
				var looks [2]*report.Cluster
				for i, pause := range []time.Duration{10 * time.Second, 4 * time.Second} {
					time.Sleep(pause)
					var err error
					if looks[i], err = report.AskAll(t.Context(), nekton.Config{Network: w.Host("laptop"), Join: []string{"a"}}); err != nil {
						t.Fatal(err)
					}
				}
				found := looks[1].Findings(looks[0])
				if !slices.EqualFunc(found, want, func(f report.Finding, want string) bool { return strings.HasPrefix(f.What, want) }) {
					t.Errorf("got  %+v\nwant %q", found, want)
				}
			})
		})
	}
}

// untested is a source whose nodes report their last path tests, as most rounds of the dashboard ask them to.
type untested struct{ report.Source }

func (s untested) Inspect(ctx context.Context, address string, q report.Question) (report.Answer, error) {
	q.Try = false
	return s.Source.Inspect(ctx, address, q)
}

func TestABlockThatHasEndedIsNotReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, nodes: map[string]*nekton.Node{}}
		for _, name := range []string{"a", "b", "c"} {
			w.start(name, func(c *nekton.Config) { c.Voters = nil })
			defer w.nodes[name].Kill()
		}
		findings := func(from report.Source) []report.Finding {
			cluster, err := report.AskAll(t.Context(), from)
			if err != nil {
				t.Fatal(err)
			}
			return cluster.Findings(nil)
		}
		laptop := nekton.Config{Network: w.Host("laptop"), Join: []string{"a"}}
		time.Sleep(10 * time.Second)
		heal := w.Cut(nektontest.Link{From: "b", To: "c", OneWay: true})
		time.Sleep(10 * time.Second)
		if found := findings(laptop); len(found) != 1 || !strings.HasPrefix(found[0].What, "One-way block") {
			t.Fatalf("during the block: %+v", found)
		}
		heal()
		time.Sleep(5 * time.Second) // b and c have probed each other
		if found := findings(untested{laptop}); len(found) > 0 {
			t.Errorf("after the block: %+v", found)
		}
	})
}

// A two-way block ends during the second look: both tests of the path have failed, and then one end has received a packet.
func TestTheEndOfATwoWayBlockIsNoOneWayBlock(t *testing.T) {
	for receiver, sender := range map[string]string{"b": "c", "c": "b"} {
		synctest.Test(t, func(t *testing.T) {
			before, after := looksAsACutEnds(t, []string{"b"}, receiver, sender)
			if found := after.Findings(before); len(found) != 1 || found[0].Kind != "path blocked" {
				t.Errorf("%s has just heard from %s: %+v", receiver, sender, found)
			}
		})
	}
}

// The node that receives the first packet has missed the first look, so nothing shows that it has heard its peer before.
func TestOneAnswerShowsNoDirectionToWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		before, after := looksAsACutEnds(t, []string{"b"}, "c", "b")
		i := slices.IndexFunc(before.Nodes, func(r report.Reply) bool { return r.Name == "c" })
		before.Nodes[i] = report.Reply{Answer: report.Answer{Name: "c", Addr: before.Nodes[i].Addr}, Err: report.ErrNoHost}
		if found := after.Findings(before); len(found) != 1 || found[0].Kind != "path blocked" {
			t.Errorf("%+v", found)
		}
	})
}

// An outage of c's network ends during the second look, and one packet has arrived so far.
func TestTheEndOfAnOutageIsNoOneWayBlock(t *testing.T) {
	for _, tt := range []struct {
		cutFrom          []string
		receiver, sender string
		want             string
	}{
		{[]string{"a", "b", "laptop"}, "b", "c", "host unreachable"},
		{[]string{"a", "b"}, "b", "c", "node isolated"},
		{[]string{"a", "b"}, "c", "b", "node isolated"},
	} {
		synctest.Test(t, func(t *testing.T) {
			before, after := looksAsACutEnds(t, tt.cutFrom, tt.receiver, tt.sender)
			found := after.Findings(before)
			found = slices.DeleteFunc(found, func(f report.Finding) bool { return f.Kind == report.Partition }) // which is true too
			if len(found) != 1 || found[0].Kind != tt.want {
				t.Errorf("%+v: %+v", tt, found)
			}
		})
	}
}

// looksAsACutEnds cuts node c off from some hosts, and looks twice. The second time, receiver has just heard from sender.
func looksAsACutEnds(t *testing.T, cutFrom []string, receiver, sender string) (before, after *report.Cluster) {
	w := &world{t: t, nodes: map[string]*nekton.Node{}}
	for _, name := range []string{"a", "b", "c"} {
		w.start(name, func(c *nekton.Config) { c.Voters = nil })
		defer w.nodes[name].Kill()
	}
	lookAfter := func(pause time.Duration) *report.Cluster {
		time.Sleep(pause)
		cluster, err := report.AskAll(t.Context(), nekton.Config{Network: w.Host("laptop"), Join: []string{"a"}})
		if err != nil {
			t.Fatal(err)
		}
		return cluster
	}
	time.Sleep(10 * time.Second)
	for _, host := range cutFrom {
		w.Cut(nektontest.Link{From: host, To: "c"})
	}
	before = lookAfter(30 * time.Second)
	after = lookAfter(4 * time.Second)
	for _, r := range after.Nodes {
		for i := range r.Members {
			if r.Name == receiver && r.Members[i].Name == sender {
				r.Members[i].Heard = r.Time
			}
		}
	}
	return before, after
}

func TestALinkIsConfirmedWhicheverEndIsBlamed(t *testing.T) {
	// look returns a survey in which the tests of some links have failed. "ab" is the test of b by a.
	look := func(path report.Path, failed string) *report.Cluster {
		var c report.Cluster
		names := []string{"a", "b", "c", "d"}
		for _, name := range names {
			a := report.Answer{Name: name, Joined: true}
			for _, peer := range names {
				m := report.Member{Name: peer, State: report.Alive}
				if strings.Contains(failed, name+peer) {
					m.Path = path
				}
				a.Members = append(a.Members, m)
			}
			c.Nodes = append(c.Nodes, report.Reply{Answer: a})
		}
		return &c
	}
	for _, path := range []report.Path{report.Nothing, report.Refusing, report.Hanging, report.NoPackets, report.NoStreams, report.NoLong} {
		before := look(path, "ab ac")
		for failed, want := range map[string]int{"ab db": 1, "ba bd": 1, "bd": 0, "": 0} {
			if found := look(path, failed).Findings(before); len(found) != want {
				t.Errorf("%s on %q: got %+v, want %d findings", path, failed, found, want)
			}
		}
	}
}

// In a large cluster, one end of a link may have been silent for minutes before the link was cut.
func TestADirectionWorksOnlyIfATestHasArrived(t *testing.T) {
	now := time.Now()
	end := func(name, peer string, silence time.Duration) report.Reply {
		tested := report.Member{Name: peer, State: report.Alive, Path: report.Nothing, Heard: now.Add(-silence)}
		return report.Reply{Answer: report.Answer{Name: name, Joined: true, Time: now, Members: []report.Member{tested}}}
	}
	for silence, want := range map[time.Duration]string{29 * time.Second: "one-way block", 31 * time.Second: "two-way block"} {
		c := report.Cluster{Nodes: []report.Reply{end("a", "b", silence), end("b", "a", 3*time.Minute)}}
		if found := c.Findings(nil); len(found) != 1 || found[0].Kind != want {
			t.Errorf("a has heard from b %v ago: got %+v, want %s", silence, found, want)
		}
	}
}
