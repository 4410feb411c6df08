package apitest

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
)

// voters returns the voters of a node, present or not.
func voters(n *nekton.Node) []string {
	alive, missing := n.Voters()
	all := slices.Concat(alive, missing)
	slices.Sort(all)
	return all
}

// have reports whether all nodes have these voters, and all of them count.
func (c *cluster) have(names ...string) bool {
	return !slices.ContainsFunc(c.nodes, func(n *nekton.Node) bool {
		alive, missing := n.Voters()
		return len(missing) > 0 || !slices.Equal(alive, names)
	})
}

// One call changes the voters of all, and nobody loses the majority meanwhile.
func TestAVoterChangeReachesAllMembersAndKeepsQuorum(t *testing.T) {
	with := func(c *nekton.Config) { c.Voters = []string{"n0", "n1", "n2"} }
	virtual(t, 16, with, func(c *cluster) {
		c.until(time.Second, "all are in the majority", func() bool {
			return !slices.ContainsFunc(c.nodes, func(n *nekton.Node) bool { return !n.InMajority() })
		})
		var lost atomic.Int32
		for _, n := range c.nodes {
			go func() {
				for e := range n.Events(c.Context()) {
					if e.Kind == nekton.MajorityLost && c.Context().Err() == nil {
						lost.Add(1)
					}
				}
			}()
		}
		began := time.Now()
		if err := c.nodes[9].ChangeVoters(c.Context(), "n3", "n4", "n5", "n6", "n7"); err != nil {
			c.Fatal(err)
		}
		c.Logf("8 steps among 16 took %v", time.Since(began))
		c.until(time.Second, "all have the new voters", func() bool { return c.have("n3", "n4", "n5", "n6", "n7") })
		time.Sleep(10 * time.Second)
		if n := lost.Load(); n > 0 {
			c.Errorf("the majority was lost %d times", n)
		}
		for _, n := range c.nodes {
			if !n.InMajority() {
				c.Errorf("%v is not in the majority: it has %v", n, voters(n))
			}
		}
	})
}

func TestWhyVotersDoNotChange(t *testing.T) {
	virtual(t, 3, nil, func(c *cluster) {
		ctx, cancel := context.WithTimeout(c.Context(), time.Minute)
		defer cancel()
		if err := c.nodes[0].ChangeVoters(ctx, "n0"); !errors.Is(err, nekton.ErrVoters) {
			c.Errorf("without voters: %v", err)
		}
		for _, n := range c.nodes {
			n.SetVoters("n0", "n1", "n2")
		}
		if err := c.nodes[0].ChangeVoters(ctx, "a", "b", "n1"); !errors.Is(err, nekton.ErrVoters) {
			c.Errorf("to voters of which most are missing: %v", err)
		}
		if !c.have("n0", "n1", "n2") {
			c.Error("something has changed")
		}
	})
}

// Two sides have lists that differ by more than one name. Neither counts the votes of the other, and both logs name both lists.
func TestLogsOfBothSidesNameOtherVoters(t *testing.T) {
	with := func(c *nekton.Config) {
		if c.Voters = []string{"n0", "n1", "n2"}; c.Name > "n2" {
			c.Voters = []string{"n2", "n3", "n4"}
		}
	}
	virtual(t, 5, with, func(c *cluster) {
		time.Sleep(20 * time.Second)
		for i, n := range c.nodes {
			alive, missing := n.Voters()
			if want := []int{3, 2}[i/3]; len(alive) != want || len(missing) != 3-want {
				c.Errorf("%v: %v vote, %v do not", n, alive, missing)
			}
		}
		for _, line := range []string{
			`voters="[n0 n1 n2]" others="[n3 has [n2 n3 n4]]"`, `voters="[n2 n3 n4]" others="[n0 has [n0 n1 n2]]"`,
		} {
			if c.log.Count(line) == 0 {
				c.Errorf("no log says %s", line)
			}
		}
	})
}

