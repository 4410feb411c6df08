package swim_test

import (
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/nekton-go/nekton/sim"
)

// These tests check the claims of the papers, in their order, on simulated groups that run the papers' rules. Each fails without its
// mechanism: see internal/test/mutants. The period is one second.

// SWIM §3.1: a member sends one ping and on average one ack per period, in a group of any size.
func TestTheLoadIsIndependentOfTheGroupSize(t *testing.T) {
	for _, size := range []int{4, 16, 55} {
		t.Run(fmt.Sprint("size=", size), func(t *testing.T) {
			g := newGroup(t, "swim", size)
			before := g.Traffic.Packets
			g.do("wait 40s")
			if load := float64(g.Traffic.Packets-before) / float64(size) / 40; load < 1.95 || load > 2.05 {
				t.Errorf("each of %d members sends %.2f packets per period, want 2", size, load)
			}
		})
	}
}

// SWIM §3.1: two members that cannot reach each other do not suspect each other, because their indirect probes succeed.
func TestIndirectProbesBridgeABrokenLink(t *testing.T) {
	g := newGroup(t, "swim", 5)
	suspicions := g.times(sim.Suspected, "", "")
	g.do("partition n0 from n1", "wait 2m")
	if len(*suspicions) > 0 {
		t.Errorf("suspicions at %v, want none", *suspicions)
	}
}

// SWIM §4.1: an update that is only piggybacked reaches all members within λ ln n periods, with the paper's λ = 3.
func TestPiggybackedUpdatesSpreadInLogarithmicTime(t *testing.T) {
	for _, size := range []int{16, 55} {
		t.Run(fmt.Sprint("size=", size), func(t *testing.T) {
			g := newGroup(t, "swim", size)
			failed := g.times(sim.Failed, "", "n7")
			g.do("poweroff n7", "expect others hold n7 dead within 3m")
			if took := (*failed)[size-2] - (*failed)[0]; took.Seconds() > 3*math.Log(float64(size)) {
				t.Errorf("the update takes %v to reach %d members", took, size)
			}
		})
	}
}

// SWIM §4.2: a member that is suspected by mistake refutes, and is not declared dead.
func TestASuspectRefutes(t *testing.T) {
	g := newGroup(t, "swim", 8, "set SuspicionMult 20")
	suspicions, failed := g.times(sim.Suspected, "", "n3"), g.times(sim.Failed, "", "")
	g.do("pause n3 for 8s", "wait 40s", "expect agreed")
	if len(*suspicions) == 0 || len(*failed) > 0 {
		t.Errorf("%d suspicions and %d false positives, want some and none", len(*suspicions), len(*failed))
	}
}

// SWIM §4.3: two probes of one member by another are at most 2n - 1 periods apart. With random targets there is no such bound.
func TestRoundRobinBoundsTheTimeBetweenProbes(t *testing.T) {
	const size = 8
	g := newGroup(t, "swim", size)
	gap := g.longestGap(func(p sim.Passage) string { return p.From + " " + p.To })
	g.do("wait 2m")
	if *gap < size*time.Second || *gap > (2*size-1)*time.Second {
		t.Errorf("the longest time between two probes is %v, want %d to %d periods", *gap, size, 2*size-1)
	}
}

// Lifeguard §IV-A: a member that gets no responses slows down, and so suspects fewer healthy members.
func TestLocalHealthMakesASlowMemberAccuseLess(t *testing.T) {
	accusations := func(rules string) int {
		g := newGroup(t, rules, 24)
		suspicions := g.times(sim.Suspected, "n3", "")
		g.do("partition others to n3", "wait 20s")
		return len(*suspicions)
	}
	if plain, lifeguard := accusations("swim"), accusations("lifeguard"); lifeguard == 0 || 3*lifeguard > plain {
		t.Errorf("it suspects %d members with SWIM and %d with Lifeguard, want at most a third", plain, lifeguard)
	}
}

