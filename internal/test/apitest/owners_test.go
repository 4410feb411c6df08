package apitest

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/nektontest/agent"
)

func named(names ...string) (members []nekton.Member) {
	for _, name := range names {
		members = append(members, nekton.Member{Name: name})
	}
	return members
}

func numbered(n int) []nekton.Member {
	names := make([]string, n)
	for i := range names {
		names[i] = fmt.Sprint("web-", i)
	}
	return named(names...)
}

const manyKeys = 20_000

// Shares are even, and a newcomer takes only its own.
func TestOwnersHaveEvenShares(t *testing.T) {
	for _, n := range []int{3, 10, 100} {
		members, shares, moved := numbered(n+1), map[string]int{}, 0
		for key := range manyKeys {
			key := fmt.Sprint("user/", key)
			owner := nekton.Owners(key, members[:n], 1)[0].Name
			shares[owner]++
			if after := nekton.Owners(key, members, 1)[0].Name; after != owner {
				moved++
				if after != members[n].Name {
					t.Errorf("%s moves from %s to %s, when %s joins", key, owner, after, members[n].Name)
				}
			}
		}
		for name, share := range shares {
			// A share has a standard deviation of √(manyKeys / n).
			if even := manyKeys / n; len(shares) != n || (share-even)*(share-even) > 4*4*even {
				t.Errorf("%s of %d members has %d keys, and %d would be even", name, n, share, even)
			}
		}
		all := slices.Sorted(maps.Values(shares))
		t.Logf("%d members have %d to %d keys each, and %d move when one more joins", n, all[0], all[n-1], moved)
	}
}

// When the first owner goes, the second one has the key. All others stay where they are.
func TestOnlyTheKeysOfADepartedMemberMove(t *testing.T) {
	members := numbered(10)
	for key := range manyKeys {
		key := fmt.Sprint(key)
		before := nekton.Owners(key, members, 3)
		gone := members[3].Name
		after := nekton.Owners(key, slices.Delete(slices.Clone(members), 3, 4), 3)
		want := slices.DeleteFunc(slices.Clone(before), func(m nekton.Member) bool { return m.Name == gone })
		if len(after) != 3 || !slices.EqualFunc(after[:len(want)], want, func(a, b nekton.Member) bool { return a.Name == b.Name }) {
			t.Fatalf("key %s moves from %v to %v when %s goes", key, before, after, gone)
		}
	}
}

// All releases choose alike, and the order of the list does not count.
func TestOwnersAreFrozen(t *testing.T) {
	for key, want := range map[string]string{"": "[d c b a]", "user/1": "[c b d a]", "user/2": "[b c d a]", "été": "[d b c a]"} {
		for _, list := range [][]nekton.Member{named("a", "b", "c", "d"), named("d", "b", "c", "a")} {
			var got []string
			for _, m := range nekton.Owners(key, list, 9) {
				got = append(got, m.Name)
			}
			if fmt.Sprint(got) != want {
				t.Errorf("%q belongs to %v, want %s", key, got, want)
			}
		}
	}
	if got := nekton.Owners("key", nil, 1); len(got) != 0 {
		t.Errorf("nobody is there, and %v own a key", got)
	}
	if got := nekton.Owners("key", named("a", "b", "a", "b"), 3); len(got) != 2 {
		t.Errorf("the owners among a and b are %v", got)
	}
	if got := nekton.Owners("key", named("a"), -1); len(got) != 0 {
		t.Errorf("%v are -1 members", got)
	}
}

