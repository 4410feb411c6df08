package status_test

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/status"
)

// An overview is the part of cluster.json that the dashboard opens on.
type overview struct {
	Health, Headline, Source string
	Pause                    time.Duration // in milliseconds
	Voters                   *struct{ Total, Available, Needed, Nodes int }
	Leases                   []report.Lease
	Members                  []struct {
		Name, State, Addr, Version string
		RoundTrip                  float64
		Voter                      bool
		Problems                   []string
	}
}

// states counts the members by state and problems.
func (o *overview) states() string {
	count := map[string]int{}
	for _, m := range o.Members {
		count[strings.Join(append([]string{m.State}, m.Problems...), "/")]++
	}
	return fmt.Sprint(count)
}

// A visitor has the dashboard open.
type visitor struct {
	*testing.T
	handler http.Handler
}

// next loads the page's data, and waits as the page does.
func (v visitor) next() (o overview) {
	v.Helper()
	w := get(v.handler, "/cluster.json", "localhost")
	if err := json.Unmarshal(w.Body.Bytes(), &o); err != nil {
		v.Fatalf("%v: %s", err, w.Body)
	}
	time.Sleep(o.Pause * time.Millisecond)
	return o
}

// watch checks that the dashboard is never green for some time, and what it shows in the end.
func (v visitor) watch(d time.Duration, headline, states string) (o overview) {
	v.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); {
		if o = v.next(); o.Health == "healthy" {
			v.Fatalf("it is green, %v before the end, with %s", time.Until(end), o.states())
		}
	}
	if o.Headline != headline || o.states() != states {
		v.Errorf("it shows %q with %s, want %q with %s", o.Headline, o.states(), headline, states)
	}
	return o
}

// A cluster has real nodes n1, n2 and so on, in virtual time. The first five vote.
type cluster struct {
	nektontest.Network
	names []string
	nodes []*nekton.Node
}

func startCluster(t *testing.T, size int) *cluster {
	c := new(cluster)
	for i := range size {
		name := fmt.Sprint("n", i+1)
		node, err := nekton.Start(nekton.Config{
			Name: name, Cluster: "shop", Join: []string{"n1"}, Voters: []string{"n1", "n2", "n3", "n4", "n5"},
			Network: c.Host(name), Logger: slog.New(slog.DiscardHandler),
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(node.Kill)
		c.names, c.nodes = append(c.names, name), append(c.nodes, node)
	}
	time.Sleep(10 * time.Second)
	return c
}

// A router is a host that reaches both sides of a partition: it dials each node from that node's own host.
type router struct {
	nekton.Network
	*cluster
}

func (r router) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	for i, node := range r.nodes {
		if self, _ := node.Member(r.names[i]); self.Addr.String() == address {
			return r.Host(r.names[i]).Dial(ctx, network, address)
		}
	}
	return r.Network.Dial(ctx, network, address)
}

func (c *cluster) fromOutside() http.Handler {
	return status.Handler(nekton.Config{Join: []string{"n1"}, Cluster: "shop", Network: router{c.Host("n1"), c}})
}

func TestTheDashboardIsGreenOnlyAfterTwoRounds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 6)
		v := visitor{t, status.Handler(c.nodes[0])}
		for range 2 {
			if o := v.next(); o.Health != "checking" {
				t.Errorf("at first it is %s", o.Health)
			}
			o := v.next()
			if o.Health != "healthy" || o.states() != "map[alive:6]" || o.Source != "n1" || fmt.Sprint(*o.Voters) != "{5 5 3 6}" {
				t.Errorf("then it is %+v", o)
			}
			if m := o.Members[1]; m.Addr != c.nodes[1].Report().Addr.String() || m.Version == "" || !m.Voter || o.Members[5].Voter {
				t.Errorf("the members are %+v", o.Members)
			}
			time.Sleep(time.Minute) // with the page closed, so that what it knew is out of date
		}
	})
}

func TestTheDashboardIsNotGreenWhileItConfirmsAProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 6)
		v := visitor{t, status.Handler(c.nodes[0])}
		v.next()
		v.next()
		c.nodes[5].Kill()
		v.watch(time.Minute, "Process exited", "map[alive:5 failed/process exited:1]")
	})
}

func TestTheDashboardIsNotGreenForAFlappingMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nektontest.NewCluster(t, nekton.Start, "a", "b", "c")
		for range report.FlappingFailures {
			c.WaitAgreed()
			c.Crash("c")
			c.Start("c")
		}
		c.WaitAgreed()
		for _, node := range c.Running() {
			v := visitor{t, status.Handler(node)}
			if o := v.watch(5*time.Second, "Unstable membership", "map[alive:2 alive/flapping:1]"); o.Health != "warning" {
				t.Errorf("on %v its health is %s", node, o.Health)
			}
		}
	})
}

func TestTheDashboardTellsLeaseNamesApart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 1)
		c.nodes[0].AnnounceLease("x\x80", 1)
		c.nodes[0].AnnounceLease("x\x81", 2)
		if got, want := fmt.Sprint(visitor{t, status.Handler(c.nodes[0])}.next().Leases), `[{"x\x80" n1 1} {"x\x81" n1 2}]`; got != want {
			t.Errorf("the leases are %s, want %s", got, want)
		}
	})
}

