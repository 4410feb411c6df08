package apitest

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
)

func TestEventsReportEachChange(t *testing.T) {
	voters := func(c *nekton.Config) { c.Voters = strings.Split("n0,n1,n2,", ",") }
	virtual(t, 3, voters, func(c *cluster) {
		ctx, cancel := context.WithCancel(c.Context())
		defer cancel()
		var got []string
		step := make(chan struct{})
		go func() {
			defer close(step)
			for e := range c.nodes[0].Events(ctx) {
				got = append(got, e.String())
				if _, err := nekton.Get[string](e.Was, "key"); e.String() == "n1 updated: key" && (e.Was.Name != "n1" || err == nil) {
					c.Errorf("%v, and it was %v, with the key: %v", e, e.Was, err)
				}
			}
		}()
		time.Sleep(time.Second)
		_ = c.nodes[1].Set("key", "value")
		time.Sleep(time.Second)
		_ = c.nodes[1].Delete("key")
		time.Sleep(time.Second)
		_ = c.nodes[1].Close()
		time.Sleep(time.Second)
		c.nodes[2].Kill()
		time.Sleep(10 * time.Second)
		cancel()
		<-step
		want := []string{
			"n0 joined", "n1 joined", "n2 joined", "n0 gained the majority", "n1 updated: key", "n1 updated: no key",
			"n1 gone: left", "n2 updated: suspect", "n2 gone: failed", "n0 lost the majority",
		}
		if !slices.Equal(got, want) {
			c.Errorf("got %q", got)
		}
	})
}

// A loop that is busy for long skips events, but never the last.
func TestASlowEventLoopBlocksNothing(t *testing.T) {
	virtual(t, 3, nil, func(c *cluster) {
		var last string
		for e := range c.nodes[0].Events(c.Context()) {
			if e.Member.Name != "n1" {
				continue
			}
			if e.Kind == nekton.Joined {
				for i := range 100 {
					_ = c.nodes[1].Set("count", i)
					time.Sleep(100 * time.Millisecond)
				}
				if count := read[int](c.nodes[0], c.nodes[1], "count"); count != 99 {
					c.Errorf("while its loop is stalled, the node reads %d", count)
				}
			}
			count, _ := nekton.Get[int](e.Member, "count")
			if last += fmt.Sprint(e.Kind, " "); e.Kind == nekton.Gone {
				break
			}
			if e.Kind == nekton.Updated {
				last += fmt.Sprint(count, " ")
				_ = c.nodes[1].Set("count", 100)
				time.Sleep(time.Second)
				c.nodes[1].Kill()
				time.Sleep(20 * time.Second)
			}
		}
		if last != "joined updated 99 gone " {
			c.Errorf("got %s", last)
		}
	})
}

// The body of a loop can see a member in Members before the loop has yielded its Joined event. If the member went without any event then,
// a loop that waits for its departure would wait forever.
func TestALoopReportsEveryMemberThatItStartsWith(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*cluster)
		want   string
	}{
		"crash": {func(c *cluster) { c.nodes[3].Kill() }, "n1 joined, n2 joined, n3 joined, n3 gone: failed"},
		"leave": {func(c *cluster) { _ = c.nodes[3].Close() }, "n1 joined, n2 joined, n3 joined, n3 gone: left"},
		"all others go, so the backlog is pruned": {func(c *cluster) {
			for _, n := range c.nodes[1:] {
				n.Kill()
			}
		}, "n1 joined, n1 gone: failed, n2 joined, n2 gone: failed, n3 joined, n3 gone: failed"},
		"restart": {func(c *cluster) {
			_ = c.nodes[3].Close()
			c.start(func(config *nekton.Config) { config.Name = "n3" })
		}, "n1 joined, n2 joined, n3 joined, n3 gone: left, n3 joined"},
		"a later member comes and goes": {func(c *cluster) {
			n := c.start(nil)
			time.Sleep(time.Second)
			_ = n.Close()
		}, "n1 joined, n2 joined, n3 joined, n4 joined, n4 gone: left"},
	} {
		virtual(t, 4, nil, func(c *cluster) {
			ctx, cancel := context.WithTimeout(c.Context(), 2*time.Minute)
			defer cancel()
			var got []string
			began, seen := time.Now(), map[string]bool{}
			for e := range c.nodes[0].Events(ctx) {
				if e.Member.Name == "n0" {
					time.Sleep(time.Second)
					test.change(c)
					time.Sleep(time.Minute)
					continue
				}
				if e.Member.Name != "n4" && !seen[e.Member.Name] && !e.Time.Equal(began) {
					c.Errorf("%s: the time of %q is %v after the start of the loop", name, e, e.Time.Sub(began))
				}
				seen[e.Member.Name] = true
				got = append(got, e.String())
			}
			if strings.Join(got, ", ") != test.want {
				c.Errorf("%s: got %q, want %s", name, got, test.want)
			}
		})
	}
}