// Lifeguard §IV-A: if the target has really failed, the relays' nacks show that the prober is healthy, and it keeps its period.
func TestNacksKeepAHealthyProberHealthy(t *testing.T) {
	g := newGroup(t, "lifeguard", 8)
	gap := g.longestGap(func(p sim.Passage) string { return p.From })
	g.do("poweroff n3", "expect others hold n3 dead within 1m", "wait 10s")
	if *gap != time.Second {
		t.Errorf("a healthy member sent no ping for %v, want 1s", *gap)
	}
}

// Lifeguard §IV-B: a real failure is confirmed, so its suspicion lasts hardly longer than the minimum of 4 × log10(16) = 4.8 s.
func TestConfirmationsShortenASuspicion(t *testing.T) {
	g := newGroup(t, "lifeguard", 16, "set GossipInterval 200ms")
	suspected, failed := g.times(sim.Suspected, "", "n3"), g.times(sim.Failed, "", "n3")
	g.do("poweroff n3", "expect others hold n3 dead within 1m")
	if took := (*failed)[0] - (*suspected)[0]; took < 4800*time.Millisecond || took > 8*time.Second {
		t.Errorf("the suspicion lasted %v, want 4.8s to 8s", took)
	}
}

// Lifeguard §IV-B: the suspicions of a member that receives nothing are not confirmed, and last β = 6 times as long as with SWIM.
func TestAnUnconfirmedSuspicionLastsLonger(t *testing.T) {
	for rules, want := range map[string]time.Duration{"swim": 4 * time.Second, "lifeguard": 24 * time.Second} {
		t.Run(rules, func(t *testing.T) {
			g := newGroup(t, rules, 8)
			suspected, failed := g.times(sim.Suspected, "n3", ""), g.times(sim.Failed, "n3", "")
			g.do("partition others to n3", "wait 30s")
			if took := (*failed)[0] - (*suspected)[0]; took != want {
				t.Errorf("the first suspicion lasted %v, want %v", took, want)
			}
		})
	}
}

// Lifeguard §IV-C: a suspect that has missed all gossip about its suspicion learns of it from the next ping. With SWIM it never does.
func TestAPingTellsASuspectOfItsSuspicion(t *testing.T) {
	for rules, want := range map[string]string{"swim": "suspect", "lifeguard": "alive"} {
		t.Run(rules, func(t *testing.T) {
			g := newGroup(t, rules, 8, "set SuspicionMult 60")
			g.do("partition n3 from others for 25s", "wait 25s", "expect n0 hold n3 suspect", "wait 8s", "expect n0 hold n3 "+want)
		})
	}
}

// Deviation from SWIM §4.3: on nekton's shared schedule every member is probed in every period, so a failure is noticed within two.
func TestTheSharedScheduleNoticesAFailureWithinTwoPeriods(t *testing.T) {
	g := newGroup(t, "nekton", 24, "set GossipInterval 200ms")
	for i := 1; i <= 16; i++ {
		name := fmt.Sprint("n", i)
		failedAt := g.Now()
		suspected := g.times(sim.Suspected, "", name)
		g.do("poweroff "+name, "expect others hold "+name+" gone within 12s", "wait 3333ms")
		if took := (*suspected)[0] - failedAt; took > 2*time.Second {
			t.Errorf("%s was suspected after %v", name, took)
		}
	}
}

// Deviation from SWIM §3.1: at 20 % loss and k = 3, 7 % of the paper's probes fail. Two retries reduce that to about 1 %.
func TestRetriesPreventSuspicionsUnderLoss(t *testing.T) {
	g := newGroup(t, "nekton", 8, "set GossipInterval 200ms", "set NoIdleStreams on")
	suspicions := g.times(sim.Suspected, "n0", "")
	g.do("block streams", "lose 20%", "wait 100s")
	if len(*suspicions) > 25 {
		t.Errorf("%d of 800 probes have led to a suspicion", len(*suspicions))
	}
}
