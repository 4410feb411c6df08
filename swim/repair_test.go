package swim_test

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/swim"
)

// A node has missed all gossip about a join, and in SWIM would never learn of it. Here the fingerprint in a peer's next packet differs, and
// a push-pull brings the member. Under the papers' rules that waits for PushPullInterval.
func TestAntiEntropyRecoversWhatGossipHasMissed(t *testing.T) {
	for rules, wait := range map[swim.Rules]time.Duration{swim.Lifeguard: 30 * time.Second, swim.Nekton: 400 * ms} {
		t.Run(fmt.Sprint("rules=", rules), func(t *testing.T) {
			n := newNode(t, 1, func(cfg *swim.Config) { cfg.Rules = rules })
			peer := coreWith(n.rows("n1")[0], n.rows("n0", "n2")...)
			n.deliver("n1", swim.Packet{Print: peer.View().Fingerprint()})
			testkit.Expect(t, fmt.Sprint("push-pulls before ", wait), len(n.run(wait-ms).Dials), 0)
			n.pushPull(n.run(ms).dial(swim.FrameOpen, "n1"), peer)
			testkit.Expect(t, "changes", n.run(0).changes(), "n2 alive")
		})
	}
}

func TestOnlyAnotherMembersFingerprintStartsAPushPull(t *testing.T) {
	for sender, want := range map[string]int{"n1": 1, "n0": 0, "n9": 0} {
		t.Run(sender, func(t *testing.T) {
			n := newNode(t, 2)
			n.deliver(sender, swim.Packet{Print: 1})
			testkit.Expect(t, "push-pulls after a packet from "+sender, len(n.run(500*ms).Dials), want)
		})
	}
}

func TestAMappedSeedIsRecognizedAsAMember(t *testing.T) {
	mapped := netip.MustParseAddrPort("[::ffff:10.0.0.0]:7946")
	for _, listed := range []netip.AddrPort{addrOf("n0"), mapped} {
		t.Run(fmt.Sprint("listed at ", listed), func(t *testing.T) {
			n := newNode(t, 0, func(cfg *swim.Config) { cfg.Self.Addr = listed })
			seeds := []netip.AddrPort{mapped}
			n.Join(n.now, seeds)
			testkit.Expect(t, "push-pulls with the node's own address", len(n.run(time.Minute).Dials), 0)
			testkit.Expect(t, "the caller's seed", seeds[0], mapped)
		})
	}
}

func TestTheSliceOfSeedsMayBeReused(t *testing.T) {
	n := newNode(t, 0)
	seeds := make([]netip.AddrPort, 1)
	for _, name := range []string{"n1", "n2"} {
		seeds[0] = addrOf(name)
		n.Join(n.now, seeds)
		n.run(time.Second).dial(swim.FrameOpen, name)
	}
}