// The counters of members agree with the list, whatever has happened: a cut, crashes, and a quick restart.
func TestCountersAgreeWithTheList(t *testing.T) {
	virtual(t, 5, nil, func(c *cluster) {
		c.Split([]string{"n0"})
		time.Sleep(time.Minute)
		c.Split()
		c.until(time.Minute, "all know each other again", func() bool { return c.all(5) })
		c.nodes[4].Kill()
		c.nodes = c.nodes[:4]
		c.start(nil)
		time.Sleep(time.Second)
		_ = c.nodes[3].Close()
		c.nodes = append(c.nodes[:3], c.nodes[4])
		time.Sleep(time.Minute)
		for _, n := range c.nodes {
			if s := n.Stats(); int(s.Joined-s.Failed-s.Left) != s.Alive || s.Alive != 4 || s.Left != 1 {
				c.Errorf("%s: %+v", n.Name(), s)
			}
		}
	})
}

// A deployment restarts one node after the other. Whoever hears of the next process before the goodbye of the last one still
// reports that the member has left. One that has crashed has failed, however soon it is back.
func TestARestartTellsHowTheLastProcessEnded(t *testing.T) {
	testkit.SkipIfShort(t)
	for _, want := range []nekton.State{nekton.Left, nekton.Failed} {
		virtual(t, 32, nil, func(c *cluster) {
			time.Sleep(5 * time.Second)
			ctx, cancel := context.WithCancel(c.Context())
			var group sync.WaitGroup
			gone := make([]map[nekton.State]int, len(c.nodes))
			for i, n := range c.nodes[:8] {
				gone[i] = map[nekton.State]int{}
				group.Go(func() {
					for e := range n.Events(ctx) {
						if e.Kind == nekton.Gone {
							gone[i][e.Member.State]++
						}
					}
				})
			}
			time.Sleep(time.Second)
			for i := 8; i < 32; i++ {
				if want == nekton.Left {
					_ = c.nodes[i].Close()
				} else {
					c.nodes[i].Kill()
				}
				name := c.nodes[i].Name()
				c.nodes[i] = c.start(func(config *nekton.Config) { config.Name, config.Network = name, c.Host(name) })
				c.nodes = c.nodes[:32]
				time.Sleep(500 * time.Millisecond)
			}
			time.Sleep(10 * time.Second)
			cancel()
			group.Wait()
			for i, states := range gone[:8] {
				if states[want] != 24 || len(states) > 1 {
					c.Errorf("%s reports %v, want 24 times %v", c.nodes[i].Name(), states, want)
				}
			}
		})
	}
}

// A process that crashes and is back before anybody suspects it has lost what was in its memory.
func TestAQuickRestartIsTold(t *testing.T) {
	virtual(t, 3, nil, func(c *cluster) {
		events := eventsOf(c, c.nodes[0], func() {
			c.nodes[2].Kill()
			n, err := nekton.Start(nekton.Config{Name: "n2", Join: []string{"n0"}, Network: c.Host("n2")})
			if err != nil {
				c.Fatal(err)
			}
			c.nodes[2] = n
		})
		if want := []string{"n2 gone: failed", "n2 joined"}; !slices.Equal(events[len(events)-2:], want) {
			c.Errorf("events are %q", events)
		}
	})
}

func startQuietly(c nekton.Config) (*nekton.Node, error) {
	c.Logger = slog.New(slog.DiscardHandler)
	return nekton.Start(c)
}

