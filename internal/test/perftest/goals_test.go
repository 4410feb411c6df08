package perftest

import (
	"testing"
	"time"
)

// Where only streams get through there is no gossip, so that most find out by themselves.
func TestAProcessCrashIsDetectedWithoutPackets(t *testing.T) {
	t.Parallel()
	var took []time.Duration
	for seed := range seeds(30, 200) {
		c := start(t, 8, setting{seed: seed})
		c.do("block packets")
		c.run(20*time.Second + time.Duration(seed*37)*time.Millisecond)
		c.kill(5)
		took = append(took, c.until(20*time.Second, "all know of the death", c.agreed))
	}
	within(t, "all of 8 know", took, 5500*time.Millisecond)
}

func TestAllKnowEachOtherSoon(t *testing.T) {
	t.Parallel()
	var took []time.Duration
	for seed := range seeds(7, 60) {
		c := prepare(t, 64, setting{seed: seed})
		c.join()
		took = append(took, c.until(time.Minute, "all know each other", c.agreed))
	}
	within(t, "64 join through one", took, 2*time.Second)
}

// Halves that were apart for a minute find each other by themselves.
func TestAPartitionInHalvesHeals(t *testing.T) {
	t.Parallel()
	var took []time.Duration
	for seed := range seeds(3, 60) {
		c := start(t, 64, setting{seed: seed})
		c.split(numbers(0, 32), numbers(32, 64))
		c.run(time.Minute)
		c.heal()
		took = append(took, c.until(20*time.Second, "all know each other", c.agreed))
	}
	if t.Logf("median %v, slowest %v of %d", median(took), slowest(took), len(took)); median(took) > 10*time.Second {
		t.Errorf("healing takes %v", median(took))
	}
}

func TestAValueIsSoonEverywhere(t *testing.T) {
	t.Parallel()
	var took []time.Duration
	c := start(t, 64, setting{})
	for i := range seeds(31, 60) {
		c.run(5*time.Second + time.Duration(i*37)*time.Millisecond)
		c.publish(i, "name", "value")
		took = append(took, c.until(10*time.Second, "all can read it", func() bool {
			for at := range 64 {
				if c.read(at, i, "name") == "" {
					return false
				}
			}
			return true
		}))
	}
	within(t, "a value is everywhere", took, 100*time.Millisecond)
}
