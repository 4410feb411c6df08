package gossip_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/status"
	"github.com/nekton-go/nekton/types"
)

// lose crashes nodes together with their hosts.
func (s *sites) lose(names ...string) {
	s.Split(names)
	s.crash(names...)
	time.Sleep(2 * time.Minute)
}

func (s *sites) remove(name string) {
	delete(s.cluster, types.NodeId(name))
	s.updateAll()
}

func (s *sites) updateAll() {
	for _, g := range s.nodes {
		g.UpdateCluster(s.cluster)
	}
}

func (s *sites) restartEach() {
	for _, name := range fiveNodes() {
		if s.nodes[name] != nil {
			s.leave(name)
			s.start(name)
		}
	}
}

func TestTheToolsGoByTheKnownNodes(t *testing.T) {
	testkit.SkipIfShort(t)
	const noop, byDefault = types.QUORUM_PROVIDER_NOOP, types.QUORUM_PROVIDER_DEFAULT
	const domains, longAgo = types.QUORUM_PROVIDER_FAILURE_DOMAINS, 65 * time.Minute
	for _, c := range []struct {
		name     string
		provider types.QuorumProvider
		happens  func(s *sites)
		down     int
		doctor   []string
		page     []string
	}{
		{"a site was lost long ago", domains, func(s *sites) { s.lose("w1", "w2"); time.Sleep(longAgo) }, 2,
			[]string{"problem: Host unreachable: w1", "problem: Domain down: w is active", "UpdateCluster without it", "!absent"},
			[]string{`"health":"problem"`}},
		{"only peers have told of an old failure", byDefault, func(s *sites) { s.lose("w1"); time.Sleep(longAgo); s.restartEach() }, 1,
			[]string{"problem: Node failed: w1", "!Domain down"}, []string{`"health":"problem"`, `"name":"w1","state":"failed"`}},
		{"a site is shut down", domains, func(s *sites) { s.leave("w1"); s.leave("w2") }, 0,
			[]string{"problem: Domain down: w is active", "!absent"}, []string{`"headline":"Domain down"`}},
		{"a lost site is deactivated", domains, func(s *sites) { s.lose("w1", "w2"); s.activate("ex", "e1", "e2", "x1") }, 2,
			[]string{"!problem", "note: Domain w is inactive", "Absent or unreachable: w1,w2"}, []string{`"headline":"A domain is inactive"`}},
		{"one node is shut down, and one has never started", domains, func(s *sites) {
			s.leave("w1")
			s.cluster["e3"] = types.NodeUpdate{ClusterDomain: "e"}
			s.updateAll()
		}, 0, []string{"!problem", "note: Node absent: e3, w1"}, []string{"A known node is absent", `"name":"e3","state":"absent"`}},
		{"domains are ignored", byDefault, func(s *sites) { s.leave("x1") }, 0, []string{"!problem", "note: Node absent: x1"}, nil},
		{"no node is expected", noop, func(s *sites) { s.lose("w1", "w2"); s.leave("x1"); time.Sleep(longAgo) }, 2,
			[]string{"!problem", "!note"}, []string{`"health":"healthy"`, `"name":"w1","state":"failed"`, `"name":"x1","state":"left"`}},
		{"a failed node is removed", domains, func(s *sites) { s.lose("x1"); s.remove("x1") }, 0,
			[]string{"!problem", "!x1"}, []string{`"health":"healthy"`, `!"name":"x1"`}},
		{"a removed node fails", domains, func(s *sites) { s.remove("w2"); s.lose("w2") }, 0, []string{"!problem", "!w2"}, nil},
		{"a removal outlasts the processes", domains, func(s *sites) { s.lose("w2"); s.remove("w2"); s.restartEach() }, 0,
			[]string{"!problem", "!w2"}, nil},
		{"one node has missed a removal", domains, func(s *sites) {
			s.lose("w2")
			for _, name := range []string{"e1", "e2", "w1"} {
				s.must(s.nodes[name].RemoveNode("w2"))
			}
			time.Sleep(longAgo)
		}, 0, []string{"problem: Host unreachable: w2"}, nil},
		{"a removal is undone", domains, func(s *sites) { s.lose("w2"); s.remove("w2"); s.name(fiveNodes()...); s.updateAll() }, 1,
			[]string{"problem: Host unreachable: w2"}, nil},
		{"a member was never known", domains, func(s *sites) { s.start("e9"); s.lose("e9"); s.remove("e9") }, 1,
			[]string{"problem: Host unreachable: e9", "!UpdateCluster without it"}, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			playSites(t, func(s *sites) {
				s.provider = c.provider
				s.config.ProbeInterval = 10 * time.Second // makes an hour cheaper
				s.start(fiveNodes()...)
				c.happens(s)
				time.Sleep(time.Minute)
				s.expect(s.doctor(s.nodes["e1"]), c.doctor...)
				if got := s.nodes["e1"].Stats().Down; got != c.down {
					s.Errorf("%d members are down, want %d", got, c.down)
				}
				page := status.Handler(s.nodes["e1"])
				fetch(page, "/cluster.json")
				s.expect(fetch(page, "/cluster.json"), c.page...)
			})
		})
	}
}

