package swim_test

import (
	"slices"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// If relays dial for every ping-req, each member asks for 96 connections.
func TestAPartitionCostsFewConnections(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	const members = 100
	c := settle(t, members)
	before := c.sim.Traffic.Streams
	c.split(numbers(0, members/3), numbers(members/3, members))
	c.run(15 * time.Second)
	if dials := (c.sim.Traffic.Streams - before) / members; dials > 55 {
		t.Errorf("%d connections per member", dials)
	}
}

// The last member has no UDP, and TCP only from a few others. Hosts that fail beside it give the relays silent suspects too.
func TestAMemberThatOnlyARelaysTCPReachesStaysAlive(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	for _, tt := range []struct{ members, relays, failing int }{{3, 1, 0}, {8, 1, 2}, {24, 2, 0}, {24, 3, 6}, {48, 4, 16}} {
		for seed := range 10 {
			c := startCluster(t, tt.members, setting{seed: seed})
			c.run(6*time.Second + time.Duration(seed)*1100*time.Millisecond)
			last := tt.members - 1
			c.do("block packets to n%d", last)
			c.do("block packets from n%d", last)
			c.split(numbers(tt.relays, last), []int{last})
			if tt.failing > 0 {
				c.powerOff(numbers(last-tt.failing, last)...)
			}
			c.run(20 * time.Second)
			if slices.ContainsFunc(c.deaths, func(d death) bool { return d.of == last }) {
				t.Errorf("%+v, seed %d: it was declared failed", tt, seed)
			}
		}
	}
}
