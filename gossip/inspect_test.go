package gossip_test

import (
	"errors"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/types"
)

// addrOf returns the address that a running node advertises.
func (s *sites) addrOf(name string) string {
	s.Helper()
	a, err := s.nodes[name].Inspect(s.Context(), "", report.Question{})
	s.must(err)
	return a.Addr.String()
}

func TestAReferredQueryGoesOnlyToMembers(t *testing.T) {
	playSites(t, func(s *sites) {
		s.activate("ex")
		s.start("e1", "e2", "x1", "w1")
		member, former := s.addrOf("e2"), s.addrOf("x1")
		s.must(s.nodes["x1"].Stop(time.Second))
		delete(s.nodes, "x1")
		s.name()
		s.config.Cluster = "another"
		s.start("e9")
		stranger := s.addrOf("e9")
		for _, c := range []struct {
			from, to string
			want     error
		}{
			{"e1", member, nil},
			{"e1", former, report.ErrNotDialed},
			{"e1", stranger, report.ErrNotDialed},
			{"e1", "e2", report.ErrNotDialed},   // a host name could resolve to anything
			{"w1", member, report.ErrNotDialed}, // w1 waits for its domain, and has no members
		} {
			if _, err := s.nodes[c.from].Inspect(s.Context(), c.to, report.Question{Referred: true}); !errors.Is(err, c.want) {
				s.Errorf("a query from %s to %s returns %v, want %v", c.from, c.to, err, c.want)
			}
		}
	})
}

func TestQueriesUseTheCurrentKeys(t *testing.T) {
	playSites(t, func(s *sites) {
		s.config.Keys = [][]byte{testKey("a")}
		s.start("e1", "e2")
		s.must(s.nodes["e1"].SetKeys(testKey("b")))
		if _, err := s.nodes["e1"].Inspect(s.Context(), "e2", report.Question{}); !errors.Is(err, nekton.ErrRefused) {
			s.Errorf("a query of a node with the removed key returns %v", err)
		}
		s.must(s.nodes["e2"].SetKeys(testKey("b")))
		_, err := s.nodes["e1"].Inspect(s.Context(), "e2", report.Question{})
		s.must(err)
	})
}

// launchTwin starts another process of a node on another host. The caller stops it.
func (s *sites) launchTwin(name string, seeds ...string) *gossip.Node {
	c := s.config
	c.Name, c.Domain, c.Network = types.NodeId(name), name[:1], s.Host(name+"-twin")
	g, err := gossip.NewNode(c)
	s.must(err)
	g.UpdateCluster(s.cluster)
	start := types.GossipStartConfiguration{ActiveMap: s.active, QuorumProviderType: s.provider}
	start.Nodes = map[types.NodeId]types.GossipNodeConfiguration{}
	for _, seed := range seeds {
		start.Nodes[types.NodeId(seed)] = types.GossipNodeConfiguration{KnownUrl: seed, ClusterDomain: seed[:1]}
	}
	s.must(g.Start(start))
	return g
}

func TestAReplacedNodeReportsNoQuorum(t *testing.T) {
	playSites(t, func(s *sites) {
		s.start(fiveNodes()...)
		defer s.launchTwin("e2", "e1").Stop(0)
		for range 60 {
			time.Sleep(time.Second)
			if got := s.nodes["e2"].Stats(); got.Status == types.NODE_STATUS_DOWN && got.InMajority {
				s.Fatal("the replaced node is DOWN, and reports InMajority")
			}
		}
		if got := s.nodes["e2"].GetSelfStatus(); got != types.NODE_STATUS_DOWN {
			s.Errorf("the replaced node is %v", got)
		}
	})
}
