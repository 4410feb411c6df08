package gossip

import (
	"fmt"
	"maps"
	"slices"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/types"
)

// checkNames returns an error if the IDs of the seeds, or of the nodes that are known before Start, come from a list that was split badly.
func (g *Node) checkNames(seeds map[types.NodeId]types.GossipNodeConfiguration) error {
	g.mu.Lock()
	ids := slices.AppendSeq(g.node.Quorum.Nodes(), maps.Keys(seeds))
	g.mu.Unlock()
	if err := g.checkMistyped(ids); err != nil {
		return fmt.Errorf("%w: %w", nekton.ErrConfig, err)
	}
	return nil
}

// warnOfMistyped logs the same mistake in a list of UpdateCluster, which has no error to return.
func (g *Node) warnOfMistyped(peers map[types.NodeId]types.NodeUpdate) {
	if err := g.checkMistyped(slices.Collect(maps.Keys(peers))); err != nil {
		g.warn(err.Error(), "gossip: UpdateCluster names a node that probably does not exist", "error", err)
	}
}

func (g *Node) checkMistyped(ids []types.NodeId) error {
	var names []string
	for _, id := range ids {
		names = append(names, string(id))
	}
	slices.Sort(names)
	return node.CheckMistyped(slices.Compact(names), string(g.self))
}
