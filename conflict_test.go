//go:build go1.25

package nekton_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
)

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
				if line := `voters="[n0 n1 n2]" other="[n2 n3 n4]"`; len(test.lists) == 5 && c.log.count(line) != 2 {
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
		c.until(10*time.Second, "no node has quorum", func() bool { return c.withQuorum() == "" })
		if got := c.nodes[0].VoterList(); !slices.Equal(got.Conflict, []string{"n2"}) || got.StableFor != 0 {
			c.Errorf("got %+v", got)
		}
		c.nodes[2].Kill()
		c.until(10*time.Second, "the conflict has ended", func() bool { return c.withQuorum() == "n0 n1" })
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
	virtual(t, 2, func(c *nekton.Config) { c.Voters = []string{"n0", "n1", "n2\n"} }, func(c *cluster) {
		for _, name := range []string{"", "n2\n", "\x80", strings.Repeat("x", 256), strings.Repeat("x", 1<<20)} {
			err := c.nodes[0].ChangeVoters(c.Context(), "n0", "n1", name)
			if !errors.Is(err, nekton.ErrVoters) || len(err.Error()) > 200 {
				c.Errorf("%.10q: got %.200v", name, err)
			}
		}
		if err := c.nodes[0].ChangeVoters(c.Context(), "n0", "n1", strings.Repeat("x", 255)); err != nil {
			c.Error(err)
		}
		if got := c.log.count("invalid voter name"); got != 2 {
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
		if time.Sleep(30 * time.Second); c.log.count(warning) > 0 {
			c.Fatal("a warning, although all nodes have the same list")
		}
		c.start(func(c *nekton.Config) { c.Voters = []string{"n0"} })
		if time.Sleep(10 * time.Second); c.log.count(`others="[n5 has [n0]]"`) != 5 {
			c.Error("not every node names the stale one")
		}
	})
}
