package report_test

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/nekton-go/nekton/report"
)

// The member b returns after a has tested its path in the second survey, but in time to answer the query.
func TestAnOutageThatEndsDuringASurveyIsNoBrokenLink(t *testing.T) {
	for path, err := range map[report.Path]error{
		report.Hanging: report.ErrHangs, report.Refusing: report.ErrEnded, report.Nothing: report.ErrNoHost,
	} {
		look := func(state string, err error) *report.Cluster {
			a, b := report.Member{Name: "a", State: report.Alive}, report.Member{Name: "b", State: report.Alive}
			tested := report.Member{Name: "b", State: state, Path: path}
			return &report.Cluster{Nodes: []report.Reply{
				{Answer: report.Answer{Name: "a", Joined: true, Members: []report.Member{a, tested}}},
				{Answer: report.Answer{Name: "b", Joined: true, Members: []report.Member{a, b}}, Err: err},
			}}
		}
		for before, want := range map[string]int{report.Failed: 0, report.Suspect: 0, report.Alive: 1} {
			if found := look(report.Alive, nil).Findings(look(before, err)); len(found) != want {
				t.Errorf("%s, after b was %s: got %+v, want %d findings", path, before, found, want)
			}
		}
	}
}

// The seeds a and b list each other, and the survivor c lists their first processes as failed.
func TestRestartedSeedsAreAPartitionOnlyIfNoSurvivorReconnects(t *testing.T) {
	for name, test := range map[string]struct {
		uptime   time.Duration
		instance uint64
		lost     []report.Member
		want     bool
	}{
		"they have just restarted":        {11 * time.Second, 2, nil, false},
		"no survivor has reconnected":     {13 * time.Second, 2, nil, true},
		"the survivor has lost these two": {11 * time.Second, 1, nil, true},
		"they have lost the survivor":     {11 * time.Second, 2, []report.Member{{Name: "c", State: report.Failed}}, true},
	} {
		now := time.Now()
		survivor := report.Answer{Name: "c", Joined: true, Time: now, Members: []report.Member{
			{Name: "a", State: report.Failed, Instance: 1}, {Name: "b", State: report.Failed, Instance: 1}, {Name: "c", State: report.Alive},
		}}
		seeds := []report.Member{
			{Name: "a", State: report.Alive, Instance: test.instance}, {Name: "b", State: report.Alive, Instance: test.instance},
		}
		c := report.Cluster{Nodes: []report.Reply{{Answer: survivor}}}
		for _, seed := range seeds {
			answer := report.Answer{Name: seed.Name, Joined: true, Time: now, Began: now.Add(-test.uptime), Members: append(seeds, test.lost...)}
			c.Nodes = append(c.Nodes, report.Reply{Answer: answer})
		}
		found := c.Findings(nil)
		if isPartition := len(found) > 0 && found[0].Kind == report.Partition; isPartition != test.want {
			t.Errorf("%s: got %+v", name, found)
		}
	}
}

// The new node a has heard of x, whose host has just failed. Only b has met x.
func TestAFailingMemberIsNoJoinerWithAWrongAddress(t *testing.T) {
	for state, want := range map[string]int{report.Suspect: 0, report.Failed: 0, report.Left: 1} {
		live := []report.Member{{Name: "a", State: report.Alive}, {Name: "b", State: report.Alive}}
		c := report.Cluster{Nodes: []report.Reply{
			{Answer: report.Answer{Name: "a", Joined: true, Alive: 2, Members: live, Unmet: []report.Unmet{{Name: "x"}}}},
			{Answer: report.Answer{Name: "b", Joined: true, Alive: 2, Members: append(live, report.Member{Name: "x", State: state})}},
		}}
		if found := c.Findings(nil); len(found) != want {
			t.Errorf("x is %s: got %+v, want %d findings", state, found, want)
		}
	}
}

