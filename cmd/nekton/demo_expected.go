package main

import (
	"fmt"
	"time"

	"github.com/nekton-go/nekton/lease"
)

// A span is what theory says about a duration, and why.
type span struct {
	low, high time.Duration
	why       string
}

// atOnce is for steps that need only a few packets on this machine.
var atOnce = span{high: 100 * time.Millisecond, why: "no protocol timer is involved"}

// shutdown is for nodes that close one after the other.
var shutdown = span{high: time.Second, why: "a node that has had requests stays open until its callers know that it has left"}

// The expected times of leases and shards do not depend on the protocol period.
var (
	election       = span{lease.MaxTerm, lease.MaxTerm + leaderTTL, "the quiet period, then a candidate's next attempt"}
	firstPlacement = span{lease.MaxTerm, lease.MaxTerm + shardTTL, "the quiet period, then the election of a coordinator for the shards"}
	leaderFailover = span{high: leaderTTL * 3 / 2, why: "1.5 TTL: the crashed leader's lease has to expire first"}
	shardHandoff   = span{high: 3 * time.Second, why: "the voters wait for further changes, while the shards keep running"}
	shardFailover  = span{high: 2 * shardTTL, why: fmt.Sprintf("the crashed node's claim on its shards lasts up to %v", shardTTL)}
	stepDown       = span{high: shardTTL, why: "a node that cannot renew its leases stops before they expire"}
)

// spread is how long a gossip update takes to reach all nodes. See docs/protocol.md.
func (s *story) spread(before string) span {
	hops := 0 // ⌈log₃ n⌉
	for reached := 1; reached < len(s.actors); reached *= 3 {
		hops++
	}
	pause := s.timing.GossipInterval * 3 / 2
	return span{high: time.Duration(hops+1) * pause, why: fmt.Sprintf(
		"%s%d gossip hops plus one spare round, at most %v each", before, hops, pause)}
}

// suspicion is how long it takes until a crashed process is suspected.
func (s *story) suspicion() span {
	return span{high: atOnce.high, why: "its neighbors see their idle TCP connections to it close"}
}

// death is how long it takes until all nodes have declared it failed.
func (s *story) death() span {
	whole := s.timing.ProbeInterval
	short := whole / 10
	return span{short, atOnce.high + short + whole, fmt.Sprintf(
		"closed connections, then %v to refute because reconnects are refused; %v more if only one neighbor is left", short, whole)}
}
