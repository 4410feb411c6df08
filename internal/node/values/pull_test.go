package values

import (
	"math"
	"math/rand/v2"
	"net/netip"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/node/entries"
	"github.com/nekton-go/nekton/swim"
)

// Otherwise a node would ask two congested peers by turns, without any pause.
func TestAFailedPullEndsNoBackoffFromAnotherPeer(t *testing.T) {
	var p pull
	rng := rand.New(rand.NewPCG(1, 2))
	peers := []netip.AddrPort{netip.MustParseAddrPort("10.0.0.1:7946"), netip.MustParseAddrPort("10.0.0.2:7946")}
	for _, peer := range peers {
		dial := &swim.Dial{To: peer}
		p.begin(0, dial)
		p.fail(pullTimeout, dial, 8, rng)
	}
	for _, peer := range peers {
		if !p.isBackingOff(pullTimeout, peer) || p.isBackingOff(time.Minute, peer) {
			t.Errorf("the backoff from %v does not begin at once, or does not end: %+v", peer, p.backoffs)
		}
	}
}

// Otherwise two members that back off from each other would open push-pulls by turns, without any pause.
func TestPushPullsDuringABackoffDoNotEcho(t *testing.T) {
	a, b := newPeer(t, "a", 1), newPeer(t, "b", 2*largeValue)
	a.list(0, "b")
	a.pull.backoffs = []backoff{{claimOf("b").Addr, time.Minute}}
	open := &swim.Frame{Kind: swim.FrameOpen, State: entries.Append(nil, entries.Delta, b.store.AppendNotice(nil, "b", math.MaxInt))}
	open.From.Claim = claimOf("b")
	for _, now := range []time.Duration{0, time.Millisecond, time.Second} {
		if _, out := a.Frame(now, a.view, nil, open, &swim.Frame{Kind: swim.FrameAnswer}); out.Missing.IsValid() != (now != time.Millisecond) {
			t.Errorf("after %v, the next push-pull goes to %v", now, out.Missing)
		}
	}
}
