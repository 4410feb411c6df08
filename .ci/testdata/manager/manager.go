// Package manager is a library that uses libopenstorage/gossip, and has its types in its own API.
package manager

import (
	"github.com/libopenstorage/gossip"
	"github.com/libopenstorage/gossip/types"
)

func New(id types.NodeId) gossip.Gossiper {
	return gossip.New("127.0.0.1:9002", id, 1, types.GossipIntervals{}, "v1", "cluster", "")
}
