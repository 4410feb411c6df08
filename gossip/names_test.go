package gossip_test

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/transport"
	"github.com/nekton-go/nekton/types"
)

// A nameServer counts look-ups, and changes the results for some names.
type nameServer struct {
	lookUps atomic.Int64
	answers sync.Map // of dnsAnswer, by name
}

// A dnsAnswer says how the result of a look-up differs from the truth.
type dnsAnswer struct {
	delay time.Duration
	err   error
	alias string       // the host whose address is returned
	extra []netip.Addr // these come before that address
}

func (d *nameServer) set(a dnsAnswer, names ...string) {
	for _, name := range names {
		d.answers.Store(name, a)
	}
}

// A dnsClient is a host that asks a nameServer.
type dnsClient struct {
	nekton.Network
	server *nameServer
}

func (h dnsClient) LookupNetIP(ctx context.Context, network, name string) ([]netip.Addr, error) {
	h.server.lookUps.Add(1)
	stored, _ := h.server.answers.Load(name)
	a, _ := stored.(dnsAnswer)
	select {
	case <-time.After(a.delay):
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if a.err != nil {
		return nil, a.err
	}
	found, err := h.Network.(transport.Resolver).LookupNetIP(ctx, network, cmp.Or(a.alias, name))
	return slices.Concat(a.extra, found), err
}

func (h dnsClient) InterfaceAddrs() ([]net.Addr, error) {
	return h.Network.(interface{ InterfaceAddrs() ([]net.Addr, error) }).InterfaceAddrs()
}

func (s *sites) seedWith(names ...string) {
	s.seeds = map[types.NodeId]types.GossipNodeConfiguration{}
	for _, name := range names {
		s.Host(name)
		s.seeds[types.NodeId(name)] = types.GossipNodeConfiguration{KnownUrl: name, ClusterDomain: name[:1]}
	}
}

// playBothAPIs runs a test with each API, whose nodes ask the name server of the sites.
func playBothAPIs(t *testing.T, f func(s *sites, start func(name, host string, seeds ...string) report.Source)) {
	for api, start := range bothAPIs() {
		t.Run(api, func(t *testing.T) {
			playSites(t, func(s *sites) {
				f(s, func(name, host string, seeds ...string) report.Source {
					return start(s, nekton.Config{Name: name, Join: seeds, Network: dnsClient{s.Host(host), &s.dns}, Logger: s.config.Logger})
				})
			})
		})
	}
}

func (s *sites) stopGracefully(node report.Source) {
	switch n := node.(type) {
	case *nekton.Node:
		s.must(n.Close())
	case *gossip.Node:
		s.must(n.Stop(time.Second))
	}
}

func (s *sites) expectMembers(node report.Source, want int) {
	s.Helper()
	got := 0
	switch n := node.(type) {
	case *nekton.Node:
		got = len(n.Members())
	case *gossip.Node:
		got = len(n.GetNodes())
	}
	if got != want {
		s.Errorf("the node lists %d members, want %d", got, want)
	}
}

// The seed e2 is down, so only the slow name of e1 leads to the cluster.
func TestStartWaitsForANameThatIsStillResolving(t *testing.T) {
	for _, test := range []struct {
		delay, most time.Duration
		members     int
	}{
		{500 * time.Millisecond, time.Second, 2},
		{5 * time.Second, 7500 * time.Millisecond, 2},
		{9500 * time.Millisecond, 12 * time.Second, 2},
		{time.Minute, 10 * time.Second, 1},
	} {
		t.Run(fmt.Sprint("delay=", test.delay), func(t *testing.T) {
			playSites(t, func(s *sites) {
				s.name()
				s.launch("e1")
				s.seedWith("e1", "e2")
				s.dns.set(dnsAnswer{delay: test.delay}, "e1")
				began := time.Now()
				s.expectMembers(s.launch("x1"), test.members)
				if took := time.Since(began); took > test.most {
					s.Errorf("with a look-up of %v, Start took %v, want at most %v", test.delay, took, test.most)
				}
			})
		})
	}
}

func TestASlowNameDoesNotDelayAJoinThroughAnother(t *testing.T) {
	playSites(t, func(s *sites) {
		s.launch("e1")
		s.seedWith("e1", "e2")
		s.dns.set(dnsAnswer{delay: time.Minute}, "e2")
		began := time.Now()
		s.expectMembers(s.launch("x1"), 2)
		if took := time.Since(began); took > 1500*time.Millisecond {
			s.Errorf("Start took %v", took)
		}
	})
}

func TestAMissingNameDoesNotChangeThePaceOfLookUps(t *testing.T) {
	playSites(t, func(s *sites) {
		perMinute := func() int64 {
			time.Sleep(40 * time.Second)
			s.dns.lookUps.Store(0)
			time.Sleep(time.Minute)
			return s.dns.lookUps.Load()
		}
		s.name("e1", "e2", "e3")
		s.seedWith("e1", "e2", "e3")
		s.start("e1", "e2")
		before := perMinute()
		s.dns.set(dnsAnswer{err: &net.DNSError{IsNotFound: true}}, "e3")
		if got := perMinute(); got > before {
			s.Errorf("%d look-ups a minute, and %d before the name was missing", got, before)
		}
		s.crash("e2")
		if got := perMinute(); got < 3*60 {
			s.Errorf("a node that is alone makes %d look-ups a minute, want each name every second", got)
		}
	})
}

func TestASeedIsFoundIfItRestartsWhileDNSFails(t *testing.T) {
	testkit.SkipIfShort(t)
	for _, err := range []*net.DNSError{{Err: "timeout", IsTimeout: true}, {Err: "SERVFAIL", IsTemporary: true}, {Err: "REFUSED"}} {
		t.Run(err.Err, func(t *testing.T) {
			playBothAPIs(t, func(s *sites, start func(name, host string, seeds ...string) report.Source) {
				seed := start("a", "a", "a")
				start("b", "b", "a")
				start("c", "c", "a")
				time.Sleep(5 * time.Second)
				s.dns.set(dnsAnswer{err: err}, "a")
				for _, downtime := range []time.Duration{time.Second, 70 * time.Second} {
					time.Sleep(35 * time.Second)
					s.stopGracefully(seed)
					time.Sleep(downtime)
					seed = start("a", "a", "a")
					time.Sleep(15 * time.Second)
					s.expectMembers(seed, 3)
				}
			})
		})
	}
}

// With a search list, a deleted name gets the error of the upstream server.
func TestAStrangerIsRejectedAtTheAddressOfAFailingName(t *testing.T) {
	testkit.SkipIfShort(t)
	for _, survivors := range [][]string{{"b"}, {"b", "c"}} {
		t.Run(fmt.Sprint(survivors), func(t *testing.T) {
			playBothAPIs(t, func(s *sites, start func(name, host string, seeds ...string) report.Source) {
				seed := start("a", "a", "a")
				var survivor report.Source
				for _, name := range survivors {
					survivor = start(name, name, "a")
				}
				time.Sleep(5 * time.Second)
				s.dns.set(dnsAnswer{err: &net.DNSError{IsTemporary: true}}, "a")
				s.stopGracefully(seed)
				time.Sleep(70 * time.Second)
				stranger := start("stranger", "a")
				for _, err := range []*net.DNSError{{IsTemporary: true}, {IsTimeout: true}, {IsNotFound: true}} {
					s.dns.set(dnsAnswer{err: err}, "a")
					time.Sleep(40 * time.Second)
					s.expectMembers(survivor, len(survivors))
					s.expectMembers(stranger, 1)
				}
				s.dns.set(dnsAnswer{}, "a") // the name exists again, so the process is a seed
				time.Sleep(45 * time.Second)
				s.expectMembers(stranger, len(survivors)+1)
			})
		})
	}
}

func TestTheOldAddressOfAMovedSeedMergesNoClusters(t *testing.T) {
	playBothAPIs(t, func(s *sites, start func(name, host string, seeds ...string) report.Source) {
		s.Host("b")
		seed := start("a", "a", "a", "b")
		b := start("b", "b", "a", "b")
		start("other", "other")
		time.Sleep(5 * time.Second)
		s.stopGracefully(seed)
		start("a", "elsewhere", "b")
		time.Sleep(2 * time.Second)

		s.Split([]string{"a", "other"}) // a stranger that is still alone would pass for a renamed seed
		start("stranger", "a", "other")
		time.Sleep(time.Second)
		s.Split()
		time.Sleep(15 * time.Second)
		s.dns.set(dnsAnswer{alias: "elsewhere"}, "a")
		time.Sleep(time.Minute)
		s.expectMembers(b, 2)
	})
}

func TestPingTriesAllAddressesOfAName(t *testing.T) {
	playBothAPIs(t, func(s *sites, start func(name, host string, seeds ...string) report.Source) {
		start("a", "a")
		b := start("b", "b", "a")
		ping := func(name string) (time.Duration, error) {
			if g, ok := b.(*gossip.Node); ok {
				return g.Ping(types.NodeId(name), "a:7946")
			}
			return b.(*nekton.Node).Ping(s.Context(), name, "a:7946")
		}
		unused := []netip.Addr{netip.MustParseAddr("2001:db8::1")}
		for _, ip := range s.emptyHosts(4) {
			unused = append(unused, netip.MustParseAddr(ip))
		}
		s.dns.set(dnsAnswer{extra: unused}, "a")
		_, err := ping("a")
		s.must(err)
		began := time.Now()
		if _, err := ping("nobody"); err == nil || time.Since(began) > time.Second {
			s.Errorf("a ping under a wrong name returns %v after %v", err, time.Since(began))
		}
	})
}

// The peers have no address for the name of the seed, so the seed has to dial them.
func TestASeedThatReturnsElsewhereFindsItsPeersAtOnce(t *testing.T) {
	playSites(t, func(s *sites) {
		s.name("e1", "e2", "e3")
		s.seedWith("e1")
		s.start("e1", "e2", "e3")
		s.leave("e1")
		s.dns.set(dnsAnswer{err: &net.DNSError{IsNotFound: true}}, "e1")
		time.Sleep(time.Minute)
		g := s.launchOn(s.routedHost("elsewhere"), "e1", "elsewhere")
		time.Sleep(200 * time.Millisecond)
		s.expectMembers(g, 3)
	})
}
