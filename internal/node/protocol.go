package node

import (
	"time"

	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/types"
)

const (
	MaxMembers   = swim.MaxRows / 2 // live members; the table also keeps up to as many that are gone
	healInterval = 6 * time.Second  // between two attempts of the whole cluster to reconnect to failed members
	tombstoneTTL = 24 * time.Hour   // how long failed members are remembered
	maxPacket    = 1400             // bytes, which fit one Ethernet frame with the headers of a tunnel
)

// Protocol returns the settings of the core for an application's intervals.
func Protocol(i types.GossipIntervals) swim.Config {
	return swim.Config{
		ProbeInterval: i.ProbeInterval, ProbeTimeout: i.ProbeTimeout, SuspicionMult: i.SuspicionMult, IndirectProbes: 3,
		GossipInterval: i.GossipInterval, GossipNodes: 3, RetransmitMult: 4, PushPullInterval: i.PushPullInterval,
		HealInterval: healInterval, TombstoneTTL: tombstoneTTL, MaxMembers: MaxMembers, Budget: maxPacket,
	}
}
