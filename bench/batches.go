package main

import (
	"testing"
	"time"
)

// batchRows measures nekton's traffic with larger values, and on each side of the limits of batches. rewriteRows has the value that fits
// no packet.
func (b *bench) batchRows() {
	row := func(what string, load churn) {
		load.warmUp, load.span = 3*time.Second, 5*time.Second // batches begin within the warm-up
		var u usage
		b.virtual(func(t *testing.T) { _, u = changeValues(t, kinds[1], load) })
		b.alone(what+": bytes per node and second", bytes(u.bytes))
	}
	members := b.size.members
	row("{members} members rewrite 500 B/s", churn{members: members, size: 500, period: time.Second})
	row("{members} members, 300 changes/s of 400 B in all", churn{members: members, size: 400, period: periodFor(members, 300)})
	row("{3/4*members} members rewrite 1.2 kB/s, round trip 1 ms",
		churn{members: members * 3 / 4, size: 1200, period: time.Second, roundTrip: 2 * latency})

	// Each of these changes takes a batch, and at this round trip the collector sends three copies. So it reaches its limit of packets at
	// 500 changes per second, a third of the rate on a LAN.
	distant := churn{members: members / 2, size: 600, roundTrip: 10 * time.Millisecond}
	distant.period = periodFor(distant.members, 400)
	row("{members/2} members, 400 changes/s of 600 B in all, round trip 10 ms", distant)
	farApart := distant
	farApart.roundTrip = 50 * time.Millisecond
	row("{members/2} members, 400 changes/s of 600 B in all, round trip 50 ms", farApart)
	distant.period = periodFor(distant.members, 600)
	row("{members/2} members, 600 changes/s of 600 B in all, round trip 10 ms", distant)
}

// periodFor returns how often each member has to change its value for a number of changes per second in the whole cluster.
func periodFor(members, rate int) time.Duration {
	return time.Duration(members) * time.Second / time.Duration(rate)
}
