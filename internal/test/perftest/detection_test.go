package perftest

import (
	"testing"
	"time"
)

// When a host loses power, the first member notices in 8.4 s, and the last a moment
// later.
func TestAHostFailureIsDetected(t *testing.T) {
	t.Parallel()
	var first, last []time.Duration
	c := start(t, 64, setting{})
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

// within fails the test if the median of some times is above a bound, or the slowest
// above a third more.
func within(t *testing.T, what string, times []time.Duration, bound time.Duration) {
	t.Helper()
	t.Logf("%s: median %v, slowest %v of %d", what, median(times), slowest(times), len(times))
	if median(times) > bound || slowest(times) > bound*4/3 {
		t.Errorf("%s: median %v, slowest %v; the bound is %v, a third more for the slowest",
			what, median(times), slowest(times), bound)
	}
}
