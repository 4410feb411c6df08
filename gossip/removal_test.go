package gossip_test

import (
	"testing"
	"time"

	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/types"
)

func TestARemovalAwaitsTheNewsOfTheFailure(t *testing.T) {
	playSites(t, func(s *sites) {
		s.name("e1", "e2", "e3")
		s.start("e2", "e3")
		s.lose("e3")

		g, err := gossip.NewNode(gossip.Config{Name: "e1", Network: s.Host("e1"), Logger: s.config.Logger})
		s.must(err)
		s.nodes["e1"] = g
		g.UpdateCluster(s.cluster)
		s.must(g.RemoveNode("e3"))
		seeds := map[types.NodeId]types.GossipNodeConfiguration{"e2": {KnownUrl: s.addrOf("e2")}}
		s.must(g.Start(types.GossipStartConfiguration{Nodes: seeds}))
		time.Sleep(time.Minute)
		if down := g.Stats().Down; down != 0 {
			s.Errorf("%d members are down, although the failed one was removed", down)
		}
	})
}