// A member that comes back with old voters does not count, and is not in the majority, until one more call gives it the new ones. Its list
// is as long as theirs, and has exactly half of its voters, which is no quorum.
func TestAMemberWithOldVotersIsLeftOutUntilTheNextCall(t *testing.T) {
	old := func(c *nekton.Config) { c.Voters = []string{"n0", "n1", "n4", "n5"} }
	virtual(t, 4, func(c *nekton.Config) { c.Voters = []string{"n0", "n1", "n2"} }, func(c *cluster) {
		change := func() {
			if err := c.nodes[0].ChangeVoters(c.Context(), "n0", "n1", "n2", "n3"); err != nil {
				c.Error(err)
			}
		}
		change()
		c.start(old)
		c.start(old)
		c.until(time.Second, "they are there", func() bool { return c.all(6) })
		time.Sleep(20 * time.Second)
		if got, list := c.withQuorum(), c.nodes[0].VoterList(); got != "n0 n1 n2 n3" || list.StableFor < 20*time.Second {
			c.Errorf("quorum on %q, and n0 has %+v", got, list)
		}
		change()
		c.until(time.Second, "all have the same voters and quorum", func() bool {
			return c.have("n0", "n1", "n2", "n3") && c.withQuorum() == "n0 n1 n2 n3 n4 n5"
		})
	})
}

// Two nodes change the voters at once. One goes after the other, or is told that it has not worked. The next change works all the same.
func TestTwoChangesOfVotersAtOnce(t *testing.T) {
	with := func(c *nekton.Config) { c.Voters = []string{"n0", "n1", "n2"} }
	virtual(t, 8, with, func(c *cluster) {
		goals := [][]string{{"n1", "n2", "n3"}, {"n4", "n5", "n6", "n7"}}
		errs := make(chan error)
		for i, goal := range goals {
			go func() { errs <- c.nodes[i].ChangeVoters(c.Context(), goal...) }()
		}
		one, two := <-errs, <-errs
		if one != nil && two != nil && !(errors.Is(one, nekton.ErrVoters) && errors.Is(two, nekton.ErrVoters)) {
			c.Error(one, two)
		}
		time.Sleep(10 * time.Second)
		if err := c.nodes[7].ChangeVoters(c.Context(), "n7"); err != nil {
			c.Error(err)
		}
		c.until(time.Second, "all have the same voters", func() bool { return c.have("n7") })
	})
}

// A node announces an address at which nobody can reach it. All others answer it, and go on without it. It claims no
// majority for longer than ten seconds, and all that it says about that agrees.
func TestAnUnreachableVoterHasNoQuorum(t *testing.T) {
	voters := func(c *nekton.Config) { c.Voters = []string{"n0", "n1", "n2"} }
	virtual(t, 2, voters, func(c *cluster) {
		lost := c.start(func(c *nekton.Config) { voters(c); c.Advertise = "n2:99" })
		ctx, cancel := context.WithTimeout(c.Context(), 40*time.Second)
		defer cancel()
		var gained, left time.Time
		for e := range lost.Events(ctx) {
			switch e.Kind {
			case nekton.MajorityGained:
				gained = e.Time
			case nekton.MajorityLost:
				left = e.Time
			}
		}
		alive, missing := lost.Voters()
		if took := left.Sub(gained); took <= 0 || took > 10*time.Second || lost.InMajority() || !slices.Equal(alive, []string{"n2"}) ||
			len(missing) != 2 {
			c.Errorf("it has left the majority after %v; now in it: %v, alive %q, missing %q", took, lost.InMajority(), alive, missing)
		}
		for _, n := range c.nodes[:2] {
			if !n.InMajority() {
				c.Errorf("%s has lost the majority, too", n.Name())
			}
		}
	})
}

// withQuorum returns the names of the nodes that have quorum.
func (c *cluster) withQuorum() string {
	var names []string
	for _, n := range c.nodes {
		if n.InMajority() {
			names = append(names, n.Name())
		}
	}
	return strings.Join(names, " ")
}

func TestTwoVoterListsNeverBothKeepQuorum(t *testing.T) {
	for _, test := range []struct {
		name  string
		lists []string // of n0, n1, …
		want  string   // the nodes with quorum
	}{
		{"overlapping lists", []string{"n0 n1 n2", "n0 n1 n2", "n2 n3 n4", "n2 n3 n4", "n2 n3 n4"}, ""},
		{"each its own voter, and a non-voter", []string{"n0", "n1", "n0"}, ""},
		{"a voter without a list counts for both", []string{"n0 n2", "n1 n2", ""}, ""},
		{"a shorter list, with a non-voter", []string{"n0 n1", "n0 n1", "n2", "n2"}, "n0 n1"},
		{"a stale minority", []string{"n0 n1 n2", "n0 n1 n2", "n1 n2 n3"}, "n0 n1"},
		{"a stale half", []string{"n0", "n0 n1"}, "n0"},
	} {
		t.Run(test.name, func(t *testing.T) {
			with := func(c *nekton.Config) { c.Voters = strings.Fields(test.lists[c.Name[1]-'0']) }
			virtual(t, len(test.lists), with, func(c *cluster) {
				time.Sleep(10 * time.Second)
				if got := c.withQuorum(); got != test.want {
					c.Errorf("quorum on %q, want %q", got, test.want)
				}
				if line := `voters="[n0 n1 n2]" other="[n2 n3 n4]"`; len(test.lists) == 5 && c.log.Count(line) != 2 {
					c.Errorf("n0 and n1 do not log %s", line)
				}
				if err := c.nodes[0].ChangeVoters(c.Context(), "n0", "n1"); err != nil {
					c.Fatal(err)
				}
				c.until(time.Second, "all have quorum", func() bool { return len(strings.Fields(c.withQuorum())) == len(c.nodes) })
			})
		})
	}
}

