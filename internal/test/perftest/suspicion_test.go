package perftest

import (
	"slices"
	"testing"
	"time"
)

// A node that was cut off, for a moment or for long, suspects all others. It takes that back as soon as
// it hears them again, and the others never suspect each other.
func TestWhoWasCutOffAccusesNobody(t *testing.T) {
	t.Parallel()
	for seed := range 60 {
		c := start(t, 8, setting{seed: seed})
		c.run(20*time.Second + time.Duration(seed*137)*time.Millisecond)
		c.split(numbers(1, 2), append(numbers(0, 1), numbers(2, 8)...))
		c.run([]time.Duration{3 * time.Second, 30 * time.Second}[seed%2])
		c.heal()
		c.until(3*time.Second, "all hold all alive", c.agreed)
		c.run(20 * time.Second)
		if n := c.suspicions(1); n > 0 {
			t.Errorf("seed %d: others suspect each other %d times", seed, n)
		}
		if slices.ContainsFunc(c.denied, func(i int) bool { return i != 1 }) {
			t.Errorf("seed %d: nodes refute what was told to nobody: %v", seed, c.denied)
		}
	}
}
