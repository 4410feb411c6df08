package apitest

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/transport"
)

// Others keep a node that gets no packets, by streams. Its log does not say that they cannot reach it.
func TestPingsOnStreamsCount(t *testing.T) {
	virtual(t, 2, nil, func(c *cluster) {
		c.Cut(nektontest.Link{To: "n2", OneWay: true, Only: nektontest.UDP})
		c.start(nil)
		time.Sleep(5 * time.Minute)
		if warnings := c.log.Count("cannot reach this node"); warnings > 0 || !c.all(3) {
			c.Errorf("all list all: %v; the log says %d times that they do not", c.all(3), warnings)
		}
	})
}

// own opens an address of this test, at which nobody else is.
func own(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l.Addr().String()
}

// Addresses to join or to advertise that can never be right are errors at once.
func TestStartKnowsAddressesThatCannotBe(t *testing.T) {
	at := own(t)
	for _, addr := range []string{
		"127.0.0.1:99999999", "127.0.0.1:-1", "127.0.0.1:0", "127.0.0.1:", "127.0.0.1:http", ":7946", at + "\n", `"` + at + `"`, `"127.0.0.1"`,
		at + "/", "127.0.0.1/24", " " + at, at + " " + at, "http://" + at,
	} {
		for _, config := range []nekton.Config{{Join: []string{addr}}, {Advertise: addr}} {
			config.Name, config.Listen = "n", "127.0.0.1:0"
			if n, err := nekton.Start(config); err == nil {
				n.Kill()
				t.Errorf("Start takes %q to join, and %q to advertise", config.Join, config.Advertise)
			}
		}
	}
}

// Beside a usable address, they are only logged, because the node can still join.
func TestABadAddressBesideAGoodOneIsLogged(t *testing.T) {
	var log testkit.Log
	n, err := nekton.Start(nekton.Config{
		Name: "n", Listen: "127.0.0.1:0", Join: []string{"127.0.0.1:99999", own(t)}, Logger: slog.New(slog.NewTextHandler(&log, nil)),
	})
	if err != nil {
		t.Fatal(err)
	}
	n.Kill()
	if log.Count("addrs=[127.0.0.1:99999]") != 1 {
		t.Errorf("the log has %s", &log)
	}
}

// A host to advertise has the port on which the node listens.
func TestAdvertiseHasThePortOfListen(t *testing.T) {
	virtual(t, 1, func(c *nekton.Config) { c.Listen, c.Advertise = ":7000", "n0" }, func(c *cluster) {
		c.start(func(config *nekton.Config) { config.Join = []string{"n0:7000"} })
		c.until(10*time.Second, "both know each other", func() bool { return c.all(2) })
	})
}

// A site is a cluster of machines on several networks, each of which has a name.
type site struct {
	*cluster
	wires    map[string]*transport.Network
	machines map[string]*machine

	mu   sync.Mutex
	gone []string // "a: b gone: failed", in the words of the event
}

func newSite(c *cluster) *site {
	return &site{cluster: c, wires: map[string]*transport.Network{}, machines: map[string]*machine{}}
}

// plug gives machines more addresses: "x wire 10.0.0.1".
func (s *site) plug(lines ...string) {
	for _, line := range lines {
		words := strings.Fields(line)
		name, wire, addr := words[0], words[1], words[2]
		if s.machines[name] == nil {
			s.machines[name] = newMachine()
		}
		if s.wires[wire] == nil {
			s.wires[wire] = transport.NewNetwork()
		}
		s.machines[name].plug(s.wires[wire], wire, addr)
	}
}

// run starts a node on the machine of its name, and waits for a moment.
func (s *site) run(name string, join ...string) *nekton.Node {
	n := s.start(func(config *nekton.Config) { config.Name, config.Network, config.Join = name, s.machines[name], join })
	s.watch(n)
	time.Sleep(2 * time.Second)
	return n
}

// watch counts the members that a node loses.
func (s *site) watch(n *nekton.Node) {
	n.Handle("hello", func(nekton.Message) ([]byte, error) { return nil, nil })
	go func() {
		for e := range n.Events(context.Background()) {
			if e.Kind == nekton.Gone {
				s.mu.Lock()
				s.gone = append(s.gone, fmt.Sprint(n.Name(), ": ", e))
				s.mu.Unlock()
			}
		}
	}()
}

