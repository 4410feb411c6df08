package gossip_test

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/types"
)

// A starter starts a node of one API, from the settings that both have. The node ends with the test.
type starter func(s *sites, c nekton.Config) report.Source

func bothAPIs() map[string]starter {
	return map[string]starter{"nekton": startNekton, "gossip": startGossip}
}

func startNekton(s *sites, c nekton.Config) report.Source {
	n, err := nekton.Start(c)
	s.must(err)
	s.Cleanup(n.Kill)
	return n
}

// startGossip passes the seeds as the guide does. Their names are those of the known nodes.
func startGossip(s *sites, c nekton.Config) report.Source {
	g, err := gossip.NewNode(gossip.Config{
		Name: types.NodeId(c.Name), Cluster: c.Cluster, Advertise: c.Advertise, Keys: c.Keys, Network: c.Network, Logger: c.Logger,
		ProbeInterval: time.Second, GossipInterval: 200 * time.Millisecond,
	})
	s.must(err)
	s.Cleanup(func() { _ = g.Stop(0) })
	cluster, seeds := map[types.NodeId]types.NodeUpdate{}, map[types.NodeId]types.GossipNodeConfiguration{}
	for _, name := range c.Join {
		cluster[types.NodeId(name)] = types.NodeUpdate{Addr: name}
		seeds[types.NodeId(name)] = types.GossipNodeConfiguration{KnownUrl: name}
	}
	g.UpdateCluster(cluster)
	_ = g.Start(types.GossipStartConfiguration{Nodes: seeds, QuorumProviderType: types.QUORUM_PROVIDER_NOOP}) // it keeps trying
	return g
}

// A fault affects the node c, which joins a and b.
type fault struct {
	name    string
	happens func(s *sites, c *nekton.Config)
	asked   string   // the node that doctor queries
	log     []string // of c
	doctor  []string
}

func faults() []fault {
	return []fault{
		{"none", func(*sites, *nekton.Config) {}, "a", []string{"!WARN", "!ERROR"}, []string{"!problem", "!note"}},
		{"an inbound firewall", func(s *sites, _ *nekton.Config) { s.Firewall(nektontest.Link{To: "c", OneWay: true}) },
			"a", []string{"check for an inbound firewall", "!over TCP but not UDP"}, []string{"Wrong advertise address: c cannot join"}},
		{"a wrong advertised address", func(_ *sites, c *nekton.Config) { c.Advertise = "10.9.9.9" },
			"a", []string{"!WARN"}, []string{"Wrong advertise address: c "}}, // the peers use the source of its packets
		{"a wrong advertised address behind a firewall", func(s *sites, c *nekton.Config) {
			c.Advertise = "10.9.9.9"
			s.Firewall(nektontest.Link{To: "c", OneWay: true})
		}, "a", []string{"check Config.Advertise"}, []string{"Wrong advertise address: c cannot join"}},
		{"blocked UDP", func(s *sites, _ *nekton.Config) { s.Cut(nektontest.Link{To: "c", Only: nektontest.UDP}) },
			"a", []string{"respond over TCP but not UDP", "!firewall or NAT"}, []string{"UDP blocked: between c "}},
		{"unreachable seeds", func(s *sites, _ *nekton.Config) { s.Split([]string{"c"}) },
			"c", []string{"cannot reach any other member", "10.0.0.1:7946: "}, []string{"Not joined: c "}},
		{"a wrong key", func(_ *sites, c *nekton.Config) { c.Keys = [][]byte{testKey("b")} },
			"a", []string{"cannot reach any other member", "key mismatch"}, []string{"Traffic rejected", "key that is not installed"}},
		{"another cluster", func(_ *sites, c *nekton.Config) { c.Cluster = "other" },
			"a", []string{"cannot reach any other member", "another cluster"}, []string{"Traffic rejected", "different cluster name"}},
		{"a weak key", func(_ *sites, c *nekton.Config) { c.Keys = append(c.Keys, make([]byte, 16)) },
			"a", []string{"weak key"}, []string{"key fingerprints"}},
		{"a duplicate name", func(_ *sites, c *nekton.Config) { c.Name = "b" },
			"c", []string{"duplicate node name: this node replaces", "!firewall"}, []string{"Duplicate name", "!One-way"}},
	}
}

