package values

import (
	"math/rand/v2"
	"net/netip"
	"testing"
	"time"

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