// reaches reports why a node cannot talk to another one, at the address that it shows.
func (s *site) reaches(n *nekton.Node, name string) error {
	ctx, cancel := context.WithTimeout(s.Context(), time.Second)
	defer cancel()
	_, err := n.Ask(ctx, name, "hello", nil)
	return err
}

// met waits until all list all, and can talk to all at the addresses that they show.
func (s *site) met(limit time.Duration) {
	s.Helper()
	took := s.until(limit, "all list all", func() bool { return s.all(len(s.nodes)) })
	s.until(limit, "each reaches each", func() bool {
		for _, n := range s.nodes {
			for _, m := range n.Members() {
				if m.Name != n.Name() && s.reaches(n, m.Name) != nil {
					return false
				}
			}
		}
		return true
	})
	s.Log(took)
}

// Whoever joined first and over whichever network, all that can reach one another list one another.
func TestHostsWithSeveralNetworksFindEachOther(t *testing.T) {
	for name, test := range map[string]func(s *site){
		"two of three have a second network": func(s *site) {
			s.plug("x all 10.99.0.1", "y all 10.99.0.2", "z all 10.99.0.3", "x some 192.168.60.1", "y some 192.168.60.2")
			s.run("x")
			s.run("y", "192.168.60.1")
			s.run("z", "10.99.0.1")
		},
		"one has IPv4 only": func(s *site) {
			s.plug("x v4 10.99.0.1", "y v4 10.99.0.2", "z v4 10.99.0.3", "x v6 fd99::1", "y v6 fd99::2")
			s.run("x")
			s.run("y", "fd99::1")
			s.run("z", "10.99.0.1")
		},
		"a container comes first": func(s *site) {
			s.plug("x lan 10.99.0.1", "y lan 10.99.0.2", "x docker 172.17.0.1", "y other 172.17.0.1", "c docker 172.17.0.2", "c lan 10.99.0.3")
			s.run("x")
			s.run("c", "172.17.0.1")
			s.run("y", "10.99.0.1")
		},
		"all have link-local addresses only": func(s *site) {
			s.plug("a lan fe80::a", "b lan fe80::b", "c lan fe80::c", "b other fe80::b1", "c another fe80::c1")
			s.run("a")
			s.run("b", "fe80::a%lan")
			s.run("c", "fe80::a%lan")
		},
		"one has no address but a link-local one": func(s *site) {
			s.plug("a lan fe80::a", "b lan fe80::b", "c lan fe80::c", "a v4 10.99.0.1", "b v4 10.99.0.2")
			s.run("a")
			s.run("b", "10.99.0.1")
			s.run("c", "fe80::a%lan")
		},
		"each pair has a network, and one lets no packets in": func(s *site) {
			s.plug("x xy 10.1.0.1", "y xy 10.1.0.2", "y yz 10.2.0.2", "z yz 10.2.0.3", "z zx 10.3.0.3", "x zx 10.3.0.1")
			s.machines["x"].deaf = true
			s.run("x")
			s.run("y", "10.1.0.1")
			s.run("z", "10.2.0.2")
		},
		"each pair has a network": func(s *site) {
			s.plug("x xy 10.1.0.1", "y xy 10.1.0.2", "y yz 10.2.0.2", "z yz 10.2.0.3", "z zx 10.3.0.3", "x zx 10.3.0.1")
			s.run("x")
			s.run("y", "10.1.0.1")
			s.run("z", "10.2.0.2")
		},
	} {
		t.Run(name, func(t *testing.T) {
			virtual(t, 0, nil, func(c *cluster) {
				s := newSite(c)
				test(s)
				s.met(30 * time.Second)
			})
		})
	}
}

// A node that gets no packets keeps its address, although others reach it at two.
func TestAnAddressDoesNotFlap(t *testing.T) {
	virtual(t, 0, nil, func(c *cluster) {
		s := newSite(c)
		s.plug("a lan 10.99.0.1", "b lan 10.99.0.2", "c lan 10.99.0.3", "a other 10.1.0.1", "b other 10.1.0.2", "c other 10.1.0.3")
		s.machines["b"].deaf = true
		events := eventsOf(c, s.run("b"), func() {
			s.run("a", "10.99.0.2")
			s.run("c", "10.1.0.2")
			time.Sleep(5 * time.Minute)
		})
		if len(events) > 4 || !c.all(3) {
			t.Errorf("all list all: %v; events of b are %q", c.all(3), events)
		}
	})
}