// Node.Owners follows joins, metadata changes, failures and Close, and allocates only its result.
func TestANodeChoosesTheSameOwnersAsTheFunction(t *testing.T) {
	virtual(t, 3, nil, func(c *cluster) {
		n := c.nodes[0]
		compare := func(when string) {
			for i := range 100 {
				key, count := fmt.Sprint("user/", i), i%13-1
				if got, want := n.Owners(key, count), nekton.Owners(key, n.Members(), count); !reflect.DeepEqual(got, want) {
					t.Fatalf("%s: %d owners of %s are %v, want %v", when, count, key, got, want)
				}
			}
		}
		compare("at the start")
		if err := n.Set("load", 1); err != nil {
			t.Fatal(err)
		}
		compare("after a metadata change")
		c.nodes[1].Kill()
		c.until(time.Minute, "n1 has failed", func() bool { return len(n.Members()) == 2 })
		compare("after a failure")
		for range 10 {
			c.start(nil)
		}
		c.until(time.Minute, "all have joined", func() bool { return len(n.Members()) == 12 })
		compare("after joins")
		if allocations := testing.AllocsPerRun(100, func() { n.Owners("key", 3) }); allocations > 1 {
			t.Errorf("%v allocations, want 1", allocations)
		}
		_ = n.Close()
		compare("after Close")
	})
}

func TestTheLastMemberOwnsEveryKeyWhileItCloses(t *testing.T) {
	virtual(t, 1, nil, func(c *cluster) {
		n := c.nodes[0]
		self, _ := n.Member("n0")
		expectSelf := func(when string) {
			owners := n.Owners("key", 2)
			if len(owners) != 1 || owners[0].Name != self.Name || owners[0].Addr != self.Addr || owners[0].State != nekton.Left {
				t.Errorf("%s, the owners are %v", when, owners)
			}
		}
		n.Handle("locate", func(nekton.Message) ([]byte, error) {
			time.Sleep(50 * time.Millisecond)
			expectSelf("during Close")
			return nil, nil
		})
		time.AfterFunc(time.Millisecond, func() { _ = n.Close() })
		if _, err := n.Ask(c.Context(), "n0", "locate", nil); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Hour)
		expectSelf("after Close")
		if owners := n.Owners("key", 0); len(owners) > 0 {
			t.Errorf("for a count of 0, the owners are %v", owners)
		}
	})
}

// While their lists differ, members may choose other owners. In a cluster of ten, that lasts for up to 6 s after a partition has ended, and
// for milliseconds after a join, a leave or a pause. With -v, the test prints these times.
func TestOwnersDifferForSeconds(t *testing.T) {
	testkit.SkipIfShort(t)
	type cluster = *nektontest.Cluster[*nekton.Node]
	for _, change := range []struct {
		what    string
		make    func(cluster)
		members int // afterwards
		most    time.Duration
	}{
		{"a member joins", func(c cluster) { c.Start("m10") }, 11, 100 * time.Millisecond},
		{"a member leaves", func(c cluster) { c.Running()["m9"].Close() }, 9, 100 * time.Millisecond},
		{"a process crashes", func(c cluster) { c.Running()["m9"].Kill() }, 9, time.Second},
		{"a host loses power", func(c cluster) { c.Split([]string{"m9"}) }, 9, 8 * time.Second},
		{"a cut ends", func(c cluster) {
			c.Split([]string{"m7", "m8", "m9"})
			time.Sleep(time.Minute)
			c.Split()
		}, 10, 7 * time.Second},
		{"a host that stood still goes on", func(c cluster) {
			c.Pause("m9")
			time.Sleep(time.Minute)
			c.Pause()
		}, 10, 10 * time.Second},
	} {
		shortest, longest := time.Hour, time.Duration(0)
		for range 10 {
			synctest.Test(t, func(t *testing.T) {
				var names []string
				for i := range 10 {
					names = append(names, fmt.Sprint("m", i))
				}
				c := nektontest.NewCluster(t, nekton.Start, names...)
				c.WaitAgreed()
				time.Sleep(10*time.Second + rand.N(time.Second))
				began := time.Now()
				if change.make(c); change.members == 10 {
					began = time.Now()
				}
				agreed := func() bool {
					for name, n := range c.Running() {
						if len(n.Members()) != change.members && (name != "m9" || change.members > 9) {
							return false
						}
					}
					return true
				}
				for !agreed() {
					time.Sleep(time.Millisecond)
				}
				took := time.Since(began)
				shortest, longest = min(shortest, took), max(longest, took)
			})
		}
		t.Logf("%s: %v to %v", change.what, shortest, longest)
		if longest > change.most {
			t.Errorf("%s: it took %v until all members agreed, and %v is the most", change.what, longest, change.most)
		}
	}
}

