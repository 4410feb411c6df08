package rollcall

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/node/entries"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
)

// A world runs parts whose membership lists stay as the test sets them. Its links have no latency.
type world struct {
	now      time.Duration
	nodes    []*node
	udp, tcp func(from, to int) bool // tcp: from can connect to to
}

type node struct {
	*Part
	table          *member.Table
	misses         map[string]bool
	inactive       []string
	reports        map[string]Report
	packets, dials int
	isStopped      bool
	lastPacket     swim.Packet // the latest packet that the node has received
}

func nameOf(i int) string { return fmt.Sprint(i) }

func claimOf(i int) member.Claim {
	addr := netip.AddrPortFrom(netip.MustParseAddr("10.0.0.1"), uint16(1+i))
	return member.Claim{Name: nameOf(i), Addr: addr, State: member.Alive, Stamp: member.Stamp{Life: member.Life{Boot: 1}, Incarnation: 1}}
}

func all(int, int) bool  { return true }
func none(int, int) bool { return false }

func newWorld(n int) *world {
	w := &world{now: time.Hour, udp: all, tcp: all}
	for i := range n {
		w.nodes = append(w.nodes, newNode(claimOf(i), n, n))
	}
	return w
}

// newNode returns a node that knows n nodes, and lists the first of them.
func newNode(self member.Claim, n, listed int) *node {
	x := &node{table: member.New(member.Config{MaxMembers: n}, self), misses: map[string]bool{}, reports: map[string]Report{}}
	var known []string
	for i := range n {
		if nameOf(i) == self.Name {
			continue
		}
		known = append(known, nameOf(i))
		if i < listed {
			x.table.Apply(0, claimOf(i), member.Own)
		}
	}
	x.Part = New(Config{
		View: x.table.View(), Rand: rand.New(rand.NewPCG(1, 2)), Room: 1350,
		Known: func() []string { return known }, Inactive: func() []string { return x.inactive },
		Misses: func(name string) bool { return x.misses[name] }, Answers: func(name string) bool { return name != "" },
	})
	return x
}

func (w *world) run(t *testing.T, d time.Duration) {
	for end := w.now + d; w.now < end; w.now += turn / 2 {
		for i := range w.nodes {
			w.flush(t, i)
		}
	}
}

func (w *world) flush(t *testing.T, from int) {
	x := w.nodes[from]
	if x.isStopped {
		return
	}
	out := x.Ready(w.now)
	x.packets += len(out.Packets)
	x.dials += len(out.Dials)
	for _, r := range out.Reports {
		x.reports[r.Name] = r
	}
	var err error
	for _, p := range out.Packets {
		if to := int(p.To.Addr.Port()) - 1; w.udp(from, to) && !w.nodes[to].isStopped {
			w.nodes[to].lastPacket = p
			err = errors.Join(err, w.nodes[to].Receive(w.now, claimOf(from).Addr, &p))
			w.flush(t, to)
		}
	}
	for _, d := range out.Dials {
		if to := int(d.To.Port()) - 1; w.tcp(from, to) && !w.nodes[to].isStopped {
			ack := swim.Frame{Kind: swim.FrameAck}
			err = errors.Join(err, w.nodes[to].Frame(w.now, &d.First, &ack), x.Frame(w.now, &ack, &swim.Frame{}))
		}
	}
	if err != nil {
		t.Fatal(err)
	}
}

// holds reports whether node a counts node b as running.
func (w *world) holds(a, b int) bool { return w.now < w.nodes[a].reports[nameOf(b)].RunsUntil }

// longestPath links 0 ▶ 1 ▶ 2 ◀ 3 ◀ 4, and no other nodes.
func longestPath(from, to int) bool {
	return from < 2 && to == from+1 || from > 2 && from <= 4 && to == from-1
}

func TestAStatementCrossesTheLongestPathWithoutAGap(t *testing.T) {
	for _, n := range []int{5, 11, 30} {
		for _, overTCP := range []bool{false, true} {
			w := newWorld(n)
			w.udp, w.tcp = func(a, b int) bool { return longestPath(a, b) || longestPath(b, a) }, none
			if overTCP {
				w.udp, w.tcp = none, longestPath
			}
			w.nodes[0].misses["4"] = true
			w.nodes[4].misses["2"] = true // it needs a relay
			span := w.nodes[0].span()
			w.run(t, span/wantGrowth+2*span)
			for range 100 {
				if w.run(t, time.Second); !w.holds(0, 4) {
					t.Fatalf("%d nodes, TCP %v: a running node does not count as such", n, overTCP)
				}
			}
			w.nodes[4].isStopped = true
			if w.run(t, max(time.Minute, span)); w.holds(0, 4) {
				t.Errorf("%d nodes, TCP %v: a stopped node still counts as running", n, overTCP)
			}
		}
	}
}