// Whoever keeps the addresses in all events has the same as all others, the own one included.
func TestEventsHaveTheAddressesThatOthersUse(t *testing.T) {
	virtual(t, 0, nil, func(c *cluster) {
		s := newSite(c)
		var mu sync.Mutex // guards told
		told := map[string]map[string]string{"a": {}, "b": {}, "c": {}}
		s.plug("a lan 10.99.0.1", "a other 10.1.0.1", "b lan 10.99.0.2", "c lan 10.99.0.3")
		for _, name := range []string{"a", "b", "c"} {
			n := s.run(name, "10.99.0.1")
			go func() {
				for e := range n.Events(context.Background()) {
					mu.Lock()
					told[name][e.Member.Name] = e.Member.Addr.String()
					mu.Unlock()
				}
			}()
		}
		time.Sleep(10 * time.Second)
		want := map[string]string{"a": "10.99.0.1:7946", "b": "10.99.0.2:7946", "c": "10.99.0.3:7946"}
		mu.Lock()
		defer mu.Unlock()
		for name := range want {
			if !maps.Equal(told[name], want) {
				t.Errorf("%s was told %v", name, told[name])
			}
		}
	})
}

// No healthy node is lost because an address moves to another host, or because a host gets another one.
func TestNobodyIsLostWhenAddressesMove(t *testing.T) {
	testkit.SkipIfShort(t)
	for name, test := range map[string]func(s *site){
		"a floating address moves to another member": func(s *site) {
			s.plug("a lan 10.99.0.1", "b lan 10.99.0.2", "c lan 10.99.0.3", "a lan 10.99.0.100")
			s.run("a")
			s.run("b", "10.99.0.100")
			s.run("c", "10.99.0.100")
			s.met(10 * time.Second)
			s.machines["a"].unplug("10.99.0.100")()
			s.plug("b lan 10.99.0.100")
		},
		"a host gets another address": func(s *site) {
			s.plug("a lan 10.99.0.1", "b lan 10.99.0.2", "c lan 10.99.0.3")
			s.run("a")
			s.run("b", "10.99.0.1")
			s.run("c", "10.99.0.1")
			s.met(10 * time.Second)
			s.machines["a"].unplug("10.99.0.1")
			s.plug("a lan 10.99.0.101")
		},
		"a floating address moves to a host without a node": func(s *site) {
			s.plug("a lan 10.99.0.1", "b lan 10.99.0.2", "c lan 10.99.0.3", "a lan 10.99.0.100")
			s.run("a")
			s.run("b", "10.99.0.100")
			s.run("c", "10.99.0.100")
			s.met(10 * time.Second)
			s.machines["a"].unplug("10.99.0.100")() // streams are refused there
		},
		"two hosts change places": func(s *site) {
			s.plug("a lan 10.99.0.1", "b lan 10.99.0.2", "c lan 10.99.0.3")
			s.run("a")
			s.run("b", "10.99.0.1")
			s.run("c", "10.99.0.1")
			s.met(10 * time.Second)
			s.machines["a"].unplug("10.99.0.1")()
			s.machines["b"].unplug("10.99.0.2")()
			s.plug("a lan 10.99.0.2", "b lan 10.99.0.1")
		},
		"a name that is advertised gets another address": func(s *site) {
			s.plug("a lan 10.99.0.1", "b lan 10.99.0.2", "c lan 10.99.0.3")
			s.run("a")
			s.machines["b"].call("b.home", "10.99.0.2")
			s.watch(s.start(func(c *nekton.Config) {
				c.Name, c.Network, c.Join, c.Advertise = "b", s.machines["b"], []string{"10.99.0.1"}, "b.home"
			}))
			s.run("c", "10.99.0.1")
			s.met(10 * time.Second)
			s.machines["b"].call("b.home", "10.99.0.22")
			s.machines["b"].unplug("10.99.0.2")
			s.plug("b lan 10.99.0.22")
			time.Sleep(time.Minute)
			if self, _ := s.nodes[1].Member("b"); self.Addr.String() != "10.99.0.22:7946" {
				s.Errorf("b still says that it is at %v", self.Addr)
			}
		},
		"a name that is advertised gets its address late": func(s *site) {
			s.plug("a lan 10.99.0.1", "b lan 10.99.0.2", "b lan 10.99.0.22")
			s.run("a")
			s.watch(s.start(func(c *nekton.Config) {
				c.Name, c.Network, c.Join, c.Advertise = "b", s.machines["b"], []string{"10.99.0.1"}, "b.home"
			}))
			s.met(10 * time.Second)
			s.machines["b"].call("b.home", "10.99.0.22")
			s.until(2*time.Second, "b says that it is there", func() bool {
				self, _ := s.nodes[1].Member("b")
				return self.Addr.String() == "10.99.0.22:7946"
			})
		},
		"a host loses one of two networks": func(s *site) {
			for i, name := range []string{"a", "b", "c", "d"} {
				s.plug(fmt.Sprintf("%s lan 10.99.0.%d", name, i+1), fmt.Sprintf("%s other 10.1.0.%d", name, i+1))
				s.run(name, "10.99.0.1")
			}
			s.met(10 * time.Second)
			s.machines["b"].unplug("10.99.0.2")
		},
		"all hosts get other addresses, one by one": func(s *site) {
			for i := range 6 {
				s.plug(fmt.Sprintf("n%d lan 10.99.0.%d", i, i+1))
				s.run(fmt.Sprint("n", i), "10.99.0.1")
			}
			for i := range 6 {
				time.Sleep(10 * time.Second)
				s.machines[fmt.Sprint("n", i)].unplug(fmt.Sprint("10.99.0.", i+1))
				s.plug(fmt.Sprintf("n%d lan 10.99.0.%d", i, i+101))
			}
		},
		"one of many hosts gets another address": func(s *site) {
			for i := range 20 {
				s.plug(fmt.Sprintf("n%d lan 10.99.0.%d", i, i+1))
				s.run(fmt.Sprint("n", i), "10.99.0.1")
			}
			s.met(10 * time.Second)
			s.machines["n7"].unplug("10.99.0.8")
			s.plug("n7 lan 10.99.0.101")
		},
	} {
		t.Run(name, func(t *testing.T) {
			virtual(t, 0, nil, func(c *cluster) {
				s := newSite(c)
				test(s)
				time.Sleep(time.Minute)
				s.met(time.Second)
				if len(s.gone) > 0 {
					t.Errorf("members that live are called gone: %q", s.gone)
				}
			})
		})
	}
}