func BenchmarkOwners(b *testing.B) {
	for _, n := range []int{10, 1000} {
		members := numbered(n)
		b.Run(fmt.Sprint("members=", n), func(b *testing.B) {
			b.ReportAllocs()
			for range b.N {
				nekton.Owners("user/4711", members, 2)
			}
		})
	}
}

func TestAgentsOwnNoKeysAndAreNotAsked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nektontest.NewCluster(t, func(config nekton.Config) (*nekton.Node, error) {
			config.Handlers = map[string]nekton.Handler{"put": {Func: func(nekton.Message) ([]byte, error) { return nil, nil }}}
			return nekton.Start(config)
		})
		c.StartVoters(agent.Start, "a", "b", "c")
		web := c.Start("web-0")
		c.Start("web-1")
		c.WaitAgreed()

		namesOf := func(members []nekton.Member) (names []string) {
			for _, m := range members {
				names = append(names, m.Name)
			}
			return names
		}
		var unmarked []nekton.Member // as a node sees them that knows no agents
		for _, m := range web.Members() {
			unmarked = append(unmarked, nekton.Member{Name: m.Name})
			if len(m.Values()) > 0 {
				t.Errorf("%s shows %v", m.Name, m.Values())
			}
		}
		for i := range 100 {
			key := fmt.Sprint("key-", i)
			want := slices.DeleteFunc(namesOf(nekton.Owners(key, unmarked, 5)), func(name string) bool { return len(name) == 1 })
			for _, got := range [][]nekton.Member{web.Owners(key, 3), nekton.Owners(key, web.Members(), 3)} {
				if !slices.Equal(namesOf(got), want) {
					t.Fatalf("the owners of %s are %v, want %v", key, got, want)
				}
			}
		}

		answers := slices.Collect(web.AskAll(t.Context(), web.Members(), "put", nil))
		if len(answers) != 2 || answers[0].Err != nil || answers[1].Err != nil {
			t.Errorf("AskAll yields %v", answers)
		}

		if err := errors.Join(c.Stop("web-1"), c.Stop("web-0")); err != nil {
			t.Error(err)
		}
		if got := web.Owners("key", 1); len(got) != 1 || got[0].Name != "web-0" {
			t.Errorf("a closed node among agents names the owners %v", got)
		}
	})
}

func TestAnApplicationCannotPassForAnAgent(t *testing.T) {
	virtual(t, 1, nil, func(c *cluster) {
		_, startErr := nekton.Start(nekton.Config{Name: "other", Network: c.Host("other"), Values: map[string]any{"nekton/agent": true}})
		for _, err := range []error{startErr, c.nodes[0].Set("nekton/agent", true)} {
			if !errors.Is(err, nekton.ErrReservedKey) {
				c.Errorf("got %v", err)
			}
		}
	})
}

// A process can restart so fast that its name is never off the list.
func TestOwnersFollowsAWorkerThatAnAgentReplaces(t *testing.T) {
	virtual(t, 2, nil, func(c *cluster) {
		before := len(c.nodes[0].Owners("key", 2))
		c.nodes[1].Kill()
		a, err := agent.Start(nekton.Config{Name: "n1", Join: []string{"n0"}, Network: c.Host("n1"), Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			c.Fatal(err)
		}
		defer a.Close()
		time.Sleep(time.Second)
		if after := c.nodes[0].Owners("key", 2); before != 2 || len(after) != 1 || len(c.nodes[0].Members()) != 2 {
			c.Errorf("%d owners have become %v", before, after)
		}
	})
}