// Each case leaves e failed or left, and returns a node that has not seen it go. That node must list in Gone what a lists, with the
// same time, or the sharding recipe of docs/sharding.md gives the two different owners.
func TestANewNodeLearnsEarlierDepartures(t *testing.T) {
	type cluster = nektontest.Cluster[*nekton.Node]
	var seeds map[string][]string
	for name, story := range map[string]func(*cluster) *nekton.Node{
		"it joins after a crash": func(c *cluster) *nekton.Node {
			c.Crash("e")
			time.Sleep(10 * time.Second)
			return c.Start("new")
		},
		"it joins after a graceful leave": func(c *cluster) *nekton.Node {
			_ = c.Running()["e"].Close()
			time.Sleep(3 * time.Second)
			return c.Start("new")
		},
		"it crashed together with e": func(c *cluster) *nekton.Node {
			c.Crash("e")
			c.Crash("b")
			time.Sleep(3 * time.Second)
			return c.Start("b")
		},
		"its seed knows it second-hand": func(c *cluster) *nekton.Node {
			c.Crash("e")
			time.Sleep(3 * time.Second)
			c.Start("first")
			time.Sleep(3 * time.Second)
			seeds["new"] = []string{"first"}
			return c.Start("new")
		},
		"its seed has not joined yet": func(c *cluster) *nekton.Node {
			c.Crash("e")
			time.Sleep(3 * time.Second)
			seeds["new"] = []string{"first"}
			c.Split([]string{"first", "new"})
			c.Start("first")
			n := c.Start("new")
			time.Sleep(time.Second)
			c.Split()
			time.Sleep(12 * time.Second)
			return n
		},
		"it has no seed, and is taken back": func(c *cluster) *nekton.Node {
			c.Crash("e")
			c.Crash("b")
			time.Sleep(3 * time.Second)
			seeds["b"] = nil
			n := c.Start("b")
			c.WaitAgreed()
			time.Sleep(2 * time.Second)
			return n
		},
		"it joins before a host failure is detected": func(c *cluster) *nekton.Node {
			c.Split([]string{"e"})
			n := c.Start("new")
			for _, listed := c.Running()["a"].Member("e"); listed; _, listed = c.Running()["a"].Member("e") {
				time.Sleep(100 * time.Millisecond)
			}
			time.Sleep(2 * time.Second)
			return n
		},
		"it joins at the moment of a crash": func(c *cluster) *nekton.Node {
			c.Crash("e")
			n := c.Start("new")
			time.Sleep(3 * time.Second)
			return n
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				seeds = map[string][]string{}
				c := nektontest.NewCluster(t, func(c nekton.Config) (*nekton.Node, error) {
					c.Join = []string{"a"}
					if join, ok := seeds[c.Name]; ok {
						c.Join = join
					}
					return startQuietly(c)
				}, "a", "b", "c", "e")
				c.WaitAgreed()
				time.Sleep(2 * time.Second)
				n := story(c)
				if err := n.WaitJoined(t.Context()); err != nil {
					t.Fatal(err)
				}
				got := n.Gone()
				want := slices.DeleteFunc(c.Running()["a"].Gone(), func(m nekton.Member) bool { return m.Name == n.Name() })
				if len(want) != 1 || fmt.Sprint(got) != fmt.Sprint(want) || (got[0].Why == nil) != (want[0].Why == nil) {
					t.Fatalf("Gone is %v, want %v", got, want)
				}
				if apart := got[0].Since.Sub(want[0].Since).Abs(); apart > time.Second {
					t.Errorf("Since is %v off", apart)
				}
				if s := n.Stats(); s.Failed+s.Left > 0 || int(s.Joined) != len(n.Members()) {
					t.Errorf("%d joined, %d failed and %d left; want only the %d members", s.Joined, s.Failed, s.Left, len(n.Members()))
				}
			})
		})
	}
}

func TestAMissedFailureIsNoEventAndEndsWhenTheMemberReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nektontest.NewCluster(t, startQuietly, "a", "b", "e")
		c.WaitAgreed()
		c.Crash("e")
		c.WaitAgreed() // takes seconds if e has crashed before it had idle connections
		time.Sleep(3 * time.Second)
		n, events := c.Start("new"), make(chan nekton.EventKind, 10)
		go func() {
			for e := range n.Events(t.Context()) {
				if e.Member.Name == "e" && e.Kind != nekton.Updated {
					events <- e.Kind
				}
			}
		}()
		time.Sleep(time.Second)
		if len(n.Gone()) != 1 || len(events) > 0 {
			t.Fatalf("Gone is %v, after %d events about e", n.Gone(), len(events))
		}
		c.Start("e")
		time.Sleep(time.Second)
		if len(n.Gone()) > 0 || len(events) != 1 || <-events != nekton.Joined {
			t.Errorf("e is back: Gone is %v, want nobody, and one event Joined", n.Gone())
		}
	})
}