// A host gets another address, and its last one refuses streams from then on, as where a process has died. It lives.
func TestWhoseOldAddressRefusesLives(t *testing.T) {
	testkit.SkipIfShort(t)
	for try := range 20 {
		virtual(t, 0, nil, func(c *cluster) {
			s := newSite(c)
			for i := range []int{2, 3, 6, 10}[try%4] {
				s.plug(fmt.Sprintf("n%d lan 10.99.0.%d", i, i+1))
				s.run(fmt.Sprint("n", i), "10.99.0.1")
			}
			s.met(10 * time.Second)
			time.Sleep(time.Duration(try) * 137 * time.Millisecond)
			s.machines["n0"].unplug("10.99.0.1")()
			s.plug("n0 lan 10.99.0.101")
			time.Sleep(time.Minute)
			s.met(time.Second)
			if len(s.gone) > 0 {
				t.Errorf("try %d: members that live are called gone: %q", try, s.gone)
			}
		})
	}
}

// The same on random networks. A host joins through any that runs, at any address at which it reaches that one. Then it
// is as quiet as on one network, and addresses change.
func TestHostsOnRandomNetworks(t *testing.T) {
	testkit.SkipIfShort(t)
	for seed := range uint64(30) {
		virtual(t, 0, nil, func(c *cluster) {
			s, rng := newSite(c), rand.New(rand.NewPCG(seed, 0))
			hosts, wires := 3+rng.IntN(4), 2+rng.IntN(3)
			on := map[string][]string{} // the hosts on each network
			next := 0
			address := func(wire string) string {
				next++
				return map[string]string{"w0": "10.0.0.", "w1": "10.1.0.", "w2": "fd00::", "w3": "10.3.0."}[wire] + fmt.Sprint(next)
			}
			for h := range hosts {
				for w := range wires {
					if host, wire := fmt.Sprint("h", h), fmt.Sprint("w", w); rng.IntN(3) > 0 || w == 0 && h == 0 {
						on[wire] = append(on[wire], host)
						s.plug(host + " " + wire + " " + address(wire))
					}
				}
			}
			// shared lists where b is on the networks of a.
			shared := func(a, b string) (addrs []string) {
				for _, at := range s.machines[b].addresses() {
					if slices.Contains(on[at.name], a) {
						addrs = append(addrs, at.at.String())
					}
				}
				return addrs
			}
			for _, host := range slices.Sorted(maps.Keys(s.machines)) {
				var join []string
				for _, n := range s.nodes {
					join = append(join, shared(host, n.Name())...)
				}
				if len(join) > 0 {
					join = []string{join[rng.IntN(len(join))]}
				} else if len(s.nodes) > 0 {
					defer s.machines[host].Close()
					continue
				}
				s.run(host, join...)
			}
			check := func(when string) (neighbours bool) {
				neighbours = true
				for _, a := range s.nodes {
					for _, b := range s.nodes {
						if places := shared(a.Name(), b.Name()); len(places) == 0 {
							neighbours = false
						} else if err := s.reaches(a, b.Name()); err != nil && a != b {
							t.Errorf("seed %d, %s: %v does not reach %v at %v: %v; networks are %v", seed, when, a, b, places, err, on)
						}
					}
				}
				return neighbours
			}
			time.Sleep(20 * time.Second)
			if check("at first") { // else some go on looking for a way to others
				before := s.sent()
				time.Sleep(time.Minute)
				packets, streams := s.sent().packets-before.packets, s.sent().streams-before.streams
				if each := float64(packets) / 60 / float64(len(s.nodes)); each > 2.1 || streams > 0 {
					t.Errorf("seed %d: at rest, a node sends %.1f packets a second, and all open %d streams in a minute", seed, each, streams)
				}
			}
			for range 5 {
				host := s.nodes[rng.IntN(len(s.nodes))].Name()
				moves := s.machines[host].addresses()
				if len(moves) == 0 {
					continue
				}
				move := moves[rng.IntN(len(moves))]
				s.machines[host].unplug(move.at.String())
				s.plug(host + " " + move.name + " " + address(move.name))
				time.Sleep(time.Duration(rng.IntN(60)) * time.Second)
			}
			time.Sleep(20 * time.Second)
			check("after moves")
			for _, told := range s.gone { // who is reached only through others may be lost with them
				if by, of, _ := strings.Cut(told, ": "); len(shared(by, strings.Fields(of)[0])) > 0 {
					t.Errorf("seed %d: %s, and it lives", seed, told)
				}
			}
		})
	}
}

