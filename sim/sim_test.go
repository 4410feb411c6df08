package sim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/types"
)

func TestCommandsRoundTripThroughParseAndString(t *testing.T) {
	for _, line := range []string{
		"start n0..n9,a,b through n0 over 1m", "pause a for 300ms every 5s", "cut a to others for 1h30m", "lose 2.5%",
		"lose 20% from a,b to c", "block streams to c", "delay 50ms for 10s", "publish all colour of 3000", "clock a ahead -1h",
		"expect a,b hold c dead within 10s", "expect no deaths among n1..n31", "expect agreed", "seed 7", "seed 0", "delay 0", "lose 33.3333%",
	} {
		a, err := Parse(line)
		if err != nil || a.String() != line {
			t.Errorf("%q is written %q, %v", line, a, err)
		}
	}
	for line, want := range map[string]string{
		"":                             "empty command",
		"jump a":                       `unknown command "jump"`,
		"kill":                         "missing argument; want: kill WHO",
		"kill a b":                     `unexpected "b"`,
		"lose 20":                      "not a percentage",
		"start n9..n1":                 "not a range",
		"pause a for a while":          "invalid duration",
		"restart a every 1ns":          "never end",
		"start n0..n99999999":          "more than 1048576 nodes",
		"lose NaN%":                    "not a percentage",
		"expect a hold b alvie":        `unknown state "alvie" (valid: alive, suspect`,
		"expect a hold c dead by noon": `unexpected "by"`,
	} {
		if _, err := Parse(line); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v; want %q", line, err, want)
		}
	}
}

// An expectation that would be vacuously true probably contains a typo, so it fails.
func TestVacuousExpectationsFail(t *testing.T) {
	for line, want := range map[string]string{
		"expect b read a color":                   "color of a was never published",
		"expect a read b colour":                  "colour of b was never published",
		"expect b read a table":                   "a could not publish table",
		"expect a,zzz hold b alive":               "zzz was never started",
		"expect b hold a,zzz alive":               "zzz was never started",
		"expect a,all in quorum":                  "all was never started",
		"expect no deaths among zzz":              "zzz was never started",
		"expect a hold a dead":                    "a sees a as alive",
		"attack zzz with lies for 1s":             "zzz was never started",
		"expect all read all colour":              "",
		"expect all read a colour":                "",
		"expect a hold a alive":                   "",
		"expect a,b,late hold a,b alive":          "", // late is going to be started
		"expect c hold a gone":                    "none of these nodes is running",
		"attack late with replays for 1s":         "",
		"expect b hold d dead within 2562047h47m": "",
	} {
		c := New(LAN())
		err := c.Play(context.Background(), "start a,b,c,d\nwait 3s\nvoters all\nkill c,d\npublish a colour\npublish a table of 2147483647\n"+
			"wait 1s\nstart a,late over 1h\n"+line, io.Discard)
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v; want %q", line, err, want)
		}
	}
}

// The command partition gives the same run as split or cut, packet for packet.
func TestPartitionIsSplitOrCut(t *testing.T) {
	trace := func(line string) string {
		var out strings.Builder
		c := New(LAN())
		c.Trace(&out)
		if err := c.Play(context.Background(), "start a,b,c,d\nwait 1s\ntell packets\n"+line+"\nwait 4s", io.Discard); err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		return out.String()
	}
	for args, same := range map[string]string{
		"a from b": "split", "a,b from c,d": "split", "a from others for 1s every 2s": "split",
		"a to b": "cut", "others to a for 1s every 2s": "cut",
	} {
		if got := trace("partition " + args); got != trace(same+" "+args) || !strings.Contains(got, " -x ") {
			t.Errorf("partition %s drops no packet, or differs from %s:\n%s", args, same, got)
		}
	}
	if _, err := Parse("partition a b"); err == nil || !strings.Contains(err.Error(), "want: partition WHO from WHOM") {
		t.Errorf("partition a b: got %v, want an error with the syntax", err)
	}
}

// Every kind of long-running command stops when the context is done.
func TestARunStopsWhenItsContextIsDone(t *testing.T) {
	for _, line := range []string{"wait 2562047h", "start x0..x9999", "expect a hold b dead within 2562047h",
		"publish all colour\nrestart all every 1us\nwait 1h"} {
		ctx := &budget{context.Background(), 500}
		if err := New(LAN()).Play(ctx, "start a,b\nwait 1s\nlose 50%\n"+line, io.Discard); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%s: %v", line, err)
		}
	}
}

