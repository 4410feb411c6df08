package interop

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/nekton-go/nekton/bench/internal/wire"
	dropin "github.com/nekton-go/nekton/memberlist"
	"github.com/nekton-go/nekton/transport"
	"github.com/nekton-go/nekton/transport/network"
)

// A site runs nodes of memberlist and of the drop-in in virtual time, with the LAN defaults. A node's name follows from its host.
type site struct {
	*testing.T
	*transport.Network
}

// A build is a node of either library.
type build interface {
	Join(seeds []string) (int, error)
	NumMembers() int
	Leave(timeout time.Duration) error
	Shutdown() error
}

func playSite(t *testing.T, story func(site)) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // memberlist's goroutines outlast Shutdown
		s := site{t, transport.NewNetwork()}
		s.Break(network.Fault{Latency: time.Millisecond / 5, Delay: time.Millisecond / 5})
		story(s)
	})
}

func hostIP(host int) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, 0, byte(host + 1)}) }

func hostPort(host int) string { return hostIP(host).String() + ":7946" }

func (s site) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s site) oldBuild(host int, d memberlist.Delegate) build {
	socket, err := s.Listen(hostPort(host))
	s.must(err)
	c := memberlist.DefaultLANConfig()
	c.Name, c.LogOutput, c.EnableCompression = fmt.Sprint("n", host), io.Discard, false
	c.Transport, c.Delegate = wire.New[memberlist.Packet](socket), d
	m, err := memberlist.Create(c)
	s.must(err)
	s.Cleanup(func() { _ = m.Shutdown() })
	return m
}

func (s site) old(host int) build { return s.oldBuild(host, nil) }

func (s site) switched(host int) build {
	socket, err := s.Listen(hostPort(host))
	s.must(err)
	c := dropin.DefaultLANConfig()
	c.Name, c.LogOutput, c.Transport = fmt.Sprint("n", host), io.Discard, wire.New[dropin.Packet](socket)
	m, err := dropin.Create(c)
	s.must(err)
	s.Cleanup(func() { _ = m.Shutdown() })
	return m
}

func (s site) join(b build, seeds ...int) build {
	var addrs []string
	for _, host := range seeds {
		addrs = append(addrs, hostPort(host))
	}
	_, err := b.Join(addrs)
	s.must(err)
	return b
}

// cluster starts nodes on the hosts from first up to end, which join through the first.
func (s site) cluster(start func(site, int) build, first, end int) (nodes []build) {
	for host := first; host < end; host++ {
		nodes = append(nodes, s.join(start(s, host), first))
		time.Sleep(rand.N(time.Second)) // so that the nodes' timers do not fire together
	}
	return nodes
}

// A lateQueue is the Delegate of a program that makes its queue after Join. An earlier call of GetBroadcasts would end the process.
type lateQueue struct{ exists, hasCrashed atomic.Bool }

func (q *lateQueue) GetBroadcasts(int, int) [][]byte {
	if !q.exists.Load() {
		q.hasCrashed.Store(true)
	}
	return nil
}

func (*lateQueue) NodeMeta(int) []byte           { return nil }
func (*lateQueue) NotifyMsg([]byte)              {}
func (*lateQueue) LocalState(bool) []byte        { return nil }
func (*lateQueue) MergeRemoteState([]byte, bool) {}

func TestTheOldBuildSurvivesItsJoin(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	const joins, tolerated = 20, 4 // among memberlist nodes too, a probe or a gossip round can fall into a join
	for name, before := range map[string]func(site){
		"a new name":      func(site) {},
		"a quick restart": func(s site) { s.stop(s.join(s.switched(3), 0), false, 0) },
		"after a leave":   func(s site) { s.stop(s.join(s.switched(3), 0), true, 3*time.Second) },
		"after a failure": func(s site) { s.stop(s.join(s.switched(3), 0), false, 20*time.Second) },
	} {
		for _, seeds := range [][]int{{0}, {0, 1, 2}} {
			crashes := 0
			for range joins {
				playSite(t, func(s site) {
					nodes := s.cluster(site.switched, 0, 3)
					before(s)
					q := new(lateQueue)
					nodes = append(nodes, s.join(s.oldBuild(3, q), seeds...))
					q.exists.Store(true)
					time.Sleep(2 * time.Second)
					s.expectMembers(4, nodes, name)
					if q.hasCrashed.Load() {
						crashes++
					}
				})
			}
			t.Logf("%s, through %d seeds: %d of %d joins crash", name, len(seeds), crashes, joins)
			if crashes > tolerated {
				t.Fail()
			}
		}
	}
}

