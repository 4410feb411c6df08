package swim_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// A partition gives each member many silent suspects. If relays dialed for every ping-req, each member would open 96 connections.
func TestAPartitionCostsFewConnections(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	const size = 100
	g := largeGroup(t, size)
	before := g.Traffic.Streams
	g.do("partition n0..n32 from others", "wait 15s")
	expectAtMost(t, "connections per member", (g.Traffic.Streams-before)/size, 55)
}

// The last member has no UDP, and TCP only from a few others. Hosts that fail beside it give the relays silent suspects too.
func TestAMemberThatOnlyARelaysTCPReachesStaysAlive(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ size, relays, failing int }{{3, 1, 0}, {8, 1, 2}, {24, 2, 0}, {24, 3, 6}, {48, 4, 16}} {
		t.Run(fmt.Sprintf("%+v", test), func(t *testing.T) {
			if test.size > 8 {
				testkit.SkipIfShort(t)
			}
			for seed := range runs(10, 10) {
				g := joinedGroup(t, test.size, seed)
				g.wait(6*time.Second + time.Duration(seed)*1100*ms)
				last := fmt.Sprint("n", test.size-1)
				g.do("block packets to "+last, "block packets from "+last)
				g.dof("partition n%d..n%d from %s", test.relays, test.size-2, last)
				for _, name := range names(test.size-1-test.failing, test.size-2) {
					g.do("poweroff " + name)
				}
				g.do("wait 20s")
				testkit.Expect(t, fmt.Sprint("false positives with seed ", seed), g.falsePositives[last], 0)
			}
		})
	}
}