func TestRunsAreDeterministic(t *testing.T) {
	testkit.SkipIfShort(t)
	tell := func(seed uint64) string {
		var out strings.Builder
		c := New(LAN())
		c.Trace(&out)
		if err := c.Play(context.Background(), "tell packets\n"+Random(seed).String(), &out); err != nil {
			t.Error(err)
		}
		return out.String()
	}
	if first := tell(3); len(first) < 1000 || first != tell(3) || first == tell(4) {
		t.Errorf("seed 3 tells %d bytes; again the same: %v; seed 4 the same: %v", len(first), first == tell(3), first == tell(4))
	}
	for _, seed := range []uint64{44, 138, 758} { // seeds in which several voters time out, or several members are purged, at once
		first := tell(seed)
		for range 8 {
			if tell(seed) != first {
				t.Fatalf("seed %d gives another run the next time", seed)
			}
		}
	}
}

// A member that returns after a false positive is not a new start, and a metadata event does not count the owner's other keys again.
func TestAReportCountsOnlyTheFirstObservationOfAChange(t *testing.T) {
	c := New(LAN())
	r := c.Report()
	const scenario = "start a,b\npublish a x\nwait 5s\nsplit a from b for 1m\nwait 2m\npublish a y\nwait 5s"
	if err := c.Play(context.Background(), scenario, io.Discard); err != nil {
		t.Fatal(err)
	}
	for _, n := range r.changes {
		for p, took := range n.delays {
			if took > time.Second {
				t.Errorf("%s hears of %q after %v", p.name, n.what, took)
			}
		}
	}
	if len(r.changes) != 4 {
		t.Errorf("two starts and two values are %d news", len(r.changes))
	}
}

func TestShrinkingFindsAMinimalScript(t *testing.T) {
	script := Random(8)
	for _, line := range []string{"kill a,b,c", "wait 17s", "pause b for 90s"} {
		a, err := Parse(line)
		if err != nil {
			t.Fatal(err)
		}
		script = append(script, a)
	}
	small := script.reduce(1000, func(s Script) bool {
		text := s.String()
		return strings.Contains(text, "kill") && strings.Contains(text, "pause") && strings.Index(text, "kill") < strings.LastIndex(text, "pause")
	})
	if len(small) != 2 || len(small[0].Who) != 1 || small[1].For > time.Second {
		t.Errorf("what is left is\n%s", small)
	}
}

// A liar wraps node a, and falsifies its output to violate an invariant.
type liar struct {
	Node
	member func(l *liar, m member.Member) member.Member
	ready  func(l *liar, r Ready) Ready
	value  func(l *liar, value []byte) []byte
	status types.NodeStatus
	calls  int
}

func (l *liar) Member(name string) (member.Member, bool) {
	m, ok := l.Node.Member(name)
	if l.member != nil && name != "a" {
		return l.member(l, m), true
	}
	return m, ok
}

func (l *liar) Members() iter.Seq[member.Member] {
	return func(yield func(member.Member) bool) {
		for m := range l.Node.Members() {
			if m, _ = l.Member(m.Name); !yield(m) {
				return
			}
		}
	}
}

func (l *liar) Ready(now time.Duration) Ready {
	r := l.Node.Ready(now)
	if l.ready != nil {
		return l.ready(l, r)
	}
	return r
}

func (l *liar) Value(of, key string) ([]byte, bool) {
	v, ok := l.Node.Value(of, key)
	if l.value != nil && of != "a" {
		v = l.value(l, v)
	}
	return v, ok
}

func (l *liar) Status() types.NodeStatus {
	if l.status != 0 {
		return l.status
	}
	return l.Node.Status()
}

