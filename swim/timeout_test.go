package swim_test

import (
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// The network becomes so slow that many acks take longer than ProbeTimeout. The papers' members keep asking relays, which adds to the load.
// Nekton's members measure the round trips, and wait.
func TestTimeoutsAdaptToASlowNetwork(t *testing.T) {
	for rules, want := range map[string]bool{"lifeguard": true, "nekton": false} {
		t.Run(rules, func(t *testing.T) {
			g := newGroup(t, rules, 8)
			g.do("delay 400ms", "wait 1m")
			pingReqs := g.count("ping-req")
			g.do("wait 30s")
			testkit.Expect(t, rules+": relays are still asked", *pingReqs > 0, want)
		})
	}
}

// Where all packets are late, members soon wait longer, and send no more than on a fast network. A host failure is still detected, and
// as quickly as before once the network is fast again.
func TestHighLatencyCostsNoExtraPackets(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	size := scale(16, 64)
	perMemberAndSecond := func(count int) float64 { return float64(count) / float64(60*size) }
	for _, wire := range wires {
		for _, delay := range []string{"delay 100ms", "delay 200ms", "delay 400ms"} {
			t.Run(wire+", "+delay, func(t *testing.T) {
				g := startingGroup(t, size, 0, wire)
				g.do("wait 10s", delay)
				before := g.Traffic
				g.do("wait 1m")
				expectAtMost(t, "packet rate in the first minute", perMemberAndSecond(g.Traffic.Packets-before.Packets), 5.5)

				before = g.Traffic
				g.do("wait 1m")
				expectAtMost(t, "packet rate in the second minute", perMemberAndSecond(g.Traffic.Packets-before.Packets), 2.02)
				expectAtMost(t, "connection rate in the second minute", perMemberAndSecond(g.Traffic.Streams-before.Streams), 0.04)

				g.do("poweroff n1", "expect agreed within 14s")
				g.do("heal")
				g.wait(time.Duration(2*size) * time.Second) // Each member measures every other twice.
				g.do("poweroff n2", "expect agreed within 9s")
				g.expectNoFalsePositive()
			})
		}
	}
}