// An application that stops writing when a voter is gone must not find that it still has quorum.
func TestQuorumIsUpToDateWhenAVoterJoinsOrLeaves(t *testing.T) {
	voters := func(c *nekton.Config) { c.Voters = []string{"n0", "n1", "n2"} }
	virtual(t, 1, voters, func(c *cluster) {
		observer := c.nodes[0]
		quorum := make(chan bool)
		go func() {
			for e := range observer.Events(c.Context()) {
				if e.Member.Name == "n1" && (e.Kind == nekton.Joined || e.Kind == nekton.Gone) {
					quorum <- observer.InMajority()
				}
			}
		}()
		for round := range 300 {
			c.nodes = c.nodes[:1]
			voter := c.start(voters)
			if !<-quorum {
				c.Fatalf("round %d: no quorum when the second voter's Joined was delivered", round)
			}
			go voter.Close()
			if <-quorum {
				c.Fatalf("round %d: still a quorum when the second voter's Gone was delivered", round)
			}
			time.Sleep(2 * time.Second)
		}
	})
}

func TestAnEventHasTheTimeOfItsChange(t *testing.T) {
	virtual(t, 3, func(config *nekton.Config) { config.Voters = []string{"n0", "n2"} }, func(c *cluster) {
		time.Sleep(5 * time.Second)
		began := time.Now()
		var got []string
		for e := range c.nodes[0].Events(c.Context()) {
			got = append(got, fmt.Sprint(e.Member.Name, " ", e.Kind, " ", e.Time.Sub(began).Round(time.Second)))
			if e.Kind == nekton.MajorityLost {
				break
			}
			if e.Kind != nekton.MajorityGained {
				continue
			}
			for _, change := range []func(){ // while the loop is busy
				func() { _ = c.nodes[1].Set("load", 1) },
				func() { _ = c.nodes[1].Set("load", 2) },
				func() { c.start(nil) },
				func() { _ = c.nodes[3].Set("load", 1) },
				func() { _ = c.nodes[2].Close() },
			} {
				time.Sleep(time.Second)
				change()
			}
			time.Sleep(time.Minute)
		}
		want := []string{
			"n0 joined 0s", "n1 joined 0s", "n2 joined 0s", "n0 gained the majority 0s",
			"n1 updated 2s", "n3 joined 3s", "n2 gone 5s", "n0 lost the majority 5s",
		}
		if !slices.Equal(got, want) {
			c.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestWatchRemovesOnlyWhatItHasReported(t *testing.T) {
	virtual(t, 3, nil, func(c *cluster) {
		time.AfterFunc(time.Second, func() { _ = c.nodes[0].Set("http", ":80") })
		ctx, cancel := context.WithTimeout(c.Context(), 10*time.Second)
		defer cancel()
		var got []string
		for v := range nekton.Watch[string](ctx, c.nodes[0], "http") {
			got = append(got, fmt.Sprint(v.Member.Name, v.Value, " ", v.Err == nil))
			if len(got) == 1 { // while the loop is busy
				_ = c.nodes[1].Set("http", ":81")
				time.Sleep(time.Second)
				_ = c.nodes[1].Close()
				_ = c.nodes[2].Close()
				time.Sleep(time.Second)
			}
		}
		if want := []string{"n0:80 true", "n1:81 true", "n1 false"}; !slices.Equal(got, want) {
			c.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestABusyLoopLearnsOfABriefChangeOfQuorum(t *testing.T) {
	voters := func(config *nekton.Config) { config.Voters = []string{"n0", "n1", "n2"} }
	virtual(t, 3, voters, func(c *cluster) {
		ctx, cancel := context.WithTimeout(c.Context(), 3*time.Minute)
		defer cancel()
		splitInTurn := func(splits ...[]string) {
			for _, side := range splits {
				c.Split(side)
				time.Sleep(20 * time.Second)
			}
		}

		var got []bool
		for e := range c.nodes[0].Events(ctx) {
			if e.Kind != nekton.MajorityGained && e.Kind != nekton.MajorityLost {
				continue
			}
			got = append(got, e.Kind == nekton.MajorityGained)
			switch len(got) {
			case 1:
				splitInTurn([]string{"n0"}, nil)
			case 3:
				splitInTurn([]string{"n0"})
			case 4:
				splitInTurn(nil, []string{"n0"})
			}
		}
		if want := []bool{true, false, true, false, true, false}; !slices.Equal(got, want) {
			c.Errorf("the loop is told of quorum %v, want %v", got, want)
		}
	})
}
