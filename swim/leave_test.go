package swim_test

import (
	"fmt"
	"net/netip"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/sim"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
)

// A member leaves while its packets are being lost. In SWIM it would exit unheard, and be declared failed. Here it stays until its leave
// has been acked.
func TestAMemberExitsOnlyAfterItsLeaveIsAcked(t *testing.T) {
	g := newGroup(t, "nekton", 8, withRounds)
	failed := g.times(sim.Failed, "", "")
	g.do("partition n3 to others for 150ms", "leave n3", "wait 150ms")
	testkit.Expect(t, "n3 is running before the acks", g.Running("n3"), true)
	g.do("wait 150ms", "expect others hold n3 left")
	testkit.Expect(t, "n3 is running after the acks", g.Running("n3"), false)
	testkit.Expect(t, "failures", len(*failed), 0)
}

func TestAGracefulRestartCausesNoSuspicion(t *testing.T) {
	t.Parallel()
	for _, size := range []int{2, 5, 16} {
		t.Run(fmt.Sprint("size=", size), func(t *testing.T) {
			g := connectedGroup(t, size, size)
			suspicions := g.times(sim.Suspected, "", "")
			for i := range runs(8, 200) {
				name := fmt.Sprint("n", 1+i%(size-1))
				g.Leave(name, time.Second)
				g.until(time.Second, "the process exits", func() bool { return !g.Running(name) })
				g.dof("wait %dms", i*37%500)
				g.do("start "+name+" through n0", "wait 4137ms")
			}
			testkit.Expect(t, fmt.Sprint("suspicions among ", size), len(*suspicions), 0)
		})
	}
}

// All members but the first leave together. It sees each of them as left, also one to which it has no link.
func TestTheLastMemberSeesAllOthersLeave(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name        string
		size, seeds int
		gap         time.Duration // the time between two leaves
		fault       string
	}{
		{"at once", 40, 2, 0, "lose 0%"},
		{"within 10 ms", 40, 2, ms / 4, "lose 0%"},
		{"more than are pinged at a time", 100, 1, ms, "lose 0%"},
		{"packet loss", 20, 5, ms, "lose 10%"},
		{"no UDP at the member that stays", 20, 2, 5 * ms, "block packets to n0"},
		{"only one link", 20, 5, 0, "partition n0 from n2..n19"},
		{"only a link to the last", 20, 5, 5 * ms, "partition n0 from n1..n18"},
	} {
		t.Run(test.name, func(t *testing.T) {
			if test.size > 20 {
				testkit.SkipIfShort(t)
			}
			for seed := range runs(test.seeds, 20*test.seeds) {
				g := joinedGroup(t, test.size, seed)
				g.do("wait 3s", test.fault)
				for _, name := range names(1, test.size-1) {
					g.Leave(name, time.Second)
					g.Run(test.gap)
				}
				g.do("wait 1s", "expect n0 hold others left")
			}
		})
	}
}

// When all members leave at the same time, none waits for the ack of one that has exited.
func TestAllMembersCanLeaveAtOnce(t *testing.T) {
	t.Parallel()
	for seed := range runs(10, 60) {
		g := joinedGroup(t, 8, seed)
		for _, name := range g.Names() {
			g.Leave(name, 5*time.Second)
			g.Run(time.Duration(seed) * ms)
		}
		g.until(time.Second, "all processes exit", func() bool { return !slices.ContainsFunc(g.Names(), g.Running) })
	}
}

// A node that leaves right after its join is gone for all members, including those that had not heard of it yet.
func TestALeaveRightAfterTheJoinReachesAllMembers(t *testing.T) {
	t.Parallel()
	for seed := range runs(100, 1000) {
		g := emptyGroup(t, seed)
		for _, name := range names(0, 5) {
			g.dof("start %s through n0", name)
			g.Run(time.Duration(seed%7) * ms)
		}
		g.do("expect n5 hold n0 listed within 1s")
		g.dof("wait %dms", seed%30)
		g.Leave("n5", time.Second)
		g.do("wait 3s", "expect others hold n5 gone")
	}
}

// In a larger group, such a leave reaches some members before the join does. That is likelier with the slow timing of package gossip.
func TestALeaveMayOvertakeTheJoin(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	for limit, timing := range map[time.Duration]sim.Settings{time.Second: sim.LAN(), 5 * time.Second: sim.Original()} {
		t.Run(fmt.Sprint("limit=", limit), func(t *testing.T) {
			for seed := range runs(20, 200) {
				g := joinedGroup(t, 31, seed,
					fmt.Sprint("set GossipInterval ", timing.GossipInterval), fmt.Sprint("set PushPullInterval ", timing.PushPullInterval),
					fmt.Sprint("set ProbeInterval ", timing.ProbeInterval), fmt.Sprint("set ProbeTimeout ", timing.ProbeTimeout),
					fmt.Sprint("set SuspicionMult ", timing.SuspicionMult))
				g.do("start n31 through n0", "expect n31 hold n0 listed within 1s")
				g.Leave("n31", time.Second)
				g.wait(limit)
				g.do("expect others hold n31 gone")
			}
		})
	}
}

