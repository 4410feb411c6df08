package perftest

import (
	"fmt"
	"testing"
	"time"

	"github.com/nekton-go/nekton/sim"
)

// A process that ends closes its streams, and refuses new ones. So all know it in a moment, in clear and with keys.
func TestAProcessCrashIsDetected(t *testing.T) {
	t.Parallel()
	sizes := []int{8, 64}
	if long() {
		sizes = append(sizes, 1000)
	}
	for _, size := range sizes {
		for _, keys := range []string{"off", "on"} {
			t.Run(fmt.Sprintf("%d members, keys %s", size, keys), func(t *testing.T) {
				var took []time.Duration
				c := prepare(t, size, setting{})
				c.do("set Keys %s", keys)
				c.join()
				c.run(10 * time.Second)
				for i := range seeds(15, 30) {
					victim := 1 + i%(size-1)
					c.run(time.Duration(i*137) * time.Millisecond)
					c.kill(victim)
					took = append(took, c.until(20*time.Second, "all know of the death", c.agreed))
					c.boot(victim)
					c.until(20*time.Second, "all have it back", c.agreed)
					c.run(5 * time.Second)
				}
				within(t, "all know", took, 150*time.Millisecond)
			})
		}
	}
}

// With keys, members believe others who were refused, so that the host of a dead process is spared a connection of each. In clear,
// only one's own refusal counts.
func TestWithKeysFewAskASuspect(t *testing.T) {
	t.Parallel()
	const size = 100 // beyond 128, they ask witnesses
	for _, tt := range []struct {
		keys        string
		least, most int
	}{{"on", 20, 55}, {"off", size - 1, size - 1}} {
		c := prepare(t, size, setting{})
		c.do("set Keys %s", tt.keys)
		c.join()
		c.run(10 * time.Second)
		askers := map[string]bool{}
		c.sim.Passages(func(p sim.Passage) {
			if p.Refused {
				askers[p.From] = true
			}
		})
		c.kill(5)
		c.until(time.Second, "all know of the death", c.agreed)
		if t.Logf("keys %s: %d of %d ask", tt.keys, len(askers), size); len(askers) < tt.least || len(askers) > tt.most {
			t.Errorf("want %d to %d", tt.least, tt.most)
		}
	}
}

// A container loses its address soon after its process has ended. Then it refuses nobody any more, and those who were refused before
// are believed.
func TestADeadContainerIsFound(t *testing.T) {
	t.Parallel()
	for _, size := range []int{8, 64} {
		var took []time.Duration
		for seed := range seeds(30, 300) {
			c := prepare(t, size, setting{seed: seed, loss: .05})
			c.do("set Keys on")
			c.join()
			c.run(10*time.Second + time.Duration(seed*137)*time.Millisecond)
			c.kill(5)
			c.run(20 * time.Millisecond)
			c.powerOff(5)
			took = append(took, 20*time.Millisecond+c.until(20*time.Second, "all know of the death", c.agreed))
		}
		t.Logf("%d members: median %v, slowest %v of %d", size, median(took), slowest(took), len(took))
		if slowest(took) > 500*time.Millisecond {
			t.Errorf("%d members: after %v, some do not know it", size, slowest(took))
		}
	}
}

// Its address may be gone after three round trips. By then only its neighbours and their relays were refused, most of them before they
// held it suspect. That counts, too.
func TestRefusalsBeforeASuspicionCount(t *testing.T) {
	t.Parallel()
	var took []time.Duration
	for seed := range seeds(30, 300) {
		c := prepare(t, 8, setting{seed: seed, loss: .05})
		c.do("set Keys on")
		c.join()
		c.run(10 * time.Second)
		c.kill(5)
		c.run(4 * time.Millisecond)
		c.powerOff(5)
		took = append(took, c.until(20*time.Second, "all know of the death", c.agreed))
	}
	if median(took) > 150*time.Millisecond {
		t.Errorf("all know after %v in the median", median(took))
	}
}

// Routers end streams, and filters refuse new ones, though the processes behind them live.
func TestWhoLosesItsStreamsLives(t *testing.T) {
	t.Parallel()
	for _, fault := range []string{"reset all every 10s", "refuse n1 to others", "refuse others to n1"} {
		for _, loss := range []float64{0, .05, .2} {
			for _, keys := range []string{"off", "on"} {
				c := prepare(t, 8, setting{loss: loss})
				c.do("set Keys %s", keys)
				c.join()
				c.run(10 * time.Second)
				c.do("%s", fault)
				c.do("reset all every 7s")
				c.run(time.Duration(seeds(5, 60)) * time.Minute)
				if n := c.falseDeaths(); n > 0 {
					t.Errorf("%s, %v lost, keys %s: %d false deaths", fault, loss, keys, n)
				}
			}
		}
	}
}
