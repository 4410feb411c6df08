package perftest

import (
	"strings"
	"testing"
	"time"
)

// Eight nodes publish a counter every second, and every 5 s a value that fits no packet. So a copy of that is
// 5 s old at best. When a fault of the network has ended, all copies are soon fresh.
func TestLargeValuesStayFresh(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name  string
		fault func(*cluster)
		limit time.Duration // zero: nothing gets through, so that any age will do
	}{
		{"without faults", func(*cluster) {}, 7 * time.Second},
		{"20 % lost", func(c *cluster) { c.lose(0.2) }, 10 * time.Second},
		{"packets above 1280 bytes vanish", func(c *cluster) { c.shrink(1280 - headers) }, 0},
		{"without TCP", func(c *cluster) { c.blockStreams() }, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var ages, late []time.Duration
			for seed := range seeds(3, 20) {
				c := start(t, 8, setting{seed: seed})
				tt.fault(c)
				_, age := publishing(c, 90*time.Second, 3000)
				ages = append(ages, age)
				c.heal()
				late = append(late, c.until(time.Minute, "all have all values", c.fresh))
			}
			t.Logf("at most %v old; after the fault, all are fresh within %v", slowest(ages), slowest(late))
			if tt.limit > 0 && slowest(ages) > tt.limit {
				t.Errorf("a value was %v old, limit %v", slowest(ages), tt.limit)
			}
			if slowest(late) > 3*time.Second {
				t.Errorf("after the fault it took %v", slowest(late))
			}
		})
	}
}

// fresh reports whether all nodes have all values of all others as they are.
func (c *cluster) fresh() bool {
	for at := range c.nodes {
		for of := range c.nodes {
			if c.read(at, of, "large") != c.read(of, of, "large") || c.read(at, of, "counter") != c.read(of, of, "counter") {
				return false
			}
		}
	}
	return true
}

// A value that fits no packet is told to all members by those who have it.
func TestALargeValueIsSoonEverywhere(t *testing.T) {
	t.Parallel()
	var took []time.Duration
	c := start(t, 64, setting{})
	for i := range seeds(31, 60) {
		c.run(5*time.Second + time.Duration(i*37)*time.Millisecond)
		value := strings.Repeat(string(rune('A'+i)), 3000)
		c.publish(i, "name", value)
		took = append(took, c.until(20*time.Second, "all can read it", func() bool {
			for at := range 64 {
				if c.read(at, i, "name") != value {
					return false
				}
			}
			return true
		}))
	}
	within(t, "a value of 3 kB is everywhere", took, 100*time.Millisecond)
}
