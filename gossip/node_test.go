package gossip_test

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/types"
)

func TestABadSettingIsAnErrorAtOnce(t *testing.T) {
	for want, c := range map[string]gossip.Config{
		"node name":              {},
		"unprintable":            {Name: "a\n"},
		"limit 512":              {Name: "a", Cluster: strings.Repeat("x", 600)},
		`Listen address "9002"`:  {Name: "a", Listen: "9002"},
		`":70000"`:               {Name: "a", Listen: ":70000"},
		`"0.0.0.0"`:              {Name: "a", Advertise: "0.0.0.0"},
		`"127.0.0.1:0"`:          {Name: "a", Advertise: "127.0.0.1:0"},
		"a key has 3 bytes":      {Name: "a", Keys: [][]byte{{1, 2, 3}}},
		"the only key is empty":  {Name: "a", Keys: [][]byte{nil}},
		"negative":               {Name: "a", SuspicionMult: -1},
		"missing unit":           {Name: "a", QuorumTimeout: 60},
		"shorter than ProbeInte": {Name: "a", ProbeTimeout: time.Minute},
	} {
		if g, err := gossip.NewNode(c); g != nil || !errors.Is(err, nekton.ErrConfig) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestIntervalsThatAreLeftOutHaveTheirDefaults(t *testing.T) {
	playSites(t, func(s *sites) {
		s.config.ProbeInterval = time.Second
		a, err := s.launch("e1").Inspect(s.Context(), "", report.Question{})
		s.must(err)
		s.expect(fmt.Sprint(a.Settings), "GossipInterval:2s", "GossipVersion:v1", "ProbeInterval:1s", "ProbeTimeout:200ms", "SuspicionMult:5")
	})
}

func TestPeersUseTheAdvertisedAddress(t *testing.T) {
	playSites(t, func(s *sites) {
		s.name("e1", "e2")
		s.launch("e1")
		s.config.Advertise = s.AddAddress("e2").String()
		s.start("e2")
		s.allAreUp()
		a, err := s.nodes["e1"].Inspect(s.Context(), "e2", report.Question{})
		s.must(err)
		s.expect(a.Addr.String(), s.config.Advertise+":7946")
	})
}

type withoutUDP struct{ nekton.Network }

func (withoutUDP) ListenPacket(string, string) (net.PacketConn, error) {
	return nil, errors.ErrUnsupported
}

func TestANetworkNeedsNeitherUDPNorAResolver(t *testing.T) {
	playSites(t, func(s *sites) {
		for _, name := range fiveNodes() {
			g, err := gossip.NewNode(gossip.Config{Name: types.NodeId(name), Network: withoutUDP{s.Host(name)}, Logger: s.config.Logger})
			s.must(err)
			s.nodes[name] = g
			g.UpdateCluster(s.cluster)
			s.must(g.Start(types.GossipStartConfiguration{}))
		}
		time.Sleep(time.Minute)
		s.allAreUp()
	})
}

func TestKnownNodesFindEachOtherWithoutASeed(t *testing.T) {
	playSites(t, func(s *sites) {
		s.Split([]string{"w1", "w2"})
		s.start(fiveNodes()...)
		s.Split()
		time.Sleep(time.Minute)
		s.allAreUp()
	})
}

// The protocol does not look for a member that has left, just as it forgets a failed one after a day.
func TestNodesOfNewFindAFormerMemberWithoutASeed(t *testing.T) {
	play(t, func(w *world) {
		w.start("1", "2", "3")
		time.Sleep(10 * time.Second)
		w.stop(time.Second, "3")
		time.Sleep(5 * time.Minute)
		if err := w.make("3").Start(w.seeds()); err != nil {
			w.Fatal(err)
		}
		w.list("1", "2", "3")
		time.Sleep(time.Minute)
		w.up("1", "2", "3")
	})
}

func TestReadingOneKeyCostsTheSameBesideManyOthers(t *testing.T) {
	playSites(t, func(s *sites) {
		s.start("e1", "e2")
		allocations := func(keys int) float64 {
			for _, g := range s.nodes {
				for i := range keys {
					g.UpdateSelf(types.StoreKey(fmt.Sprint(i)), i)
				}
			}
			time.Sleep(time.Minute)
			return testing.AllocsPerRun(100, func() {
				if got := s.nodes["e1"].GetStoreKeyValue("1")["e2"].Value; got != 1 {
					s.Fatalf("read %v", got)
				}
			})
		}
		if few, many := allocations(2), allocations(1001); many > few {
			s.Errorf("a read takes %v allocations beside one other key, and %v beside 1,000", few, many)
		}
	})
}

func TestChangesAreLoggedAndCounted(t *testing.T) {
	playSites(t, func(s *sites) {
		s.start(fiveNodes()...)
		s.crash("w1")
		time.Sleep(time.Minute)
		s.must(s.nodes["w2"].Stop(time.Second))
		delete(s.nodes, "w2")
		s.activate("ex", "e1", "e1")
		s.name(append(fiveNodes(), "e3")...)
		s.start("e3")
		s.expect(s.log.String(), `member failed" node=e1 member=w1`, `member left" node=e1 member=w2`,
			`node=e1 peer=w1 from=NODE_STATUS_UP to=NODE_STATUS_DOWN`, `map changed" node=e1 from="[e w x]" to="[e x]"`, `!from="[e x]"`)
		s.expect(fmt.Sprintf("%+v", s.nodes["e1"].Stats()), "Alive:4 Suspect:0 Gone:2 Down:1", "InMajority:true Voters:3 VotersAlive:3",
			"Joined:6 Failed:1 Left:1", "!PacketsSent:0", "{Name:w Active:false Nodes:[w1 w2] Voters:2 VotersAlive:0}")
		s.expect(fmt.Sprintf("%+v", s.nodes["e3"].Stats()), "Gone:2 Down:1", "Failed:0")
	})
}

func TestAMemberOnBothWiresIsCountedOnce(t *testing.T) {
	play(t, func(w *world) {
		w.start("1", "2")
		old := w.original("9", "1")
		time.Sleep(time.Minute)
		_ = old.Close(false)
		time.Sleep(5 * time.Minute)
		if s := w.nodes["2"].(*gossip.Node).Stats(); s.Joined != 3 || s.Failed != 1 || s.Left != 0 || s.Alive != 2 || s.Down != 1 {
			w.Errorf("got %+v", s)
		}
	})
}

func TestTheWitnessRelaysBetweenTheSites(t *testing.T) {
	playSites(t, func(s *sites) {
		s.start(fiveNodes()...)
		for _, east := range []string{"e1", "e2"} {
			s.Cut(nektontest.Link{From: east, To: "w1"})
			s.Cut(nektontest.Link{From: east, To: "w2"})
		}
		time.Sleep(5 * time.Minute)
		s.allAreUp()
	})
}