// Each side of a partition gets its own list. Before they are in contact again, both have quorum.
func TestAConflictIsFoundWhenAPartitionHeals(t *testing.T) {
	virtual(t, 3, func(c *nekton.Config) { c.Voters = []string{"n0", "n1", "n2"} }, func(c *cluster) {
		c.Split([]string{"n2"})
		time.Sleep(30 * time.Second)
		c.nodes[2].SetVoters("n2")
		if got := c.withQuorum(); got != "n0 n1 n2" {
			c.Fatalf("quorum on %q", got)
		}
		c.Split()
		c.until(time.Minute, "the partition has healed", func() bool { return c.all(3) })
		c.until(10*time.Second, "only the longer list has quorum", func() bool { return c.withQuorum() == "n0 n1" })
		if got := c.nodes[2].VoterList(); !slices.Equal(got.Conflict, []string{"n0", "n1", "n2"}) || got.StableFor != 0 {
			c.Errorf("got %+v", got)
		}
		c.nodes[1].Kill()
		c.until(20*time.Second, "the conflict has ended", func() bool { return c.nodes[2].InMajority() && !c.nodes[0].InMajority() })
	})
}

func TestStableForCountsFromTheLatestChange(t *testing.T) {
	virtual(t, 1, func(c *nekton.Config) { c.Voters = []string{"n0"} }, func(c *cluster) {
		n := c.nodes[0]
		time.Sleep(time.Minute)
		n.SetVoters("n0", "n1")
		n.SetVoters("n0")
		time.Sleep(time.Second)
		n.SetVoters("n0", "n0") // no change
		if got := n.VoterList(); got.StableFor != time.Second || !slices.Equal(got.Names, []string{"n0"}) || got.Conflict != nil {
			c.Errorf("got %+v", got)
		}
	})
}

// ChangeVoters rejects such names, and can remove them. Config.Voters only warns.
func TestVotersThatNoMemberCanBe(t *testing.T) {
	virtual(t, 2, func(c *nekton.Config) { c.Voters = []string{"n0", "n1", "n2\x00"} }, func(c *cluster) {
		for _, name := range []string{"", "n2\n", "\x80", strings.Repeat("x", 256), strings.Repeat("x", 1<<20)} {
			err := c.nodes[0].ChangeVoters(c.Context(), "n0", "n1", name)
			if !errors.Is(err, nekton.ErrVoters) || len(err.Error()) > 200 {
				c.Errorf("%.10q: got %.200v", name, err)
			}
		}
		if err := c.nodes[0].ChangeVoters(c.Context(), "n0", "n1", strings.Repeat("x", 255)); err != nil {
			c.Error(err)
		}
		if got := c.log.Count("invalid voter name"); got != 2 {
			c.Errorf("%d warnings, want one per node", got)
		}
	})
}

// Only voters announce a new list, so the others seem to keep their old one. A non-voter that really has a stale list is still named.
func TestAChangeOfVotersLeavesNoWarningAboutNonVoters(t *testing.T) {
	const warning = "some members have a different voter list"
	virtual(t, 5, func(c *nekton.Config) { c.Voters = []string{"n0"} }, func(c *cluster) {
		if err := c.nodes[0].ChangeVoters(c.Context(), "n0", "n1"); err != nil {
			c.Fatal(err)
		}
		if time.Sleep(30 * time.Second); c.log.Count(warning) > 0 {
			c.Fatal("a warning, although all nodes have the same list")
		}
		c.start(func(c *nekton.Config) { c.Voters = []string{"n0"} })
		if time.Sleep(10 * time.Second); c.log.Count(`others="[n5 has [n0]]"`) != 5 {
			c.Error("not every node names the stale one")
		}
	})
}