// stop ends a node that has been a member for a while, and lets some time pass.
func (s site) stop(b build, leaves bool, pause time.Duration) {
	time.Sleep(3*time.Second + rand.N(time.Second))
	if leaves {
		s.must(b.Leave(5 * time.Second))
	}
	s.must(b.Shutdown())
	time.Sleep(pause)
}

func (s site) expectMembers(want int, nodes []build, when string) {
	s.Helper()
	for i, n := range nodes {
		if got := n.NumMembers(); got != want {
			s.Errorf("%s: node %d lists %d members, want %d", when, i, got, want)
		}
	}
}

// Some hosts are switched off, and later run a cluster of their own under the same names. One of them was the seed.
func TestANewClusterOnFormerHostsStaysApart(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for _, c := range []struct {
		start           func(site, int) build // of the new cluster
		staying, reused int
		pause           time.Duration
	}{
		{site.switched, 3, 2, 50 * time.Second},
		{site.switched, 3, 1, 50 * time.Second},
		{site.switched, 1, 4, 70 * time.Second},
		{site.switched, 3, 2, 10 * time.Minute},
		{site.old, 3, 2, 50 * time.Second},
		{site.old, 1, 4, 2 * time.Minute},
	} {
		playSite(t, func(s site) {
			nodes := s.cluster(site.switched, 0, c.reused+c.staying)
			time.Sleep(10 * time.Second)
			for _, n := range nodes[:c.reused] {
				s.must(n.Shutdown())
			}
			time.Sleep(c.pause)
			others := s.cluster(c.start, 0, c.reused)
			time.Sleep(2 * time.Minute)
			s.expectMembers(c.staying, nodes[c.reused:], fmt.Sprintf("%+v", c))
			s.expectMembers(c.reused, others, fmt.Sprintf("%+v", c))
		})
	}
}

// Among memberlist nodes, which forget it, a switched node returns from each outage that a memberlist node would survive. Switched nodes
// remember each other.
func TestAnOutageHeals(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for _, c := range []struct {
		start        func(site, int) build // of the nodes that are not cut off
		others, lost int
		outage       time.Duration
	}{
		{site.old, 1, 1, 25 * time.Second},
		{site.old, 2, 1, 35 * time.Second},
		{site.old, 11, 1, 2 * time.Minute},
		{site.old, 23, 1, 3 * time.Minute},
		{site.old, 22, 2, 90 * time.Second},
		{site.switched, 1, 1, 20 * time.Minute},
		{site.switched, 3, 1, 20 * time.Minute},
		{site.switched, 3, 2, 20 * time.Minute},
	} {
		playSite(t, func(s site) {
			nodes := s.cluster(c.start, 0, c.others)
			for i := range c.lost {
				nodes = append(nodes, s.join(s.switched(c.others+i), 0))
			}
			time.Sleep(40 * time.Second)
			border := hostIP(c.others)
			mend := s.Cut(func(from, to netip.AddrPort) bool { return from.Addr().Less(border) != to.Addr().Less(border) })
			time.Sleep(c.outage)
			mend()
			time.Sleep(2 * time.Minute)
			s.expectMembers(len(nodes), nodes, fmt.Sprintf("%+v", c))
		})
	}
}

func TestASwitchedSeedAnnouncesAnOldBuildThatCannotGossip(t *testing.T) {
	playSite(t, func(s site) {
		nodes := []build{s.switched(0), s.join(s.old(1), 0)}
		time.Sleep(5 * time.Second)
		isFromJoiner := func(from, _ *network.Host) bool { return from.Addr.Addr() == hostIP(2) }
		s.Break(network.Fault{Lose: 1, Only: network.Packets, Between: isFromJoiner})
		nodes = append(nodes, s.join(s.old(2), 0))
		time.Sleep(500 * time.Millisecond)
		s.expectMembers(3, nodes, "after the join")
	})
}