func TestBothAPIsNameTheSameCauses(t *testing.T) {
	testkit.SkipIfShort(t)
	for api, start := range bothAPIs() {
		for _, f := range faults() {
			t.Run(api+"/"+f.name, func(t *testing.T) {
				playSites(t, func(s *sites) {
					var own testkit.Log
					nodes := map[string]report.Source{}
					configOf := func(name string) nekton.Config {
						c := nekton.Config{Name: name, Join: []string{"a", "b", "c"}, Keys: [][]byte{testKey("a")}, Logger: s.config.Logger}
						c.Network = s.Host(name)
						return c
					}
					a, b, c := configOf("a"), configOf("b"), configOf("c")
					nodes["a"], nodes["b"] = start(s, a), start(s, b)
					time.Sleep(3 * time.Second)
					c.Logger = slog.New(slog.NewTextHandler(&own, nil))
					f.happens(s, &c)
					nodes["c"] = start(s, c)
					time.Sleep(90 * time.Second)
					s.expect(own.String(), f.log...)
					s.expect(s.doctor(nodes[f.asked]), f.doctor...)
					if c.Name == "b" {
						s.expect(s.log.String(), "duplicate node name: replaced by a newer process")
					}
				})
			})
		}
	}
}

func TestBothAPIsAnnounceTheirRelease(t *testing.T) {
	for api, start := range bothAPIs() {
		t.Run(api, func(t *testing.T) {
			playSites(t, func(s *sites) {
				var last report.Source
				for _, name := range []string{"a", "b"} {
					last = start(s, nekton.Config{Name: name, Join: []string{"a"}, Network: s.Host(name), Logger: s.config.Logger})
				}
				time.Sleep(5 * time.Second)
				a, err := last.Inspect(s.Context(), "", report.Question{})
				s.must(err)
				if len(a.Members) != 2 || a.Release == "" || a.Members[0].Release != a.Release {
					s.Errorf("%s: the node has the release %q, and the members %+v", api, a.Release, a.Members)
				}
			})
		})
	}
}

func TestANodeWithoutSeedsLogsWhyItFindsNoKnownNode(t *testing.T) {
	playSites(t, func(s *sites) {
		s.name("e1")
		s.start("e1")
		s.expect(s.log.String(), "!WARN")
		s.name("e1", "e2")
		s.Host("e2")
		s.nodes["e1"].UpdateCluster(s.cluster)
		time.Sleep(70 * time.Second) // the first warning may precede the first attempt, and the next is a minute later
		s.expect(s.log.String(), "cannot reach any other member", "connection refused")
	})
}

func TestANodeBesideOriginalsIsNotAlone(t *testing.T) {
	play(t, func(w *world) {
		var log testkit.Log
		w.original("9")
		g, err := gossip.NewNode(gossip.Config{
			Name: "1", Listen: at("1"), Cluster: "cluster", GossipVersion: w.version, Logger: slog.New(slog.NewTextHandler(&log, nil)),
		})
		if err != nil {
			w.Fatal(err)
		}
		w.nodes["1"] = gossip.On(w.network, g, &w.old)
		if err := g.Start(w.seeds("9")); err != nil {
			w.Fatal(err)
		}
		time.Sleep(2 * time.Minute)
		if log.Count("WARN") > 0 {
			w.Error(log.String())
		}
	})
}

// A client pings a node whose answer is overdue. The node reads that ping when it resumes.
func TestQueryingAPausedNodeCausesNoFinding(t *testing.T) {
	keys := [][]byte{testKey("a")}
	for api, start := range bothAPIs() {
		for name, client := range map[string]nekton.Config{
			"no cluster name": {Keys: keys},
			"a read-only key": {Keys: nekton.ReaderKeys(keys...), Cluster: "store"},
		} {
			t.Run(api+"/"+name, func(t *testing.T) {
				playSites(t, func(s *sites) {
					node := start(s, nekton.Config{Name: "a", Cluster: "store", Keys: keys, Network: s.Host("a"), Logger: s.config.Logger})
					client.Network = s.Host("operator")
					s.Pause("a")
					for range 4 {
						ctx, cancel := context.WithTimeout(s.Context(), time.Second)
						_, err := client.Inspect(ctx, "a", report.Question{})
						cancel()
						if !errors.Is(err, report.ErrHangs) {
							s.Fatal(err)
						}
					}
					s.Pause()
					time.Sleep(time.Second)
					s.expect(s.doctor(node), "!Traffic rejected")
					s.expect(s.log.String(), "!rejected traffic")
				})
			})
		}
	}
}
