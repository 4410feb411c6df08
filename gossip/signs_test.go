package gossip_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/transport/network"
	"github.com/nekton-go/nekton/types"
)

// These tests are about what EXCLUSIVE_DOMAINS takes for a sign of life, and for how long.

func (s *sites) startExclusive() {
	s.provider = exclusive
	s.config.ProbeInterval, s.config.GossipInterval = time.Second, 200*time.Millisecond
	s.seeds = map[types.NodeId]types.GossipNodeConfiguration{}
	for id, n := range s.cluster {
		s.seeds[id] = types.GossipNodeConfiguration{KnownUrl: n.Addr, ClusterDomain: n.ClusterDomain}
	}
	s.start(fiveNodes()...)
}

// wantNoTakeover fails if, after any event, a node is UP and shows a peer as DOWN.
func (s *sites) wantNoTakeover(name string, d time.Duration) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), d)
	defer cancel()
	for range s.nodes[name].Events(ctx) {
		if got := s.nodes[name].Stats(); got.Status == up && got.Peers[down] > 0 {
			s.Fatalf("at %s, %s is UP, with the peers %v", time.Now().Format(time.TimeOnly), name, got.Peers)
		}
	}
}

func TestAnEarlierAbsenceDoesNotDelayALostHost(t *testing.T) {
	pause := func(s *sites, d time.Duration) {
		s.Pause("e1")
		time.Sleep(d)
		s.Pause()
	}
	for name, absence := range map[string]func(s *sites){
		"pause": func(s *sites) { pause(s, 3*time.Second) },
		"restart": func(s *sites) {
			s.leave("e1")
			time.Sleep(5 * time.Second)
			s.launch("e1")
		},
		"pause long after a failure": func(s *sites) {
			pause(s, 20*time.Second)
			time.Sleep(2 * time.Minute)
			pause(s, 3*time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			playSites(t, func(s *sites) {
				s.startExclusive()
				absence(s)
				time.Sleep(10 * time.Second)
				s.Split([]string{"e1"})
				time.Sleep(10 * time.Second)
				for _, name := range fiveNodes()[1:] {
					s.wantShown(name, "e1", down)
				}
			})
		})
	}
}

func TestARefusingFirewallCausesNoLateSplitBrain(t *testing.T) {
	testkit.SkipIfShort(t)
	for _, passesUDP := range []bool{false, true} {
		t.Run(fmt.Sprint("passesUDP=", passesUDP), func(t *testing.T) {
			playSites(t, func(s *sites) {
				s.startExclusive()
				link := nektontest.Link{From: "e1", To: "e2"}
				if passesUDP {
					s.Break(link, network.Fault{Refuse: true})
				} else {
					s.refuse(link)
				}
				s.Drop(nektontest.Link{To: "e1", Only: nektontest.UDP}, 0.8)
				time.Sleep(settlingTime)
				s.wantNoTakeover("e1", 5*time.Minute)
			})
		})
	}
}

func TestARestartedNodeShowsNoRunningPeerAsDown(t *testing.T) {
	testkit.SkipIfShort(t)
	for _, listsLate := range []bool{false, true} {
		t.Run(fmt.Sprint("listsLate=", listsLate), func(t *testing.T) {
			playSites(t, func(s *sites) {
				s.startExclusive()
				s.splitWithSilentWitness()
				s.leave("e1")
				cluster := s.cluster
				if listsLate {
					s.cluster = nil
				}
				g := s.launch("e1")
				if listsLate {
					time.Sleep(time.Second)
					g.UpdateCluster(cluster)
				}
				s.wantNoTakeover("e1", 70*time.Second)
				s.wantShown("e1", "e1", up)
			})
		})
	}
}

func TestARestartedNodeShowsALostHostAsDownWhenItsPeersDo(t *testing.T) {
	for ago, within := range map[time.Duration]time.Duration{0: 12 * time.Second, 30 * time.Second: 100 * time.Millisecond} {
		t.Run(fmt.Sprint(ago, " ago"), func(t *testing.T) {
			playSites(t, func(s *sites) {
				s.startExclusive()
				s.leave("e1")
				s.Split([]string{"w1"})
				time.Sleep(ago)
				s.launch("e1")
				time.Sleep(within)
				s.wantShown("e1", "e1", up)
				s.wantShown("e1", "w1", down)
			})
		})
	}
}

// w1 cannot dial e1, so its list has the other voters, but not e1. If e1 cannot request their own lists, only the roll call shows that they
// list it.
func TestAPeerBehindAFirewallCostsNoOtherVote(t *testing.T) {
	testkit.SkipIfShort(t)
	for _, withoutTCP := range [][]string{nil, {"e2", "w2", "x1"}} {
		playSites(t, func(s *sites) {
			s.startExclusive()
			s.Cut(nektontest.Link{To: "w1", Only: nektontest.UDP})
			s.Firewall(nektontest.Link{From: "w1", To: "e1", OneWay: true})
			for _, voter := range withoutTCP {
				s.Cut(nektontest.Link{From: "e1", To: voter, Only: nektontest.TCP})
			}
			time.Sleep(settlingTime)
			for range 60 {
				time.Sleep(time.Second)
				s.wantShown("e1", "e1", up)
			}
		})
	}
}
