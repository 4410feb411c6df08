package nektontest

import (
	"cmp"
	"fmt"
	"net/netip"
	"time"

	"github.com/nekton-go/nekton/transport/network"
)

// A Link selects the traffic that a fault affects. The zero value selects all traffic between hosts.
//
//	Link{From: "a", To: "b"}                // between a and b, in both directions
//	Link{To: "a"}                           // between a and every other host
//	Link{To: "a", OneWay: true, Only: UDP}  // the datagrams that a receives
//
// A fault belongs to the network, so it can be injected before a host runs a process, and it lasts across restarts. Faults overlap
// freely. Each lasts until its heal function or [Network.Heal] is called; further calls do nothing. Traffic within a host is never
// affected.
type Link struct {
	// From and To are host names. An empty name selects every host. An IP address selects only that address of a host; see
	// [Network.AddAddress].
	From, To string
	// OneWay leaves out the traffic from To to From.
	OneWay bool
	// Only restricts the fault to [UDP] or [TCP].
	Only network.Traffic
}

// The protocols for [Link.Only].
const (
	UDP = network.Packets
	TCP = network.Streams
)

// String describes the link, as in "a <-> b" or "UDP * -> a".
func (l Link) String() string {
	arrow := "<->"
	if l.OneWay {
		arrow = "->"
	}
	protocol := map[network.Traffic]string{UDP: "UDP ", TCP: "TCP ", network.Entry: "UDP and new TCP "}[l.Only]
	return fmt.Sprintf("%s%s %s %s", protocol, cmp.Or(l.From, "*"), arrow, cmp.Or(l.To, "*"))
}

// Cut drops all traffic on a link. TCP needs both directions, so a one-way cut also keeps To from connecting to From.
func (n *Network) Cut(l Link) (heal func()) { return n.Drop(l, 1) }

// Firewall drops traffic as a stateful firewall does. It differs from [Network.Cut] on a one-way link: it drops the connections that
// From has dialed or will dial, and those that To dials work in both directions.
func (n *Network) Firewall(l Link) (heal func()) {
	return n.Break(l, network.Fault{Lose: 1, Stateful: true})
}

// Drop drops a share of the traffic on a link, from 0 to 1. TCP retransmits, so its data is only delayed.
func (n *Network) Drop(l Link, share float64) (heal func()) {
	return n.Break(l, network.Fault{Lose: share})
}

// Delay adds a one-way latency to a link, drawn between least and most for each transmission. If they differ, datagrams can be
// reordered. A TCP connection has at most 64 KiB in transit.
func (n *Network) Delay(l Link, least, most time.Duration) (heal func()) {
	return n.Break(l, network.Fault{Latency: least, Delay: most - least})
}

// LimitMTU makes a link an MTU black hole, which drops datagrams and TCP segments with a larger payload than bytes. A segment has at
// most 1,400 bytes, and one that is dropped stalls its connection.
func (n *Network) LimitMTU(l Link, bytes int) (heal func()) {
	return n.Break(l, network.Fault{Lose: 1, Above: bytes + 1})
}

// Silence drops all further traffic of the TCP connections that are open on a link, as a firewall or NAT does that has lost its
// state. Neither end is told, even if the other closes the connection. New connections and UDP work.
func (n *Network) Silence(l Link) (heal func()) {
	return n.Break(l, network.Fault{Lose: 1, Established: true})
}

// Break injects any other fault of package network on a link, such as refused connections, duplicate datagrams or a bandwidth limit.
// If f sets Between, it narrows the link further. Break panics if l.Only and f.Only are both set and differ.
func (n *Network) Break(l Link, f network.Fault) (heal func()) {
	if f.Only = cmp.Or(f.Only, l.Only); l.Only != network.Everything && f.Only != l.Only {
		panic("nektontest: Link.Only and Fault.Only differ; set one of them")
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.prepare()
	fault := &linkFault{n.matcher(l.From), n.matcher(l.To), l.OneWay, (f.Lose >= 1 || f.Refuse) && !f.Established}
	narrower := f.Between
	f.Between = func(from, to *network.Host) bool {
		return fault.covers(from.Addr.Addr(), to.Addr.Addr()) && (narrower == nil || narrower(from, to))
	}
	mend := n.links.Break(f)
	n.faults[fault] = mend
	return func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		delete(n.faults, fault)
		mend()
	}
}

// A linkFault is where a fault applies.
type linkFault struct {
	from, to func(netip.Addr) bool
	oneWay   bool
	severs   bool // some traffic never gets through, however often it is tried
}

func (f *linkFault) covers(from, to netip.Addr) bool {
	return firstAddress(from) != firstAddress(to) && (f.from(from) && f.to(to) || !f.oneWay && f.from(to) && f.to(from))
}

// matcher returns a test for the addresses that one end of a Link selects. It is called with the lock held.
func (n *Network) matcher(name string) func(netip.Addr) bool {
	if name == "" {
		return func(netip.Addr) bool { return true }
	}
	if ip, err := netip.ParseAddr(name); err == nil && n.hosts[name] == nil {
		return func(addr netip.Addr) bool { return addr == ip }
	}
	first := n.addr(name)
	return func(addr netip.Addr) bool { return firstAddress(addr) == first }
}