// The node a does not reach x. If another one does, x has joined, and the fault is on the path.
func TestAMemberThatANodeListsIsNoJoinerWithAWrongAddress(t *testing.T) {
	advertised, other := netip.MustParseAddrPort("10.0.0.9:7946"), netip.MustParseAddrPort("10.0.0.8:7946")
	a, b := report.Member{Name: "a", State: report.Alive}, report.Member{Name: "b", State: report.Alive}
	xAt := func(addr netip.AddrPort) report.Member {
		return report.Member{Name: "x", State: report.Alive, Addr: addr}
	}
	unmet := []report.Unmet{{Name: "x", Addr: advertised}}
	const wrongAddress, pathBlocked = "wrong advertise address", "path blocked"
	for name, test := range map[string]struct {
		second report.Answer
		want   string
	}{
		"b lists it":                       {report.Answer{Alive: 3, Members: []report.Member{a, b, xAt(advertised)}}, pathBlocked},
		"b lists it at another address":    {report.Answer{Alive: 3, Members: []report.Member{a, b, xAt(other)}}, wrongAddress},
		"b does not know it":               {report.Answer{Alive: 2, Members: []report.Member{a, b}}, wrongAddress},
		"b's summary counts one more":      {report.Answer{Alive: 3, Members: []report.Member{b}, Summary: true}, pathBlocked},
		"b's summary counts the same":      {report.Answer{Alive: 2, Members: []report.Member{b}, Summary: true}, wrongAddress},
		"b counts one more, but misses it": {report.Answer{Alive: 3, Members: []report.Member{b}, Summary: true, Unmet: unmet}, wrongAddress},
	} {
		test.second.Name, test.second.Joined = "b", true
		c := report.Cluster{Nodes: []report.Reply{
			{Answer: report.Answer{Name: "a", Joined: true, Alive: 2, Members: []report.Member{a, b}, Unmet: unmet}},
			{Answer: test.second},
		}}
		if found := c.Findings(nil); len(found) != 1 || found[0].Kind != test.want {
			t.Errorf("%s: got %+v, want %q", name, found, test.want)
		}
	}
}

func TestAMemberThatQueriesItsPeersIsNoJoinerWithAWrongAddress(t *testing.T) {
	a, b := report.Member{Name: "a", State: report.Alive}, report.Member{Name: "b", State: report.Alive}
	x := report.Member{Name: "x", State: report.Alive}
	for aliveForB, want := range map[int]string{2: "wrong advertise address", 3: "path blocked"} {
		c := report.Cluster{Nodes: []report.Reply{
			{Answer: report.Answer{Name: "x", Joined: true, Alive: 3, Members: []report.Member{a, b, x}}},
			{Answer: report.Answer{Name: "a", Joined: true, Alive: 2, Members: []report.Member{a, b}, Unmet: []report.Unmet{{Name: "x"}}}},
			{Answer: report.Answer{Name: "b", Joined: true, Alive: aliveForB, Members: []report.Member{b}, Summary: true}},
		}}
		if found := c.Findings(nil); len(found) != 1 || found[0].Kind != want {
			t.Errorf("b counts %d: got %+v, want %q", aliveForB, found, want)
		}
	}
}

// The member d is so short of CPU that it never answers. Its socket is full, so it acks no ping, but it still serves a connection at times.
func TestTestsThatHangBlameTheProcessUnlessTheirLinksAreSilent(t *testing.T) {
	for silence, want := range map[time.Duration]string{3 * time.Second: "process unresponsive", time.Minute: "connections stall"} {
		now := time.Now()
		var c report.Cluster
		for name, path := range map[string]report.Path{"a": report.Hanging, "b": report.Hanging, "c": report.NoPackets} {
			d := report.Member{Name: "d", State: report.Alive, Path: path, Heard: now.Add(-silence)}
			answer := report.Answer{Name: name, Joined: true, Summary: true, Time: now, Members: []report.Member{d}}
			c.Nodes = append(c.Nodes, report.Reply{Answer: answer})
		}
		c.Nodes = append(c.Nodes, report.Reply{Answer: report.Answer{Name: "d"}, Err: report.ErrHangs})
		if found := c.Findings(&c); len(found) == 0 || found[0].Kind != want {
			t.Errorf("after a silence of %v: got %+v, want %s", silence, found, want)
		}
	}
}

// Its peers have declared c failed. It answers the query, and their tests connect to it. A proxy would accept those connections too.
func TestAFailedMemberIsNotPartitionedIfItStalls(t *testing.T) {
	for late, want := range map[time.Duration]bool{0: true, 5 * time.Second: false} {
		a, b := report.Member{Name: "a", State: report.Alive}, report.Member{Name: "b", State: report.Alive}
		majority := []report.Member{a, b, {Name: "c", State: report.Failed, Path: report.Hanging}}
		a.State, b.State = report.Failed, report.Failed
		alone := []report.Member{a, b, {Name: "c", State: report.Alive}}
		c := report.Cluster{Nodes: []report.Reply{
			{Answer: report.Answer{Name: "a", Joined: true, Members: majority}},
			{Answer: report.Answer{Name: "b", Joined: true, Members: majority}},
			{Answer: report.Answer{Name: "c", Joined: true, Alone: true, Late: late, Members: alone}},
		}}
		found := c.Findings(&c)
		blamesNetwork := func(f report.Finding) bool { return f.Kind == report.Partition || f.Kind == "node isolated" }
		if len(found) == 0 || slices.ContainsFunc(found, blamesNetwork) != want {
			t.Errorf("with a delay of %v: got %+v", late, found)
		}
	}
}