func TestARemovedNodeIsDialedOnlyAsASeed(t *testing.T) {
	for _, isSeed := range []bool{false, true} {
		t.Run(fmt.Sprint("isSeed=", isSeed), func(t *testing.T) {
			playSites(t, func(s *sites) {
				s.name("e1", "e2")
				s.start("e2")
				addr := s.addrOf("e2")
				s.cluster["e2"] = types.NodeUpdate{Addr: addr}
				host := &dialCounter{Network: s.Host("e1"), to: addr}
				g, err := gossip.NewNode(gossip.Config{Name: "e1", Network: host, Logger: s.config.Logger})
				s.must(err)
				s.nodes["e1"] = g
				g.UpdateCluster(s.cluster)
				var start types.GossipStartConfiguration
				if isSeed {
					start.Nodes = map[types.NodeId]types.GossipNodeConfiguration{"e2": {KnownUrl: addr}}
				}
				s.must(g.Start(start))
				time.Sleep(20 * time.Second)
				s.lose("e2")
				s.remove("e2")
				time.Sleep(5 * time.Second)
				host.dials.Store(0)
				s.doctor(g)
				time.Sleep(time.Minute)
				if isDialed := host.dials.Load() > 0; isDialed != isSeed {
					s.Errorf("seed: %v, connections: %d", isSeed, host.dials.Load())
				}
			})
		})
	}
}

// Nodes of New seek only peers that they have seen UP since UpdateCluster has named them.
func TestAMistakenRemovalDuringAPartitionIsUndone(t *testing.T) {
	play(t, func(w *world) {
		w.start("1", "2", "3")
		time.Sleep(10 * time.Second)
		w.stop(time.Second, "1") // the seed of 2
		heal := w.network.Cut(func(from, to netip.AddrPort) bool { return from.Addr() != to.Addr() })
		time.Sleep(2 * time.Minute)
		w.list()
		time.Sleep(time.Minute)
		w.list("2", "3")
		heal()
		time.Sleep(time.Minute)
		w.up("2", "3")
	})
}

func TestAFindingNamesTheItemsInWhichLongListsDiffer(t *testing.T) {
	id := func(i int) types.NodeId { return types.NodeId(fmt.Sprintf("%08x-62c4-4f18-8e05-7c1b2d4f6a00", i)) }
	for name, test := range map[string]struct {
		want   string
		change func(*sites)
	}{
		"another node": {fmt.Sprintf("differs from that on e1,x1. It adds %s, and lacks %s →", id(300), id(150)), func(s *sites) {
			s.cluster[id(300)] = s.cluster[id(150)]
			delete(s.cluster, id(150))
		}},
		"another domain": {fmt.Sprintf("It adds %s in w, and lacks %[1]s in n →", id(299)), func(s *sites) {
			s.cluster[id(299)] = types.NodeUpdate{QuorumMember: true, ClusterDomain: "w"}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			playSites(t, func(s *sites) {
				for i := range 300 {
					s.cluster[id(i)] = types.NodeUpdate{QuorumMember: true, ClusterDomain: "n"}
				}
				s.start("e1", "e2", "x1")
				test.change(s)
				s.nodes["e2"].UpdateCluster(s.cluster)
				s.expect(s.doctor(s.nodes["e1"]), test.want)
			})
		})
	}
}

func TestANodeThatWasRolledBackIsNotAbsent(t *testing.T) {
	play(t, func(w *world) {
		w.start("1", "2", "3")
		time.Sleep(10 * time.Second)
		w.stop(0, "3")
		time.Sleep(10 * time.Second)
		w.original("3", "1")
		time.Sleep(time.Minute)
		text := (&sites{T: w.T}).doctor(w.nodes["1"].(*gossip.Node))
		if strings.Contains(text, "problem") || strings.Contains(text, "absent") {
			w.Error(text)
		}
	})
}
