package gossip_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/types"
)

// playVoters runs a test on e1, one of three voters.
func playVoters(t *testing.T, f func(s *sites, g *gossip.Node)) {
	playSites(t, func(s *sites) {
		s.name("e1", "e2", "e3")
		s.seedWith("e1")
		s.start("e1", "e2", "e3")
		f(s, s.nodes["e1"])
	})
}

func TestTheOwnStatusFollowsTheCountAfterAnyCall(t *testing.T) {
	for name, test := range map[string]struct {
		happens func(s *sites, g *gossip.Node)
		isUp    bool
	}{
		"a peer is marked DOWN just before it leaves": {func(s *sites, g *gossip.Node) {
			s.must(g.UpdateNodeStatus("e2", down))
			s.leave("e2")
		}, false},
		"a live peer is marked DOWN":       {func(s *sites, g *gossip.Node) { s.must(g.UpdateNodeStatus("e2", down)) }, true},
		"a peer is removed":                {func(s *sites, g *gossip.Node) { s.must(g.RemoveNode("e2")) }, false},
		"AddNode takes a vote":             {func(_ *sites, g *gossip.Node) { g.AddNode("e2", up, false, "e") }, false},
		"AddNode names an inactive domain": {func(_ *sites, g *gossip.Node) { g.AddNode("e1", up, true, "inactive") }, false},
		"a count has missed the node's vote": {func(s *sites, g *gossip.Node) {
			g.UpdateSelfStatus(down)
			g.UpdateCluster(s.cluster)
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			playVoters(t, func(s *sites, g *gossip.Node) {
				s.crash("e3")
				time.Sleep(2300 * time.Millisecond)
				test.happens(s, g)
				time.Sleep(time.Second)
				if s.isUp("e1") != test.isUp {
					s.Errorf("the node is %v", g.GetSelfStatus())
				}
				s.expect(s.log.String(), "!both sides")
			})
		})
	}
}

func TestTheOwnStatusDoesNotWaitForDNS(t *testing.T) {
	playSites(t, func(s *sites) {
		s.seedWith("e1")
		s.dns.set(dnsAnswer{delay: time.Hour}, "e1")
		g, err := gossip.NewNode(gossip.Config{Name: "x1", Network: dnsClient{s.Host("x1"), &s.dns}, Logger: s.config.Logger})
		s.must(err)
		s.nodes["x1"] = g
		s.expect(fmt.Sprint(g.Start(types.GossipStartConfiguration{Nodes: s.seeds})), "still in progress")
		for range 15 {
			g.UpdateSelfStatus(up)
			time.Sleep(time.Second + time.Millisecond)
			if s.isUp("x1") {
				s.Fatal("the override has lasted over a second")
			}
		}
	})
}

func TestVotesThatTheApplicationAddsCountWithOneWarning(t *testing.T) {
	for warning, addVote := range map[string]func(s *sites, g *gossip.Node){
		"has marked them UP": func(s *sites, g *gossip.Node) { s.must(g.UpdateNodeStatus("e2", up)) },
		"do not raise the majority": func(s *sites, g *gossip.Node) {
			s.launch("e4")
			g.AddNode("e4", down, true, "e")
		},
	} {
		t.Run(warning, func(t *testing.T) {
			playVoters(t, func(s *sites, g *gossip.Node) {
				s.crash("e2", "e3")
				time.Sleep(time.Minute)
				addVote(s, g)
				for _, wait := range []time.Duration{1100 * time.Millisecond, 2 * time.Minute} {
					time.Sleep(wait)
					if !s.isUp("e1") || s.log.Count(warning) != 1 || s.log.Count("both sides") != 1 {
						s.Errorf("the node is %v, want UP and one warning %q:\n%s", g.GetSelfStatus(), warning, &s.log)
					}
				}
			})
		})
	}
}
