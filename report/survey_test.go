package report

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"
)

// The first node has not heard of a newcomer that joined through another member. That is no partition.
func TestAJoinIsNoPartition(t *testing.T) {
	node := func(name string, sees ...string) Reply {
		r := Reply{Answer: Answer{Name: name, Joined: true, Majority: true, Voters: []string{"a", "b", "c"}}}
		for _, other := range sees {
			r.Members = append(r.Members, Member{Name: other, State: Alive})
		}
		return r
	}
	c := &Cluster{Nodes: []Reply{
		node("a", "a", "b", "c"), node("b", "a", "b", "c", "d"), node("c", "a", "b", "c"), node("d", "a", "b", "c", "d"),
	}}
	if found := c.Findings(nil); len(found) > 0 {
		t.Errorf("got %v", found)
	}
}

// A summary lists a member that is slow, but also one that is reached at its second address.
func TestOnlyAnOutlierHasHighLatency(t *testing.T) {
	for names, want := range map[netip.AddrPort]bool{{}: true, netip.MustParseAddrPort("10.0.0.4:7946"): false} {
		c := &Cluster{Nodes: []Reply{{Answer: Answer{Name: "d", Joined: true, Summary: true}}}}
		for _, name := range []string{"a", "b", "c"} {
			d := Member{Name: "d", State: Alive, RoundTrip: 45 * time.Millisecond, Names: names}
			c.Nodes = append(c.Nodes, Reply{Answer: Answer{Name: name, Joined: true, Summary: true, Members: []Member{d}}})
		}
		found := c.Findings(nil)
		if slices.ContainsFunc(found, func(f Finding) bool { return f.Kind == "high latency" }) != want {
			t.Errorf("with the advertised address %v, got %v", names, found)
		}
	}
}

// troubled returns a cluster in which every node reports a failed member, a pending join, an event and broken paths.
func troubled(size int) *Cluster {
	name := func(i int) string { return fmt.Sprintf("n%06d", i%size) }
	c := &Cluster{Nodes: make([]Reply, size)}
	for i := range c.Nodes {
		a := Answer{Name: name(i), Joined: true, Summary: true, Majority: true, Voters: []string{name(0), name(1), name(2)}}
		a.Members = []Member{{Name: name(i + 1), State: Alive, Path: NoPackets}, {Name: "x", State: Failed}}
		a.Unmet, a.Changes = []Unmet{{Name: "y"}}, []Change{{Member: "x", What: Failed}}
		c.Nodes[i].Answer = a
	}
	return c
}

func BenchmarkFindings(b *testing.B) {
	for _, size := range []int{400, 4000} {
		c := troubled(size)
		b.Run(fmt.Sprint("members=", size), func(b *testing.B) {
			for range b.N {
				c.Findings(c)
				c.History("")
			}
		})
	}
}
