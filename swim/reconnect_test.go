package swim_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// The sides of a partition declare each other dead. In SWIM that is final. Here, under all rules, members keep trying the addresses of the
// dead, so the sides merge again.
func TestTheSidesOfAPartitionFindEachOtherAgain(t *testing.T) {
	g := joinedGroup(t, 6, 0)
	g.do("partition n0..n2 from n3..n5", "wait 1m", "expect n0..n2 hold n3..n5 dead", "expect n3..n5 hold n0..n2 dead")
	g.do("heal", "expect agreed within 10s")
}

func TestAPartitionInHalvesHeals(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	var took []time.Duration
	for seed := range runs(3, 60) {
		g := joinedGroup(t, 64, seed)
		g.do("partition n0..n31 from others", "wait 1m")
		took = append(took, g.do("heal", "expect agreed within 20s"))
	}
	expectAtMost(t, "the median time to heal", median(took), 10*time.Second)
}

// Many members have failed, each at an address of its own, and so has the seed. The sides of a later partition find each other among all
// those addresses, although an idle group seldom tries them.
func TestAPartitionHealsAmongManyFailedMembers(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	for _, wire := range wires {
		for _, test := range []struct{ size, side, failed int }{{2, 1, 100}, {3, 1, 100}, {8, 3, 100}, {64, 20, 50}} {
			if test.size == 64 && wire == memberlistWire && !isLong() {
				continue
			}
			t.Run(fmt.Sprintf("%+v, %s", test, wire), func(t *testing.T) {
				var took []time.Duration
				for seed := range runs(1, 30) {
					g := emptyGroup(t, seed, wire, "start seed")
					g.dof("start n0..n%d through seed", test.size-1)
					g.addFailedMembers(test.failed)
					g.do("poweroff seed", "expect agreed within 1m")

					before := g.Traffic.Streams
					g.do("wait 10m")
					if wire == nektonWire { // The other wire protocol also has periodic push-pulls.
						expectAtMost(t, "connections in 10 minutes", g.Traffic.Streams-before, 350)
					}

					g.dof("partition n0..n%d from n%d..n%d", test.side-1, test.side, test.size-1)
					g.do("wait 30s")
					took = append(took, g.do("heal", "expect agreed within 1m"))
				}
				expectTypical(t, "healing", took, 7*time.Second)
			})
		}
	}
}

// addFailedMembers lets members join in waves, and powers them off one by one.
func (g group) addFailedMembers(count int) {
	const wave = 50
	for i := range count {
		if i%wave == 0 {
			g.dof("start x%d..x%d through n0", i, i+wave-1)
			g.do("expect agreed within 1m")
		}
		g.dof("poweroff x%d", i)
		g.do("wait 11s")
	}
}

func TestASeedThatStartsLateIsFoundWithinASecond(t *testing.T) {
	t.Parallel()
	for _, late := range []time.Duration{50 * ms, 500 * ms, 3 * time.Second, 8 * time.Second} {
		t.Run(fmt.Sprint("late=", late), func(t *testing.T) {
			g := emptyGroup(t, int(late), "start n1..n7 through n0")
			g.wait(late)
			g.do("start n0 through n0", "expect others hold n0 listed within 1s")
		})
	}
}

// Most members crash at once, and later the seed restarts. The survivors find it among all the dead, so that new members can join.
func TestSurvivorsOfAMassCrashFindTheSeed(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	for seed := range runs(2, 20) {
		g := joinedGroup(t, 60, seed)
		g.do("wait 10s", "kill n10..n59", "wait 1m")
		g.expectNoFalsePositive()
		g.do("kill n0", "wait 30s", "start n0 through n0", "expect agreed within 1m")
	}
}

// Two members restart and cannot reach their seed. A third, whose member list keeps differing from that of the first one it finds,
// reconnects to the second as well.
func TestEveryRestartedMemberIsReconnected(t *testing.T) {
	t.Parallel()
	for seed := range runs(8, 200) {
		g := votingGroup(t, 7, seed)
		g.do("block entry from n4..n6 to n0..n3", "restart n0..n3,n5,n6", "expect n5,n6 hold n4 listed within 15s")
	}
}
