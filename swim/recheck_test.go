package swim_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/internal/test/worlds"
	"github.com/nekton-go/nekton/sim"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/swim/repair"
	"github.com/nekton-go/nekton/transport/network"
)

// One member wrongly declares another dead. In the papers, every receiver of that update removes the member. Under nekton's rules the
// receiver pings it first, which gives it the chance to refute.
func TestAnotherMembersDeadUpdateIsVerified(t *testing.T) {
	n := newNode(t, 4, underLifeguard)
	n.gossip(n.update("n2", member.Dead, "n1"))
	n.expectState("n2", member.Dead)

	n = newNode(t, 4)
	out := n.gossip(n.update("n2", member.Dead, "n1"))
	n.expectState("n2", member.Suspect)
	testkit.Expect(t, "updates in the ping", updatesIn(out.packet(probe.Ping, "n2")), "n2 suspect")
}

// A member that is running, and can be reached now and then, is not declared dead.
func TestNoLiveMemberIsDeclaredFailed(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	for _, fault := range []struct {
		name    string
		lasts   time.Duration
		excused []string // These members may be declared dead, but not the members that they accuse.
		play    func(g group, turn int)
	}{
		{"one in five packets is lost", 10 * time.Minute, nil, func(g group, turn int) {
			if turn == 0 {
				g.do("lose 20%")
			}
			g.do("wait 10s")
		}},
		{"an eighth pauses for 8 s of every 9", 10 * time.Minute, names(8, 15), func(g group, turn int) {
			g.dof("pause n%d for 8s", 8+turn%8)
			g.wait(9 * time.Second / 8)
		}},
		{"the halves are partitioned for 2 s of every 22", 15 * time.Minute, nil, func(g group, _ int) {
			g.do("partition n0..n31 from others", "wait 2s", "heal", "wait 20s")
		}},
		{"a router in front of an eighth refuses connections for 2 s of every 22", 15 * time.Minute, nil, func(g group, _ int) {
			g.do("partition others to n8..n15", "refuse others to n8..n15", "wait 2s", "heal", "wait 20s")
		}},
	} {
		t.Run(fault.name, func(t *testing.T) {
			if !isLong() {
				fault.lasts /= 3
			}
			for seed := range runs(1, 10) {
				g := joinedGroup(t, 64, seed)
				g.do("wait 20s")
				for turn, end := 0, g.Now()+fault.lasts; g.Now() < end; turn++ {
					fault.play(g, turn)
				}
				g.expectNoFalsePositive(fault.excused...)
			}
		})
	}
}

// The loss is at the bound of the guarantee. A small group is most at risk, because it has few relays.
func TestNoLiveMemberIsDeclaredFailedAcrossLossySites(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	for _, w := range worlds.Lossless() {
		w.Loss = 0.2
		for _, size := range []int{2, 3, 5} {
			for seed := range runs(1, 10) {
				g := groupIn(t, w, size, seed)
				g.wait(time.Duration(scale(2, 10)) * time.Minute)
				g.expectNoFalsePositive()
			}
		}
	}
}

// After a partition, each side lists the other as dead. Reading that list makes few nodes suspect the members of their own side.
func TestAHealedPartitionRaisesFewSuspicions(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	size := scale(45, 150)
	for seed := range runs(1, 5) {
		g := joinedGroup(t, size, seed)
		g.dof("partition n0..n%d from others", size/3-1)
		g.do("wait 1m")
		suspicions := g.times(sim.Suspected, "", "")
		g.do("heal", "expect agreed within 20s", "wait 5s")
		expectAtMost(t, "suspicions per node", float64(len(*suspicions))/float64(size), 3)
	}
}

// The partition ends as soon as the guarantee allows. If suspicions were still open, those would spread to the other side.
func TestAPartitionThatEndsOnceItIsDetectedRaisesFewSuspicions(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	size := scale(12, 30)
	sides := []int{2}
	if isLong() {
		sides = append(sides, 1, size/3, size/2)
	}
	for _, w := range worlds.All() {
		for _, side := range sides {
			g := groupIn(t, w, size, side)
			cutOff := names(0, side-1)
			crosses := func(x, y *network.Host) bool {
				return slices.Contains(cutOff, x.Name) != slices.Contains(cutOff, y.Name)
			}
			heal := g.Break(network.Fault{Between: crosses, Lose: 1})
			lasted := g.dof("expect n0..n%d hold n%d..n%d dead within 2m", side-1, side, size-1)
			lasted += g.dof("expect n%d..n%d hold n0..n%d dead within 2m", side, size-1, side-1)

			suspicions := g.times(sim.Suspected, "", "")
			heal()
			g.wait(15 * time.Second)
			what := fmt.Sprintf("%s, %d cut off for %v: suspicions per node", w.Name, side, lasted.Round(time.Second))
			expectAtMost(t, what, float64(len(*suspicions))/float64(size), 3)
		}
	}
}

// With a fixed suspicion timeout, a pause of that length causes no false positive, and the final probe does not delay a detection.
func TestAForgivenPauseIsTheSameAtAnySize(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	sizes := []int{8, 64}
	if isLong() {
		sizes = append(sizes, 300)
	}
	for _, size := range sizes {
		t.Run(fmt.Sprint("size=", size), func(t *testing.T) {
			g := startingGroup(t, size, 0, "set ForgivenPause 3s")
			g.do("wait 10s")
			for i := range runs(15, 60) {
				victim := fmt.Sprint("n", 1+i%(size-1))
				g.wait(5*time.Second + phase(i))
				g.do("pause "+victim+" for 3s", "wait 10s")
				g.do("poweroff "+victim, "expect agreed within 5s")
				g.do("start "+victim+" through n0", "expect agreed within 20s")
			}
			g.expectNoFalsePositive()
		})
	}
}

// A peer's list may be from the other side of a partition. A member that is dead there has to refute, but is not suspected.
func TestADisputedMemberIsToldToRefute(t *testing.T) {
	n := newNode(t, 4)
	n.Frame(n.now, nil, &swim.Frame{Kind: swim.FrameRest, From: n.rows("n1")[0], Rows: []repair.Row{{Claim: n.update("n2", member.Dead, "")}}})
	ping := n.take().packet(probe.Ping, "n2")
	testkit.Expect(t, "updates for the disputed member", updatesIn(ping), "n2 suspect")
	testkit.Expect(t, "the accuser", ping.Claims[0].From, "n0")
	testkit.Expect(t, "updates for another member", updatesIn(n.ackTo("n3")), "")
	n.expectState("n2", member.Alive)
}

func TestAnAccusersPingReqsConfirmItsSuspicion(t *testing.T) {
	n := newNode(t, 4)
	n.lose("n2", member.Suspect)
	n.gossip(n.update("n2", member.Suspect, "n1"))
	pingReq := n.run(2*time.Second).packet(probe.PingReq, "n3")
	testkit.Expect(t, "the accuser in a ping-req", pingReq.Claims[0].From, "n0")
}
