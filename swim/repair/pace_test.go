package repair

import (
	"net/netip"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// A large value changes all the time, and each change needs a push-pull. The first eight are fetched at once. After that there are nine
// push-pulls a second, each of which brings all changes so far.
func TestFrequentChangesSharePushPulls(t *testing.T) {
	r := newRig(t, Config{})
	fetch := func(count int) time.Duration {
		began := r.now
		for range count {
			r.Missing(r.now, place(1))
			r.await()
			r.Compared(r.now, true, netip.AddrPort{})
		}
		return r.now - began
	}
	testkit.Expect(t, "the time for the first 8 push-pulls", fetch(8), 0)
	testkit.Expect(t, "the time for the next 18", fetch(18), 2*time.Second)
}