func TestTheDashboardFollowsTheLossOfVoters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 5)
		v := visitor{t, status.Handler(c.nodes[0])}
		_ = c.nodes[4].Close()
		v.watch(10*time.Second, "A voter is missing", "map[alive:4 left:1]")
		_ = c.nodes[3].Close()
		v.watch(10*time.Second, "One more failure loses quorum", "map[alive:3 left:2]")
		_ = c.nodes[2].Close()
		time.Sleep(time.Minute)
		if o := v.watch(time.Millisecond, "Quorum lost", "map[alive/no quorum:2 left:3]"); fmt.Sprint(*o.Voters) != "{5 2 3 0}" {
			t.Errorf("the voters are %+v", o.Voters)
		}
	})
}

func TestTheDashboardCallsAPartitionAPartition(t *testing.T) {
	sizes := []int{5}
	if os.Getenv("NEKTON_LONG") != "" {
		sizes = append(sizes, 200)
	}
	for _, size := range sizes {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, minority := startCluster(t, size), size*2/5
				outside := visitor{t, c.fromOutside()}
				outside.next()
				if o := outside.next(); o.Health != "healthy" {
					t.Errorf("before the partition it shows %q", o.Headline)
				}
				c.Split(append([]string{"n4", "n5"}, c.names[size-minority+2:]...))
				outside.watch(50*time.Second, "Network partition", fmt.Sprintf("map[alive:%d partitioned/no quorum:%d]", size-minority, minority))
				visitor{t, status.Handler(c.nodes[0])}.watch(25*time.Second, "Possible network partition",
					fmt.Sprintf("map[alive:%d failed/host unreachable:%d]", size-minority, minority))
				visitor{t, status.Handler(c.nodes[4])}.watch(25*time.Second, "Quorum lost, possible network partition",
					fmt.Sprintf("map[alive/no quorum:%d failed/host unreachable:%d]", minority, size-minority))
			})
		})
	}
}

func TestAVoterThatFailedLongAgoRemainsAWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := healthy("a", "b", "c", "d", "e")
		delete(f.answers, "e")
		for name, a := range f.answers {
			a.Voters, a.Majority, a.Time = []string{"a", "b", "c", "d", "e"}, true, time.Now().Add(2*time.Hour)
			f.believe(name, "e", report.Failed)
		}
		time.Sleep(2 * time.Hour)
		visitor{t, status.Handler(f)}.watch(5*time.Second, "A voter is missing", "map[alive:4 failed/exited:1]")
	})
}

// blackHoles are a fake cluster in which queries to missing members time out.
type blackHoles struct{ *fake }

func (b blackHoles) Inspect(ctx context.Context, address string, q report.Question) (report.Answer, error) {
	a, err := b.fake.Inspect(ctx, address, q)
	if err == nil && ctx.Err() == nil && (address == "" || address == a.Addr.String()) {
		return a, nil
	}
	select {
	case <-time.After(2 * time.Second):
	case <-ctx.Done():
	}
	return report.Answer{}, report.ErrNoHost
}

func TestManyUnreachableMembersDelayNeitherTheDashboardNorTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var names []string
		for i := range 100 {
			names = append(names, fmt.Sprintf("n%02d", i))
		}
		f := healthy(names...)
		for _, name := range names[1:61] {
			delete(f.answers, name)
			f.believe("n00", name, report.Failed)
		}
		f.answers["n00"].Members[99].RoundTrip = 1500 * time.Microsecond
		v := visitor{t, status.Handler(blackHoles{f})}
		if o := v.next(); o.states() != "map[alive:40 failed/no reply:60]" || o.Members[99].RoundTrip != 1.5 {
			t.Errorf("at first it shows %s, and %+v", o.states(), o.Members[99])
		}
		began := time.Now()
		o := v.watch(time.Millisecond, "Possible network partition", "map[alive:40 failed/host unreachable:60]")
		if took := time.Since(began) - o.Pause*time.Millisecond; took > 3*time.Second {
			t.Errorf("a round took %v", took)
		}
	})
}

func TestTheDashboardShowsTheLatestHolderOfEachLease(t *testing.T) {
	f := healthy("a", "b", "c")
	f.answers["a"].Leases = []report.Lease{{Name: "backup", Holder: "a", Token: 5}, {Name: "jobs", Holder: "c", Token: 7}}
	f.answers["b"].Leases = []report.Lease{{Name: "jobs", Holder: "b", Token: 8}}
	f.answers["c"].Leases = f.answers["a"].Leases[1:]
	synctest.Test(t, func(t *testing.T) {
		if got := fmt.Sprint(visitor{t, status.Handler(f)}.next().Leases); got != "[{backup a 5} {jobs b 8}]" {
			t.Errorf("got %s", got)
		}
	})
}

func TestTheDashboardKnowsWhenVotesDependOnARelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 5)
		v := visitor{t, status.Handler(c.nodes[0])}
		isBlocked := func() bool {
			for end := time.Now().Add(20 * time.Second); time.Now().Before(end); {
				v.next()
			}
			return strings.Contains(get(v.handler, "/cluster.json", "localhost").Body.String(), `"blocked"`)
		}
		heal := c.Cut(nektontest.Link{From: "n2", To: "n3"})
		if !isBlocked() {
			t.Error("a cut link does not count as blocked")
		}
		heal()
		c.nodes[4].Kill()
		if isBlocked() {
			t.Error("a crash counts as a blocked path")
		}
	})
}
