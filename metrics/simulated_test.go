package metrics

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/types"
)

// A shop has three voters, and workers that get new names.
type shop struct {
	*scraper
	network nektontest.Network
	stops   map[string]func(graceful bool) // by host
	workers []string                       // the oldest first
	started int
}

func (s *shop) run(host string, c nekton.Config) {
	c.Network = s.network.Host(host)
	c.Logger = slog.New(slog.DiscardHandler)
	c.Timing.ProbeInterval = 5 * time.Second // makes a day cheaper
	node, err := nekton.Start(c)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(node.Kill)
	remove := s.add(c.Cluster, host, New(node))
	s.stops[host] = func(graceful bool) {
		remove()
		if graceful {
			_ = node.Close()
		}
		node.Kill()
	}
	time.Sleep(25 * time.Second)
}

func voters() []string { return []string{"a", "b", "c"} }

func (s *shop) start(name string) {
	s.run(name, nekton.Config{Name: name, Cluster: "shop", Join: voters(), Voters: voters()})
}

func (s *shop) stopOldest(graceful bool) (host string) {
	host = s.workers[0]
	s.workers = s.workers[1:]
	s.stops[host](graceful)
	return host
}

func (s *shop) scale(workers int) {
	for len(s.workers) > workers {
		s.stopOldest(true)
	}
	for len(s.workers) < workers {
		s.started++
		name := fmt.Sprint("worker-", s.started)
		s.workers = append(s.workers, name)
		s.start(name)
	}
}

// deploy restarts each voter, and replaces each worker after its successor has started.
func (s *shop) deploy() {
	for _, name := range voters() {
		s.stops[name](true)
		time.Sleep(20 * time.Second)
		s.start(name)
	}
	for range len(s.workers) {
		s.scale(len(s.workers) + 1)
		s.stopOldest(true)
	}
}

func (s *shop) crashAndReplace() (host string) {
	host = s.stopOldest(false)
	time.Sleep(2 * time.Minute)
	s.scale(len(s.workers) + 1)
	return host
}

func TestSimulatedDayRaisesNoAlertUntilThereIsAFault(t *testing.T) {
	simulate(t, func(t *testing.T, scraper *scraper) {
		s := &shop{scraper: scraper, stops: map[string]func(bool){}}
		s.network.Delay(nektontest.Link{}, time.Millisecond, 2*time.Millisecond)
		for _, name := range voters() {
			s.start(name)
		}
		for hour, workers := range []int{2, 2, 1, 1, 1, 1, 2, 3, 4, 4, 3, 4, 5, 4, 3, 3, 4, 5, 5, 4, 3, 2, 2, 2} {
			end := time.Now().Add(time.Hour)
			s.scale(workers)
			time.Sleep(20 * time.Minute)
			switch hour {
			case 1, 8, 14:
				s.crashAndReplace()
			case 10, 15, 20:
				s.deploy()
			case 19: // a pod of another cluster gets the address
				s.run(s.crashAndReplace(), nekton.Config{Name: "neighbor", Cluster: "other"})
			}
			time.Sleep(time.Until(end))
		}
		s.expect(0)

		s.stopOldest(false)
		s.expect(20*time.Minute, "NektonMemberDown")
		s.scale(2)
		s.allowRecovery()
		s.expect(10 * time.Minute)

		s.network.Split([]string{"a"})
		s.expect(20*time.Minute, "NektonMemberDown", "NektonOutsideMajority", "NektonPartitioned", "NektonViewsDiffer", "NektonVoterDown",
			"NektonSlow")
	})
}

// sites are nodes of package gossip. A node's domain is the first letter of its name.
type sites struct {
	t     *testing.T
	nodes map[string]*gossip.Node
}

// each calls f for some nodes, with a map in which the given domains are active.
func (s sites) each(names, domains string, f func(*gossip.Node, types.ClusterDomainsActiveMap) error) {
	active := types.ClusterDomainsActiveMap{}
	for _, letter := range domains {
		active[string(letter)] = types.CLUSTER_DOMAIN_STATE_ACTIVE
	}
	for name := range strings.FieldsSeq(names) {
		if err := f(s.nodes[name], active); err != nil {
			s.t.Fatal(err)
		}
	}
}

func restart(node *gossip.Node, active types.ClusterDomainsActiveMap) error {
	_ = node.Stop(time.Second) // it may not be running
	return node.Start(types.GossipStartConfiguration{ActiveMap: active, QuorumProviderType: types.QUORUM_PROVIDER_FAILURE_DOMAINS})
}

