package gossip_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/types"
)

// The replaced process goes on answering at its address, which is a seed, with a member list that becomes ever older.
func TestAReplacementKeepsItsQuorum(t *testing.T) {
	testkit.SkipIfShort(t)
	for _, wasPartitioned := range []bool{false, true} {
		t.Run(fmt.Sprint("wasPartitioned=", wasPartitioned), func(t *testing.T) {
			playSites(t, func(s *sites) {
				s.name("e1", "e2", "x1")
				s.start("e1", "e2", "x1")
				if wasPartitioned {
					s.Split([]string{"e2"})
					time.Sleep(2 * time.Minute)
				}
				defer s.nodes["e2"].Stop(0)
				s.nodes["e2"] = s.launchTwin("e2", "e1", "e2", "x1")
				s.crash("x1")
				s.start("x1") // the replaced process has never met this one
				s.Split()
				time.Sleep(10 * time.Second)
				for range 300 {
					for name, g := range s.nodes {
						if got := g.Stats(); got.Status != types.NODE_STATUS_UP || got.VotersAlive != 3 {
							s.Fatalf("%s is %v, with %d votes", name, got.Status, got.VotersAlive)
						}
					}
					time.Sleep(time.Second)
				}
				s.expect(s.log.String(), "!firewall")
			})
		})
	}
}

// The duplicate crashes before the older process has heard of it. That process is no seed, and the lists have the duplicate's address.
func TestAProcessRejoinsAfterAShortLivedDuplicate(t *testing.T) {
	testkit.SkipIfShort(t)
	for life := time.Duration(0); life < 40*time.Millisecond; life += 2 * time.Millisecond {
		playSites(t, func(s *sites) {
			s.name("e1", "e2", "e3")
			s.start("e1", "e2", "e3")
			s.cluster["e3"] = types.NodeUpdate{Addr: "e3-twin", ClusterDomain: "e", QuorumMember: true}
			s.nodes["e1"].UpdateCluster(s.cluster)
			s.nodes["e2"].UpdateCluster(s.cluster)
			duplicate := s.launchTwin("e3", "e1", "e2")
			time.Sleep(life)
			s.must(duplicate.Stop(0))
			time.Sleep(5 * time.Minute)
			if isReplaced := s.nodes["e3"].GetSelfStatus() == down; !isReplaced {
				s.allAreUp()
			}
		})
	}
}