// docs/reference/limits.md says that the span exceeds a minute above 22 nodes, and is 2.7 s per node.
func TestTheSpanGrowsWithTheCluster(t *testing.T) {
	for n, want := range map[int]time.Duration{11: 31, 22: 60, 30: 81, 100: 268, 300: 801} {
		if got := newNode(claimOf(0), n, n).span().Round(time.Second); got != want*time.Second {
			t.Errorf("among %d nodes, the span is %v, want %d s", n, got, want)
		}
	}
}

func TestOnlyAStatementFromAfterTheMissCounts(t *testing.T) {
	w := newWorld(5)
	w.nodes[1].misses["4"] = true
	w.run(t, time.Minute)
	w.nodes[4].isStopped = true
	w.udp = func(from, to int) bool { return from != 4 && to != 4 }
	w.nodes[0].misses["4"] = true
	for range 70 {
		if w.run(t, time.Second); w.holds(0, 4) {
			t.Fatal("a node counts as running that had stopped before it was missed")
		}
	}
}

func TestTheLastStatementsOfALostSiteAreNotPassedOn(t *testing.T) {
	w := newWorld(6)
	w.nodes[0].misses["5"] = true
	w.run(t, 10*time.Second)
	for i := 2; i < 6; i++ {
		w.nodes[i].isStopped = true
		w.nodes[0].misses[nameOf(i)] = true
	}
	delete(w.nodes[0].misses, "5")
	w.run(t, 30*time.Second)
	if r, err := parseRoll(w.now, w.nodes[0].lastPacket.Pieces[0]); err != nil || len(r.wants) != 3 || len(r.statements) != 1 {
		t.Errorf("the roll is %+v, with the error %v", r, err)
	}
}

func TestARollCallEndsWithItsCause(t *testing.T) {
	w := newWorld(11)
	sent := func(d time.Duration) (n int) {
		for _, x := range w.nodes {
			x.packets, x.dials = 0, 0
		}
		w.run(t, d)
		for _, x := range w.nodes {
			n += x.packets + x.dials
		}
		return n
	}
	if n := sent(time.Minute); n > 0 {
		t.Errorf("a healthy cluster sends %d packets", n)
	}
	for _, c := range [][2]time.Duration{{2 * time.Second, 12 * time.Second}, {2 * time.Minute, 32 * time.Second}} {
		w.nodes[0].misses["1"] = true
		during := sent(c[0])
		clear(w.nodes[0].misses)
		w.run(t, c[1])
		if after := sent(time.Minute); during == 0 || after > 0 {
			t.Errorf("%d packets during a miss of %v, and %d from %v after it", during, c[0], after, c[1])
		}
	}
}

func TestACallReachesAProcessThatHasRestartedUnnoticed(t *testing.T) {
	w := newWorld(12)
	w.tcp = none
	w.udp = func(from, to int) bool { return from > 0 && to > 0 || from+to == 1 }
	successor := claimOf(1)
	successor.Stamp.Boot++
	w.nodes[1] = newNode(successor, 12, 0) // it lists no member, and so calls none
	for i := 1; i < 12; i++ {
		w.nodes[i].inactive = []string{"a domain whose name makes the reply far larger than the call"}
		w.nodes[i].misses["2"] = true
	}
	w.nodes[0].misses["2"] = true
	if w.run(t, 30*time.Second); !w.holds(0, 2) {
		t.Error("the restarted node passes no statement on")
	}
}

func TestANodeThatNoCallReachesLearnsFromAnAckThatItIsWanted(t *testing.T) {
	w := newWorld(2)
	w.udp, w.tcp = none, func(from, _ int) bool { return from == 1 }
	w.nodes[0].misses["1"] = true
	w.run(t, time.Minute)
	ping := entries.Ping(w.nodes[1].table.View(), &member.Member{Claim: claimOf(0)}, 1, nil).First
	ack := swim.Frame{Kind: swim.FrameAck}
	err := errors.Join(w.nodes[0].Frame(w.now, &ping, &ack), w.nodes[1].Frame(w.now, &ack, &swim.Frame{}))
	if w.run(t, 2*time.Minute); err != nil || !w.holds(0, 1) {
		t.Errorf("it does not count as running; the error is %v", err)
	}
}

