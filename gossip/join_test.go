package gossip_test

import (
	"net/netip"
	"testing"
	"time"

	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/types"
)

// pauseFor pauses a host for a time.
func (s *sites) pauseFor(name string, d time.Duration) {
	s.Pause(name)
	time.AfterFunc(d, func() { s.Pause() })
}

// The node x1 restarts with the seed e1, while something happens to w2.
func TestStartReturnsWithTheMembersThatItsSeedLists(t *testing.T) {
	const slack = 200 * time.Millisecond
	for name, test := range map[string]struct {
		happens     func(s *sites)
		least, most time.Duration
		members     int
	}{
		"healthy": {func(*sites) {}, 0, slack, 5},
		"slow": {func(s *sites) {
			s.Delay(nektontest.Link{From: "w2"}, 200*time.Millisecond, 800*time.Millisecond)
		}, 200 * time.Millisecond, 5 * time.Second, 5},
		"paused for 4 s": {func(s *sites) { s.pauseFor("w2", 4*time.Second) }, 4 * time.Second, 6 * time.Second, 5},
		"paused for 8 s": {func(s *sites) { s.pauseFor("w2", 8*time.Second) }, 8 * time.Second, 10 * time.Second, 5},
		"silent":         {func(s *sites) { s.Split([]string{"w2"}) }, 10 * time.Second, 10*time.Second + slack, 4},
		"just crashed":   {func(s *sites) { s.crash("w2") }, 0, 5 * time.Second, 4},
		"long failed": {func(s *sites) {
			s.Split([]string{"w2"})
			time.Sleep(3 * time.Minute)
		}, 0, slack, 4},
	} {
		t.Run(name, func(t *testing.T) {
			playSites(t, func(s *sites) {
				s.seeds = map[types.NodeId]types.GossipNodeConfiguration{"e1": {KnownUrl: "e1"}}
				s.start(fiveNodes()...)
				s.crash("x1")
				time.Sleep(3 * time.Second)
				test.happens(s)
				began := time.Now()
				g := s.launch("x1")
				if took := time.Since(began); took < test.least || took > test.most {
					s.Errorf("Start took %v, want %v to %v", took, test.least, test.most)
				}
				if nodes, peers := g.GetNodes(), g.Stats().Peers; len(nodes) != test.members || peers[up] != test.members-1 {
					s.Errorf("Start returned with the members %v and the peers %v, want %d members", nodes, peers, test.members)
				}
			})
		})
	}
}

func TestStartReturnsWithTheMembersThatAnOriginalLists(t *testing.T) {
	playSites(t, func(s *sites) {
		for _, name := range fiveNodes()[:4] {
			s.launchOriginal(name)
		}
		time.Sleep(20 * time.Second)
		s.seeds = map[types.NodeId]types.GossipNodeConfiguration{"e1": {KnownUrl: "e1"}}
		s.pauseFor("w2", 3*time.Second)
		began := time.Now()
		if nodes := s.launch("x1").GetNodes(); len(nodes) != 5 {
			s.Errorf("Start returned after %v with the members %v, want five", time.Since(began), nodes)
		}
	})
}

func TestStopEndsTheWaitForASilentMember(t *testing.T) {
	playSites(t, func(s *sites) {
		s.seeds = map[types.NodeId]types.GossipNodeConfiguration{"e1": {KnownUrl: "e1"}}
		s.start("e1", "w2")
		s.Split([]string{"w2"})
		g, err := gossip.NewNode(gossip.Config{Name: "x1", Network: s.Host("x1"), Logger: s.config.Logger})
		s.must(err)
		stopped := make(chan error, 1)
		time.AfterFunc(time.Second, func() { stopped <- g.Stop(0) })
		began := time.Now()
		s.must(g.Start(types.GossipStartConfiguration{Nodes: s.seeds}))
		if took := time.Since(began); took != time.Second {
			s.Errorf("Start took %v, want the second until Stop", took)
		}
		s.must(<-stopped)
	})
}

// The node's seeds have an address of its host that it does not advertise, as where a host's own name resolves to 127.0.1.1.
func TestAConnectionToItselfIsNoJoinBesideOriginals(t *testing.T) {
	playSites(t, func(s *sites) {
		s.name("e1", "e2")
		s.launchOriginal("e1")
		s.launchOriginal("e2")
		time.Sleep(10 * time.Second)
		s.Delay(nektontest.Link{From: "x1", To: "e1"}, 600*time.Millisecond, 700*time.Millisecond)
		s.name("x1") // only the slow seed leads to the cluster
		s.seedWith("e1")
		s.dns.set(dnsAnswer{extra: []netip.Addr{s.AddAddress("x1")}}, "x1")
		s.expectMembers(s.launch("x1"), 3)
	})
}

func TestAFirstNodeWaitsForSilentSeeds(t *testing.T) {
	playSites(t, func(s *sites) {
		s.seedWith(fiveNodes()...)
		s.Split([]string{"e1"})
		began := time.Now()
		s.launch("e1")
		if took := time.Since(began).Round(time.Second); took != 10*time.Second {
			s.Errorf("Start took %v, want 10s", took)
		}
	})
}

// A process that exits closes the connections that wait for it, as an original does with nekton's wire protocol.
func TestOneHangUpDoesNotEnableMemberlistsProtocol(t *testing.T) {
	playSites(t, func(s *sites) {
		s.name("e1", "e2", "e3")
		s.seedWith("e1", "e2", "e3")
		s.start("e1", "e2", "e3")
		s.Pause("e3")
		time.Sleep(time.Minute)
		s.crash("e3")
		s.Pause()
		time.Sleep(5 * time.Second)
		for name, g := range s.nodes {
			if gossip.SpeaksMemberlist(g) {
				s.Errorf("%s speaks memberlist's protocol", name)
			}
		}
	})
}