// The checker reports a violation when a node is modified to commit it.
func TestInvariantViolationsAreDetected(t *testing.T) {
	alive := func(_ *liar, m member.Member) member.Member { m.State = member.Alive; return m }
	event := func(kind Kind) func(*liar, Ready) Ready {
		return func(l *liar, r Ready) Ready {
			if l.calls++; l.calls == 1500 {
				r.Events = append(r.Events, Event{Kind: kind, Name: "b"})
			}
			return r
		}
	}
	for _, test := range []struct {
		law    string
		liar   liar
		script string
	}{
		{"own word", liar{member: func(_ *liar, m member.Member) member.Member { m.Stamp.Incarnation++; return m }}, "start a,b\nwait 1s"},
		{"own word", liar{ready: event(Departure),
			member: func(_ *liar, m member.Member) member.Member { m.State = member.Left; return m }}, "start a,b,c\nwait 10m"},
		{"the dead stay dead", liar{ready: func(l *liar, r Ready) Ready {
			if l.calls > 0 {
				l.calls++
			}
			if l.calls == 1000 { // long after its death, b reappears with the same version
				r.Events = append(r.Events, Event{Kind: Joined, Name: "b"})
			}
			for _, e := range r.Events {
				if e.Kind == Failed {
					l.calls = 1
				}
			}
			return r
		}, member: func(l *liar, m member.Member) member.Member {
			if l.calls >= 1000 {
				m.State = member.Alive
			}
			return m
		}}, "start a,b,c\nwait 5s\nkill b\nwait 10m"},
		{"detection", liar{member: alive}, "start a,b,c\nwait 5s\nkill b\nwait 10m"},
		{"no false death", liar{ready: event(Failed),
			member: func(_ *liar, m member.Member) member.Member { m.State = member.Dead; return m }}, "start a,b,c\nwait 10m"},
		{"majority", liar{status: types.NODE_STATUS_UP}, "start a,b,c\nvoters all\nwait 5s\nkill b,c\nwait 10m"},
		{"verdict", liar{status: types.NODE_STATUS_SUSPECT_NOT_IN_QUORUM}, "start a,b,c\nvoters all\nwait 10m"},
		{"values go forward", liar{value: func(l *liar, _ []byte) []byte {
			l.calls++
			return fmt.Appendf(nil, "%d ", 1000-l.calls)
		}}, "start a,b,c\npublish b colour\nwait 5s\npublish b colour\nwait 5s"},
		{"farewell", liar{ready: func(_ *liar, r Ready) Ready {
			for i := range r.Events {
				if r.Events[i].Kind == Departed {
					r.Events[i].Kind = Published
				}
			}
			return r
		}}, "start a,b,c\nexpect agreed within 1m\nwait 1s\nleave a\nwait 1m"},
		{"packet size", liar{ready: func(_ *liar, r Ready) Ready {
			r.Packets = append(r.Packets, Packet{Data: make([]byte, 1401)})
			return r
		}}, "start a\nwait 1s"},
		{"traffic", liar{ready: func(_ *liar, r Ready) Ready {
			for range 100 {
				r.Packets = append(r.Packets, Packet{})
			}
			return r
		}}, "start a,b\nwait 1m"},
		{"agreement", liar{member: func(_ *liar, m member.Member) member.Member { m.State = member.Suspect; return m }}, "start a,b\ncalm"},
		{"values arrive", liar{value: func(*liar, []byte) []byte { return nil }}, "start a,b\npublish b colour\ncalm"},
		{"quorum returns", liar{status: types.NODE_STATUS_NOT_IN_QUORUM}, "start a,b,c\nvoters all\ncalm"},
		{"rest", liar{ready: func(l *liar, r Ready) Ready {
			r.Events = append(r.Events, Event{Kind: Isolated})
			return r
		}}, "start a,b,c\ncalm"},
	} {
		t.Run(test.law, func(t *testing.T) {
			c := New(LAN())
			start, script, _ := strings.Cut(test.script, "\n")
			if err := c.Do("%s", start); err != nil {
				t.Fatal(err)
			}
			test.liar.Node, c.latest("a").node = c.latest("a").node, &test.liar
			err := c.Play(context.Background(), script, io.Discard)
			var v *Violation
			if !errors.As(err, &v) || v.Law != test.law {
				t.Errorf("%v", err)
			}
		})
	}
	for _, law := range Laws() {
		if len(law[0]) == 0 || !strings.HasSuffix(law[1], ".") {
			t.Errorf("%q", law)
		}
	}
}