func TestSimulatedSitesRaiseTheAlertsOfTheirFaults(t *testing.T) {
	simulate(t, func(t *testing.T, scraper *scraper) {
		const all = "e1 e2 x1 w1 w2"
		var network nektontest.Network
		s := sites{t, map[string]*gossip.Node{}}
		cluster := map[types.NodeId]types.NodeUpdate{}
		for name := range strings.FieldsSeq(all) {
			cluster[types.NodeId(name)] = types.NodeUpdate{Addr: name, ClusterDomain: name[:1], QuorumMember: true}
		}
		for id, n := range cluster {
			node, err := gossip.NewNode(gossip.Config{Name: id, Network: network.Host(n.Addr), Logger: slog.New(slog.DiscardHandler)})
			if err != nil {
				t.Fatal(err)
			}
			defer node.Stop(0)
			node.UpdateCluster(cluster)
			s.nodes[n.Addr] = node
			scraper.add("storage", n.Addr, NewGossip(node))
		}
		activate := (*gossip.Node).UpdateClusterDomainsActiveMap

		// West is deactivated, restarts, and is reactivated.
		s.each(all, "ewx", restart)
		s.each(all, "ex", activate)
		scraper.expect(20 * time.Minute)
		s.each("w1 w2", "ex", restart)
		scraper.expect(20 * time.Minute)
		s.each(all, "ewx", activate)
		scraper.expect(20 * time.Minute)

		s.each("w1 w2", "w", activate)
		scraper.expect(10*time.Minute, "NektonActiveMapsDiffer")
		s.each(all, "E", activate) // a mistyped name
		scraper.allowRecovery()
		scraper.expect(10*time.Minute, "NektonOutsideMajority")
		s.each(all, "ewx", activate)
		scraper.allowRecovery()
		scraper.expect(5 * time.Minute)

		network.Split([]string{"w1", "w2"})
		scraper.expect(20*time.Minute, "NektonMemberDown", "NektonOutsideMajority", "NektonPartitioned", "NektonViewsDiffer", "NektonVoterDown")
	})
}

func TestSimulatedAlertsGoByTheKnownNodes(t *testing.T) {
	simulate(t, func(t *testing.T, scraper *scraper) {
		var network nektontest.Network
		s := sites{t, map[string]*gossip.Node{}}
		cluster, unscrape := map[types.NodeId]types.NodeUpdate{}, map[string]func(){}
		update := func(node *gossip.Node, _ types.ClusterDomainsActiveMap) error {
			node.UpdateCluster(cluster)
			return nil
		}
		add := func(names string) {
			for name := range strings.FieldsSeq(names) {
				node, err := gossip.NewNode(gossip.Config{Name: types.NodeId(name), Network: network.Host(name), Logger: slog.New(slog.DiscardHandler)})
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(func() { _ = node.Stop(0) })
				cluster[node.NodeId()] = types.NodeUpdate{Addr: name, ClusterDomain: name[:1], QuorumMember: name < "e4"}
				s.nodes[name], unscrape[name] = node, scraper.add("storage", name, NewGossip(node))
			}
		}
		stop := func(name string, leaveTimeout time.Duration) {
			unscrape[name]()
			_ = s.nodes[name].Stop(leaveTimeout)
		}
		const all = "e1 e2 e3 e4 w1 w2"
		add(all)
		s.each(all, "", update)
		s.each(all, "ew", restart)
		scraper.expect(40 * time.Minute)

		// In a rolling restart, each node is away for three minutes.
		for name := range strings.FieldsSeq("e4 w1 w2 e1 e2 e3") {
			stop(name, time.Second)
			time.Sleep(3 * time.Minute)
			s.each(name, "ew", restart)
			unscrape[name] = scraper.add("storage", name, NewGossip(s.nodes[name]))
			time.Sleep(time.Minute)
		}
		scraper.expect(20 * time.Minute)

		// A new node does not stand in for one that has failed, until that is removed.
		stop("e4", 0)
		add("e5")
		s.each("e1 e2 e3 e5 w1 w2", "", update)
		s.each("e5", "ew", restart)
		scraper.expect(25*time.Minute, "NektonMemberDown")
		delete(cluster, "e4")
		s.each("e1 e2 e3 e5 w1 w2", "", update)
		scraper.allowRecovery()
		scraper.expect(20 * time.Minute)

		// West has no voter. It is lost, and then deactivated.
		stop("w1", 0)
		stop("w2", time.Second)
		scraper.expect(25*time.Minute, "NektonDomainDown", "NektonMemberDown")
		s.each("e1 e2 e3 e5", "e", (*gossip.Node).UpdateClusterDomainsActiveMap)
		scraper.allowRecovery()
		scraper.expect(20 * time.Minute)

		cluster["e5"] = types.NodeUpdate{Addr: "e5", ClusterDomain: "e", QuorumMember: true}
		s.each("e1", "", update)
		scraper.expect(10*time.Minute, "NektonQuorumRulesDiffer")
	})
}
