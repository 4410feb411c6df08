package repair

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// A large value changes all the time, and each change needs a push-pull. The first eight are fetched at once. After that there are two
// to nine push-pulls a second, each of which brings all changes so far.
func TestFrequentChangesSharePushPulls(t *testing.T) {
	rates := map[time.Duration]int{0: 9, 200 * ms: 9, 500 * ms: 8, time.Second: 4, 2 * time.Second: 2, time.Minute: 2}
	for gossipInterval, perSecond := range rates {
		r := newRig(t, Config{GossipInterval: gossipInterval})
		fetch := func(count int) time.Duration {
			began := r.now
			for range count {
				r.Missing(r.now, place(1))
				r.await()
				r.Compared(r.now, true, netip.AddrPort{})
			}
			return r.now - began
		}
		testkit.Expect(t, fmt.Sprint("the time for the first 8 push-pulls at ", gossipInterval), fetch(8), 0)
		testkit.Expect(t, fmt.Sprint("the time for the next ones at ", gossipInterval), fetch(2*perSecond), 2*time.Second)
	}
}
