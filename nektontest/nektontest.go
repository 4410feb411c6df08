// Package nektontest tests applications that use nekton on an in-memory network, with fault injection: crashes, network partitions,
// packet loss, paused processes, and gray failures such as latency or one broken [Link]. It works with testing/synctest, so hours
// of virtual time pass in seconds:
//
//	synctest.Test(t, func(t *testing.T) {
//		c := nektontest.NewCluster(t, newServer, "a", "b", "c") // you supply newServer(nekton.Config) (*server, error)
//		c.WaitAgreed()
//		c.Split([]string{"a"}) // partition a from the rest
//		time.Sleep(time.Minute)
//		if c.Running()["a"].mayWrite() {
//			t.Error("a accepts writes without quorum")
//		}
//	})
//
// [Cluster.RandomFaults] injects random faults while it checks an invariant of yours. [Cluster.StartVoters] and [Cluster.Terminate] play
// a deployment of workers beside agents. A test that starts its own nodes needs only a [Network].
//
// See examples/testing in the repository for complete tests.
//
// # Fault names
//
// The scenarios of the command nekton sim have other names for the same faults:
//
//	Fault                                         Method of Cluster                    Scenario
//	Process crash                                 Crash                                kill
//	Host failure                                  Split, with that host alone          poweroff
//	Graceful shutdown                             Stop                                 leave
//	Graceful restart                              Restart                              leave, and later start
//	Crash and restart                             Crash, then Start                    restart
//	Paused process                                Pause, which holds only its traffic  pause
//	Network partition                             Split                                split a,b from c,d
//	Broken link                                   Cut                                  split a from b
//	Link that is broken in one direction          Cut, with OneWay                     cut a to b
//	Blocked UDP or TCP                            Cut, with Only                       block packets, block streams
//	Firewall that blocks new inbound connections  Firewall, with OneWay                block entry
//	Loss of UDP and TCP packets                   Drop                                 lose
//	Loss of UDP packets only                      Lose                                 -
//	Latency                                       Delay                                delay
//	Refused connections                           Break, with Refuse                   refuse
//	Duplicate datagrams                           Break, with Repeat                   repeat
//	MTU black hole                                LimitMTU                             -
//	Connections that go silent                    Silence                              -
//	End of all network faults                     Heal                                 heal
package nektontest

import (
	"encoding/binary"
	"io"
	"net/netip"
	"slices"
	"sync"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/transport"
	"github.com/nekton-go/nekton/transport/network"
)

// A Network is an in-memory network of named hosts. The zero value is ready to use, and all methods are safe for concurrent use.
type Network struct {
	mu     sync.Mutex // guards what follows
	links  *transport.Network
	hosts  map[string]transport.Transport // each host's transport for outbound connections
	mend   func()                         // heals the current partition
	found  func()                         // ends the current packet loss
	group  map[string]int                 // each host's side of the partition; zero if Split did not name it
	paused map[string]chan struct{}       // by host; closed when the host resumes
	faults map[*linkFault]func()          // the faults of links, and what ends each
	second map[string]netip.Addr          // by host; see AddAddress
}

// Host returns the named host's view of the network, for [nekton.Config.Network]. Other hosts can use the name as its hostname.
func (n *Network) Host(name string) nekton.Network {
	n.mu.Lock()
	defer n.mu.Unlock()
	addr := n.addr(name)
	return &host{
		network: n, name: name, addr: addr, dialer: n.hosts[name], nodes: map[string]*socket{}, open: map[io.Closer]struct{}{},
		ended: make(chan struct{}),
	}
}

// prepare initializes the zero value. It is called with the lock held.
func (n *Network) prepare() {
	if n.links == nil {
		n.links, n.hosts, n.mend, n.found = transport.NewNetwork(), map[string]transport.Transport{}, func() {}, func() {}
		n.faults, n.second = map[*linkFault]func(){}, map[string]netip.Addr{}
	}
}

// addr returns the address of a host. It is called with the lock held.
func (n *Network) addr(name string) netip.Addr {
	n.prepare()
	if n.hosts[name] == nil {
		var ip [4]byte
		binary.BigEndian.PutUint32(ip[:], 10<<24+uint32(len(n.hosts))+1)
		n.hosts[name], _ = n.links.Listen(netip.AddrPortFrom(netip.AddrFrom4(ip), 0).String()) // there is always a free port
	}
	return n.hosts[name].LocalAddr().Addr()
}

// AddAddress gives a host a second IP address, and returns it. A node that starts there afterward listens on the wildcard address
// and tells its peers about both, as on a machine with two interfaces. The host's name resolves to the first address, and the host
// sends from that one. To make the second address unreachable, like that of a container bridge, name it in a [Link].
func (n *Network) AddAddress(name string) netip.Addr {
	n.mu.Lock()
	defer n.mu.Unlock()
	ip := n.addr(name).As4()
	ip[1] |= secondAddress
	n.second[name] = netip.AddrFrom4(ip)
	return n.second[name]
}

// secondAddress is the bit in which the two addresses of a host differ: 10.0.0.1 and 10.128.0.1.
const secondAddress = 128

// firstAddress returns the first address of the host that has addr.
func firstAddress(addr netip.Addr) netip.Addr {
	if !addr.Is4() {
		return addr
	}
	ip := addr.As4()
	ip[1] &^= secondAddress
	return netip.AddrFrom4(ip)
}

// Heal ends all faults of the network: the partition, packet loss, pauses, and the faults of links.
func (n *Network) Heal() {
	n.Pause()
	n.Split()
	n.Lose(0)
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, mend := range n.faults {
		mend()
	}
	clear(n.faults)
}

// Split partitions the network into groups of hosts that can reach only each other. Hosts that are in no group form one more group.
// Each call replaces the previous partition, so Split without arguments heals the network.
func (n *Network) Split(groups ...[]string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.group = map[string]int{}
	group := map[netip.Addr]int{}
	for i, names := range groups {
		for _, name := range names {
			n.group[name], group[n.addr(name)] = i+1, i+1
		}
	}
	n.addr("")
	n.mend()
	n.mend = n.links.Cut(func(from, to netip.AddrPort) bool {
		return group[firstAddress(from.Addr())] != group[firstAddress(to.Addr())]
	})
}

// Lose sets the rate of UDP packet loss, from 0 to 1. TCP is not affected.
func (n *Network) Lose(share float64) { n.lose(network.Fault{Only: network.Packets, Lose: share}) }

func (n *Network) lose(f network.Fault) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.addr("")
	n.found()
	n.found = n.links.Break(f)
}

// Pause pauses the named hosts, and resumes all others. Inbound traffic for a paused host is held until it resumes. To its peers
// this looks like SIGSTOP or a frozen VM. Goroutines cannot be stopped, however, so the application on that host keeps running and
// sees a silent network.
func (n *Network) Pause(names ...string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for name, resumed := range n.paused {
		if !slices.Contains(names, name) {
			close(resumed)
			delete(n.paused, name)
		}
	}
	for _, name := range names {
		if n.paused[name] == nil {
			if n.paused == nil {
				n.paused = map[string]chan struct{}{}
			}
			n.paused[name] = make(chan struct{})
		}
	}
}

// pause returns a channel that is closed when the host resumes, or nil if it is not paused.
func (n *Network) pause(name string) chan struct{} {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.paused[name]
}