// An unreachable voter still counts while the other nodes of its failure domain are queried. It must stop counting even if one of them
// changes its address during the query.
func TestFailedVotersStopCountingWhenADomainPeerMoves(t *testing.T) {
	testkit.SkipIfShort(t)
	for after := 5 * time.Second; after < 15*time.Second; after += 100 * time.Millisecond {
		c := New(LAN())
		script := fmt.Sprintf("set Domains on\nstart a/n0,a/n1,b/n1..b/n4\nvoters all\nwait 5s\npoweroff b/n1..b/n4\nwait %v\nmove "+
			"b/n1\nwait 20s", after)
		if err := c.Play(context.Background(), script, io.Discard); err != nil {
			t.Fatalf("it moves after %v: %v", after, err)
		}
		for _, observer := range []string{"a/n0", "a/n1"} {
			for _, failed := range []types.NodeId{"b/n2", "b/n3", "b/n4"} {
				if n, known := c.Node(observer).(*nodeAdapter).Quorum.Node(failed); !known || n.Status == types.NODE_STATUS_UP {
					t.Errorf("it moves after %v: %s has %s as %v; known: %v", after, observer, failed, n.Status, known)
				}
			}
		}
	}
}

// A process crashes and restarts at the same address under a new name. Connections to the address are then accepted, but the old name must
// still be declared dead.
func TestACrashIsDetectedDespiteAddressReuse(t *testing.T) {
	for wire, bound := range map[string]time.Duration{"off": 3500 * time.Millisecond, "on": 6500 * time.Millisecond} {
		for seed := range 24 {
			c := New(LAN())
			last := 1 + seed%4
			for _, line := range []string{fmt.Sprint("seed ", seed), "set Memberlist " + wire, fmt.Sprint("start n0..n", last),
				"expect agreed within 20s", fmt.Sprintf("wait %dms", 10_000+seed*137), "kill n1", "wait 20ms"} {
				if err := c.Do("%s", line); err != nil {
					t.Fatal(err)
				}
			}
			c.address("x")
			c.addrs["x"] = c.addrs["n1"]
			if err := c.Do("start x through n0"); err != nil {
				t.Fatal(err)
			}
			if err := c.Do("expect others hold n1 gone within %v", bound); err != nil {
				t.Errorf("memberlist's wire %s, seed %d: %v", wire, seed, err)
			}
		}
	}
}

// Two of six voters are behind an ingress firewall. They still receive pings from each other, so they learn that they were declared dead
// only through push-pull, which is infrequent on memberlist's wire protocol.
func TestTwoVotersBehindAFirewallLoseQuorum(t *testing.T) {
	testkit.SkipIfShort(t)
	for seed := range 12 {
		c := New(LAN())
		script := fmt.Sprintf("seed %d\nset Memberlist on\nset PushPullInterval 30s\nstart n0..n5\nvoters all\nwait 5s\n"+
			"block entry from others to n4,n5 for 90s\nlose 30%% to n4,n5 for 90s\nlose 30%% from n4,n5 for 90s\nwait 85s", seed)
		if err := c.Play(context.Background(), script, io.Discard); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// A node that is paused while it joins keeps the metadata that arrived during the pause.
func TestAPauseDuringAJoinLosesNoMetadata(t *testing.T) {
	for ms := range 10 {
		script := fmt.Sprintf("set Values 3000\nstart n0..n2\nwait 3s\nrestart n0\nwait %dms\npause n0 for 7s\ncalm", ms)
		if err := New(LAN()).Play(context.Background(), script, io.Discard); err != nil {
			t.Errorf("after %d ms: %v", ms, err)
		}
	}
}

// Two isolated nodes have declared each other dead. When they reconnect, each sends its refutation at once. Otherwise their member lists
// would differ until the next push-pull, when the cluster should already be idle.
func TestAReconnectedNodeRefutesAtOnce(t *testing.T) {
	for seed := range 60 {
		script := fmt.Sprintf("seed %d\nset Values 3000\nstart n0,n1\nwait 3s\ncut n0 to n1 for 10s\nwait 7.2s\npause n0 for 800ms\n"+
			"wait 1.8s\npause n1 for 4.6s\nwait 5s\ncalm", seed)
		if err := New(LAN()).Play(context.Background(), script, io.Discard); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}
