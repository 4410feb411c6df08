package gossip

import (
	"iter"
	"maps"
	"slices"

	"github.com/nekton-go/nekton/internal/encoding/gobwire"
	"github.com/nekton-go/nekton/internal/inspect"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/types"
)

// completeReport adds the settings and values of this package to a diagnostic report.
func (g *gossiper) completeReport(a report.Answer, q report.Question) report.Answer {
	a.Settings["ClusterId"], a.Settings["GossipVersion"] = g.meta.ClusterId, g.meta.GossipVersion
	if !q.NoValues {
		inspect.AddValues(&a, g.reportedValues)
	}
	return a
}

// reportedValues returns the values of a node, to be decoded on demand. This node's own values are taken in their encoded form, since
// the application may be writing to the originals.
func (g *gossiper) reportedValues(name string) iter.Seq2[string, inspect.Value] {
	return func(yield func(string, inspect.Value) bool) {
		id := types.NodeId(name)
		g.mu.Lock()
		_, known := g.node.Quorum.Node(id)
		published := g.node.Values.Map(id)
		var stored types.StoreMap // received over memberlist's protocol, or set by Update
		if r := g.rows[id]; r != nil && id != g.self {
			stored = maps.Clone(r.values)
		}
		g.mu.Unlock()
		switch {
		case !known:
		case stored != nil:
			for _, key := range slices.Sorted(maps.Keys(stored)) {
				if !yield(string(key), g.lazyValue(id, key, stored[key])) {
					return
				}
			}
		default:
			for key, b := range published.All() {
				if key != needsMemberlist && !yield(string(key), g.lazyValue(id, key, &gobwire.Encoded{Bytes: b})) {
					return
				}
			}
		}
	}
}

func (g *gossiper) lazyValue(id types.NodeId, key types.StoreKey, value any) inspect.Value {
	size := 0
	if encoded, ok := value.(*gobwire.Encoded); ok {
		size = len(encoded.Bytes)
	}
	return inspect.Value{Size: size, Decode: func() any { return g.decode(id, key, value) }}
}
