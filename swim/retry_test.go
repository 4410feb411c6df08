package swim_test

import (
	"testing"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// A firewall blocks all UDP. The papers' members declare each other dead. Nekton's repeat each overdue ping over TCP, and stay a group.
func TestAGroupSurvivesWithoutUDP(t *testing.T) {
	for rules, want := range map[string]bool{"swim": true, "nekton": false} {
		t.Run(rules, func(t *testing.T) {
			g := newGroup(t, rules, 5)
			g.do("block packets", "wait 30s")
			testkit.Expect(t, "there are false positives", len(g.falsePositives) > 0, want)
		})
	}
}

// In the papers, each lost ping or ack costs an indirect probe. A repeated ping is cheaper, and usually succeeds.
func TestALostPacketSeldomCostsAnIndirectProbe(t *testing.T) {
	pingReqs := func(rules string) int {
		g := newGroup(t, rules, 8, "set NoIdleStreams on")
		count := g.count("ping-req")
		g.do("block streams", "lose 5%", "wait 1m")
		return *count
	}
	expectAtMost(t, "ping-reqs, against a tenth of Lifeguard's", pingReqs("nekton"), pingReqs("lifeguard")/10-1)
}