func TestALeaveDoesNotCopyTheList(t *testing.T) {
	allocated := func(members int) uint64 {
		core := coreAmong(members)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		core.Leave(0)
		runtime.ReadMemStats(&after)
		return after.TotalAlloc - before.TotalAlloc
	}
	const more = 4000
	if small, large := allocated(100), allocated(100+more); large > small+4*more { // a copy takes at least a pointer for each
		t.Errorf("a leave allocates %d bytes, and %d with %d more members", small, large, more)
	}
}

func TestAnUnansweredLeaveTriesEveryMember(t *testing.T) {
	for _, members := range []int{0, 1, 5, 64, 65, 200} {
		t.Run(fmt.Sprint("members=", members), func(t *testing.T) {
			core := coreAmong(members)
			core.Leave(0)
			var r swim.Ready
			pinged := map[string]bool{}
			for now, done := time.Duration(0), false; !done && now < time.Minute; now = r.Next {
				core.Tick(now, now)
				core.Ready(now, false, &r)
				for _, p := range r.Packets {
					pinged[p.To.Name] = true
				}
				var missed int
				if _, missed, done = core.Departed(); missed != members {
					t.Fatalf("after %v, %d of %d members have missed the leave", now, missed, members)
				}
			}
			if _, _, done := core.Departed(); !done || len(pinged) != members {
				t.Errorf("%d of %d members were pinged, and done is %v", len(pinged), members, done)
			}
		})
	}
}

func (n *node) expectDeparture(wantAcks, wantMissed int, wantDone bool) {
	n.t.Helper()
	if acks, missed, done := n.Departed(); acks != wantAcks || missed != wantMissed || done != wantDone {
		n.t.Errorf("Departed returns %d, %d, %v; want %d, %d, %v", acks, missed, done, wantAcks, wantMissed, wantDone)
	}
}

func TestALeaveIsDoneWhenThreeMembersThatStayHaveAcked(t *testing.T) {
	n := newNode(t, 7)
	n.expectDeparture(0, 0, false)
	n.Leave(n.now)
	pings := n.take()
	n.answer(pings.packet(probe.Ping, "n1"))
	n.answer(pings.packet(probe.Ping, "n2"))
	n.Leave(n.now) // A second call changes nothing.
	n.expectDeparture(2, 5, false)

	n.gossip(n.update("n2", member.Left, ""), n.update("n3", member.Left, ""))
	n.answer(pings.packet(probe.Ping, "n3"))
	n.answer(pings.packet(probe.Ping, "n4"))
	n.expectDeparture(4, 3, false)

	n.answer(pings.packet(probe.Ping, "n5"))
	n.expectDeparture(5, 2, true)
}

func TestALeaveDoesNotWaitForMembersThatAreGone(t *testing.T) {
	n := newNode(t, 3)
	n.silent = []string{"n2", "n3"}
	n.Leave(n.now)
	dial := n.run(100*ms).dial(swim.FramePing, "n2")
	n.Refused(n.now, &dial)
	n.gossip(n.update("n3", member.Left, ""))
	n.run(0)
	n.expectDeparture(1, 0, true)
}

func TestALeavePingsALimitedNumberOfMembers(t *testing.T) {
	for waits, want := range map[bool]int{false: 64, true: 10} {
		t.Run(fmt.Sprint("waits=", waits), func(t *testing.T) {
			n := newNode(t, 100, func(cfg *swim.Config) { cfg.DelayLeaves = waits })
			n.Leave(n.now)
			n.expectDeparture(0, 100, false)
			testkit.Expect(t, "pings before any ack", len(n.take().packets(probe.Ping)), want)
			expectAtMost(t, "further pings", len(n.run(0).packets(probe.Ping)), 2)
		})
	}
}

func TestRecentLeavesArePassedOnToMembersOnly(t *testing.T) {
	n := newNode(t, 3)
	n.gossip(n.update("n2", member.Left, ""))
	n.run(900 * ms)
	n.Leave(n.now)
	out := n.take()
	testkit.Expect(t, "pinged, including the member that may still wait for an ack", out.receivers(probe.Ping), "n1, n2, n3")
	testkit.Expect(t, "updates for a member", updatesIn(out.packet(probe.Ping, "n1")), "n0 left, n2 left")
	n.Ping(n.now, probe.Peer{Name: "n9", Addr: addrOf("n9")})
	testkit.Expect(t, "updates for an unlisted peer", updatesIn(n.take().packet(probe.Ping, "n9")), "")
}

func TestAnIsolatedNodeStillSendsItsLeave(t *testing.T) {
	n := newNode(t, 2)
	n.isolate()
	n.Leave(n.now)
	ping := n.take().packet(probe.Ping, "n1")
	testkit.Expect(t, "updates", updatesIn(ping), "n0 left")
	testkit.Expect(t, "the instance that they are for", ping.For, swim.InstanceHash("n1", n.life))
}

func TestANodeThatHasLeftDoesNotJoinAgain(t *testing.T) {
	n := newNode(t, 1)
	n.Leave(n.now)
	n.Join(n.now, []netip.AddrPort{addrOf("n9")})
	testkit.Expect(t, "push-pulls", len(n.run(time.Minute).dials(swim.FrameOpen)), 0)
}