type traffic struct {
	packets uint64
	streams int32
}

// sent is what all nodes have sent.
func (s *site) sent() (t traffic) {
	for _, n := range s.nodes {
		t.packets += n.Stats().PacketsSent
		t.streams += s.machines[n.Name()].dialled.Load()
	}
	return t
}

func TestTheFirstNodeMayHaveAnyOwnAddressAsItsSeed(t *testing.T) {
	for _, seed := range []string{"127.0.0.1", "172.17.0.1", "10.99.0.1"} {
		virtual(t, 0, nil, func(c *cluster) {
			s := newSite(c)
			s.plug("x lo 127.0.0.1", "x docker 172.17.0.1", "x lan 10.99.0.1", "y lan 10.99.0.2")
			x := s.start(func(config *nekton.Config) {
				config.Name, config.Network, config.Join = "x", s.machines["x"], []string{seed}
			})
			for range 3 {
				ctx, cancel := context.WithTimeout(s.Context(), 100*time.Millisecond)
				if err := x.WaitJoined(ctx); err != nil {
					s.Errorf("seed %s: %v", seed, err)
				}
				cancel()
				time.Sleep(10 * time.Second)
			}
			for _, n := range []*nekton.Node{x, s.run("y", "10.99.0.1")} {
				if m, _ := n.Member("x"); m.Addr.String() != "10.99.0.1:7946" {
					s.Errorf("seed %s: %s lists x at %v", seed, n.Name(), m.Addr)
				}
			}
		})
	}
}
