package swim_test

import (
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// Where all packets are late, members soon wait for longer, and send no more than where none is. A dead host is still found, and
// as soon as ever when the network is quick again.
func TestLatePacketsCostNoMorePackets(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	size := seeds(16, 64)
	for _, memberlist := range []string{"off", "on"} {
		for _, late := range []time.Duration{100 * time.Millisecond, 200 * time.Millisecond, 400 * time.Millisecond} {
			c := prepare(t, size, setting{})
			c.do("set Memberlist %s", memberlist)
			c.join()
			c.run(10 * time.Second)
			c.do("delay %v", late)
			minute := func() (packets, streams float64) {
				before := c.sim.Traffic
				c.run(time.Minute)
				units := float64(60 * size)
				return float64(c.sim.Traffic.Packets-before.Packets) / units, float64(c.sim.Traffic.Streams-before.Streams) / units
			}
			first, _ := minute()
			packets, streams := minute()
			t.Logf("Memberlist %s, late by up to %v: %.2f packets per node and second, then %.2f and %.3f streams",
				memberlist, late, first, packets, streams)
			if first > 5.5 || packets > 2.02 || streams > .04 {
				t.Error("the bounds are 5.5, 2.02 and 0.04")
			}
			c.powerOff(1)
			slow := c.until(14*time.Second, "all know of the dead host", c.agreed)
			c.heal()
			c.run(30 * time.Second)
			c.powerOff(2)
			t.Logf("a dead host is known after %v, and later after %v", slow, c.until(9*time.Second, "all know of the next one", c.agreed))
			if n := c.falseDeaths(); n > 0 {
				t.Errorf("%d false deaths", n)
			}
		}
	}
}
