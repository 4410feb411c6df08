package gossip_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/types"
)

func (s *sites) wantValue(name, peer string, want any) {
	s.Helper()
	if got := s.nodes[name].GetStoreKeyValue("k")[types.NodeId(peer)].Value; got != want {
		s.Errorf("%s reads %v of %s, want %v", name, got, peer, want)
	}
}

// startBesideOriginal starts e1 and e2 as nodes of this package, and e3 as an original. e2 publishes "first".
func (s *sites) startBesideOriginal() *original {
	s.name("e1", "e2", "e3")
	s.launch("e1")
	s.launch("e2").UpdateSelf("k", "first")
	old := s.launchOriginal("e3")
	time.Sleep(20 * time.Second)
	return old
}

func TestACrashAfterAMigrationIsDownAtOnce(t *testing.T) {
	for _, wait := range []time.Duration{0, 25 * time.Second, 40 * time.Second} {
		t.Run(fmt.Sprint("wait=", wait), func(t *testing.T) {
			playSites(t, func(s *sites) {
				s.startBesideOriginal().stop(0)
				s.start("e3")
				time.Sleep(wait)
				s.crash("e2")
				for _, later := range []time.Duration{time.Second, 2 * time.Minute} {
					time.Sleep(later)
					s.wantShown("e1", "e2", down)
					s.wantValue("e1", "e2", "first")
					s.expect(s.log.String(), `member failed" node=e1 member=e2`)
					if got := s.nodes["e1"].Stats(); got.VotersAlive != 2 || !got.Absent["e2"] {
						t.Errorf("e1 has %d votes, and the absent peers %v", got.VotersAlive, got.Absent)
					}
				}
			})
		})
	}
}

func TestNewNodesStayUpWhileAnOriginalRelaysBetweenThem(t *testing.T) {
	testkit.SkipIfShort(t)
	for name, fault := range map[string]func(*sites, nektontest.Link) func(){"cut": (*sites).Cut, "refused": (*sites).refuse} {
		t.Run(name, func(t *testing.T) {
			playSites(t, func(s *sites) {
				old := s.startBesideOriginal()
				repair := fault(s, nektontest.Link{From: "e1", To: "e2"})
				s.nodes["e2"].UpdateSelf("k", "second")
				for range 300 {
					time.Sleep(time.Second)
					if got := s.nodes["e1"].Stats(); got.Peers[up] != 2 || got.VotersAlive != 3 || got.Failed > 0 {
						t.Fatalf("e1 has the peers %v, %d votes and %d failures", got.Peers, got.VotersAlive, got.Failed)
					}
				}
				s.wantValue("e1", "e2", "second")

				old.stop(time.Second)
				time.Sleep(2 * time.Second)
				s.wantShown("e1", "e2", down)
				time.Sleep(2 * time.Minute)
				repair()
				ctx, cancel := context.WithTimeout(s.Context(), time.Minute)
				defer cancel()
				for range s.nodes["e1"].Events(ctx) {
					s.wantValue("e1", "e2", "second") // the replica on nekton's protocol still has "first" when e2 returns
				}
				s.wantShown("e1", "e2", up)
			})
		})
	}
}

func TestAReturningPeerHasItsValues(t *testing.T) {
	playSites(t, func(s *sites) {
		old := s.startBesideOriginal()
		s.Split([]string{"e2"})
		time.Sleep(2 * time.Minute)
		old.stop(0)
		s.launchOriginal("e3") // it starts with an empty row for e2
		time.Sleep(10 * time.Second)
		s.wantValue("e1", "e2", "first")
		s.Split()
		time.Sleep(time.Minute)
		s.wantValue("e1", "e2", "first")
	})
}

func TestValuesFromUpdateOutlastAPartition(t *testing.T) {
	playSites(t, func(s *sites) {
		s.startBesideOriginal().stop(time.Second) // memberlist's protocol stays open for a minute
		time.Sleep(5 * time.Second)
		s.nodes["e1"].Update(types.NodeInfoMap{"e2": {Id: "e2", LastUpdateTs: time.Now(), Value: types.StoreMap{"k": "updated"}}})
		s.Split([]string{"e2"})
		time.Sleep(45 * time.Second)
		s.wantShown("e1", "e2", down)
		s.Split()
		time.Sleep(time.Minute)
		s.wantValue("e1", "e2", "updated")
		s.nodes["e2"].UpdateSelf("k", "second")
		time.Sleep(5 * time.Second)
		s.wantValue("e1", "e2", "second")
	})
}

func TestAReplacedProcessIsGoneFromMemberlistsProtocol(t *testing.T) {
	playSites(t, func(s *sites) {
		old := s.startBesideOriginal()
		defer s.nodes["e2"].Stop(0)
		s.nodes["e2"] = s.launchTwin("e2", "e1", "e2", "e3")
		s.nodes["e2"].UpdateSelf("k", "second")
		time.Sleep(time.Minute)
		if got := old.value("e2", "k"); got != "second" || len(old.members()) != 3 {
			t.Errorf("the original reads %v, and lists %v", got, old.members())
		}
		s.crash("e2")
		time.Sleep(time.Minute)
		s.wantShown("e1", "e2", down)
		s.wantValue("e1", "e2", "second")
		if got := old.members(); len(got) != 2 {
			t.Errorf("the original lists %v", got)
		}
	})
}

func TestACrashLeavesTheStatusesBesideAnOriginal(t *testing.T) {
	playSites(t, func(s *sites) {
		s.startBesideOriginal()
		g := s.nodes["e1"]
		s.crash("e1")
		if got := g.Stats(); got.Status != up || got.Peers[up] != 2 {
			t.Errorf("e1 is %v, with the peers %v", got.Status, got.Peers)
		}
	})
}

// x1 has no UDP, and cannot dial the nodes of the domain w, so its list omits them. Beside an original, both wire protocols are in use.
func TestABadlyConnectedNodeCostsOthersNoQuorum(t *testing.T) {
	testkit.SkipIfShort(t)
	for _, hasOriginal := range []bool{false, true} {
		t.Run(fmt.Sprint("an original: ", hasOriginal), func(t *testing.T) {
			playSites(t, func(s *sites) {
				s.name("e1", "e2", "e3", "w1", "w2", "x1")
				s.start("e1", "e2", "w1", "w2")
				if hasOriginal {
					defer s.launchOriginal("e3").stop(0)
				} else {
					s.launch("e3")
				}
				time.Sleep(20 * time.Second)

				s.Cut(nektontest.Link{To: "x1", Only: nektontest.UDP})
				s.Firewall(nektontest.Link{From: "x1", To: "w1", OneWay: true})
				s.Firewall(nektontest.Link{From: "x1", To: "w2", OneWay: true})
				s.launch("x1")
				for i := 0; i < 180 && !t.Failed(); i++ {
					time.Sleep(time.Second)
					s.wantShown("w1", "w1", up)
					s.wantShown("w2", "w2", up)
				}
				s.expect(s.log.String(), "!inbound firewall")
			})
		})
	}
}