func TestAPeerThatNeedsARelayIsMissedUntilItReplies(t *testing.T) {
	for _, isCut := range []bool{false, true} {
		w := newWorld(3)
		w.run(t, time.Second)
		w.udp = func(from, to int) bool { return !isCut || from+to != 1 }
		w.tcp = w.udp
		w.nodes[0].Relayed(w.now, "1")
		if w.run(t, 2*time.Minute); w.holds(0, 1) != isCut {
			t.Errorf("with the link cut: %v, the peer is held: %v", isCut, !isCut)
		}
	}
}

func TestALateAckCountsUntilTheProcessIsKnownToHaveEnded(t *testing.T) {
	w := newWorld(2)
	w.udp, w.tcp = none, none
	w.run(t, time.Second)
	x := w.nodes[0]
	suspect := claimOf(1)
	suspect.State, suspect.From = member.Suspect, "0"
	change := x.table.Apply(w.now, suspect, member.Own)
	x.Follow(w.now, &change)
	x.misses["1"] = true
	if w.run(t, time.Second); w.holds(0, 1) {
		t.Error("a silent suspect counts as running")
	}
	x.table.Heard(w.now, "1")
	if w.run(t, time.Second); !w.holds(0, 1) {
		t.Error("a suspect that has sent a packet does not count as running")
	}
	change.Member.State, change.Member.Refused = member.Dead, true
	x.Follow(w.now, &change)
	if w.run(t, time.Second); w.holds(0, 1) {
		t.Error("a crashed process counts as running")
	}
}

func TestTheMapOfAVoterArrivesThroughARelayAndExpires(t *testing.T) {
	w := newWorld(5)
	w.udp, w.tcp = none, longestPath
	w.nodes[0].misses["4"] = true
	w.nodes[2].inactive = []string{"west"}
	if w.run(t, 30*time.Second); !slices.Equal(w.nodes[0].reports["2"].Inactive, []string{"west"}) {
		t.Errorf("the report is %+v", w.nodes[0].reports["2"])
	}
	w.nodes[2].inactive = nil
	if w.run(t, time.Minute+time.Second); w.nodes[0].reports["2"].Inactive != nil {
		t.Errorf("after the reactivation, the report is %+v", w.nodes[0].reports["2"])
	}
}

func TestAReplayDoesNotKeepAStoppedNodeRunning(t *testing.T) {
	w := newWorld(2)
	x := w.nodes[0]
	x.misses["1"] = true
	w.run(t, 10*time.Second)
	w.nodes[1].isStopped = true
	w.run(t, 2*time.Minute)
	_ = x.Receive(w.now, claimOf(1).Addr, &x.lastPacket)
	if w.run(t, time.Second); w.holds(0, 1) || x.ListsUntil("1") > w.now {
		t.Error("the replay counts")
	}
}

func TestInventedNodesTakeBoundedMemory(t *testing.T) {
	x := newWorld(5).nodes[0]
	var r roll
	for i := range 1000 {
		r.wants = append(r.wants, want{uint32(i), maxDuration})
		r.statements = append(r.statements, statement{author: uint64(i)})
	}
	err := x.Frame(0, &swim.Frame{State: entries.Append(nil, entries.Roll, r.encode(0))}, &swim.Frame{})
	if !errors.Is(err, errTooMany) || len(x.wants) > x.limit() || len(x.statements) > x.limit() {
		t.Errorf("%d wants and %d statements are kept, with the error %v", len(x.wants), len(x.statements), err)
	}
	if x.Ready(time.Minute); len(x.wants)+len(x.statements) > 0 {
		t.Errorf("after a minute, %d wants and %d statements are left", len(x.wants), len(x.statements))
	}
}

func FuzzRoll(f *testing.F) {
	r := roll{wants: []want{{7, time.Minute}}, statements: []statement{{author: member.Hash("1"), number: 1, inactive: []string{"west"}}}}
	f.Add(r.encode(0))
	f.Add([]byte{firstByte, 3, 0xff})
	f.Fuzz(func(t *testing.T, b []byte) {
		const now = time.Hour
		r, err := parseRoll(now, b)
		if err != nil {
			return
		}
		if again, err := parseRoll(now, r.encode(now)); err != nil || !reflect.DeepEqual(again, r) {
			t.Fatalf("%+v is read back as %+v, with the error %v", r, again, err)
		}
		x := newNode(claimOf(0), 3, 3)
		x.Ready(now)
		_ = x.Receive(now, claimOf(1).Addr, &swim.Packet{From: "1", For: markFor("0"), Pieces: [][]byte{b}})
		for _, p := range x.Ready(now).Packets {
			if reply, _ := parseRoll(now, p.Pieces[0]); reply.isReply && len(p.Pieces[0]) > maxAmplification*len(b) {
				t.Fatalf("a call of %d bytes gets a reply of %d", len(b), len(p.Pieces[0]))
			}
		}
	})
}
