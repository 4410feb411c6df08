package swim_test

import (
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// When a host loses power, the first member notices in 8.4 s, and the last a moment
// later.
func TestAHostFailureIsDetected(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	var first, last []time.Duration
	c := startCluster(t, 64, setting{})
	for i := range seeds(31, 60) {
		victim := 1 + i%63
		c.run(time.Duration(i*137) * time.Millisecond)
		from, told := c.now(), len(c.deaths)
		c.powerOff(victim)
		c.until(20*time.Second, "all know of the death", c.agreed)
		first = append(first, c.deaths[told].at-from)
		last = append(last, c.now()-from)
		c.boot(victim)
		c.until(20*time.Second, "all have it back", c.agreed)
	}
	within(t, "first to know", first, 8400*time.Millisecond)
	within(t, "last to know", last, 8500*time.Millisecond)
	if n := c.falseDeaths(); n > 0 {
		t.Errorf("%d false deaths", n)
	}
}
