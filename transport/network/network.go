package network

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"syscall"
	"time"
)

// A Network carries datagrams and connections between hosts.
type Network struct {
	// Fastest and Slowest bound the one-way latency, which is chosen uniformly at random between them. If both are
	// zero, there is no latency.
	Fastest, Slowest time.Duration
	// Sent, if set, is called for every datagram, with whether it will be lost. It must not retain packet.
	Sent func(from *Host, to netip.AddrPort, packet []byte, lost bool)
	// Observe, if set, is called for every transmission; see [Passage].
	Observe func(Passage)

	clock  Clock
	rand   *rand.Rand
	hosts  map[netip.AddrPort]*Host // the most recent host at each address
	faults []*Fault
}

// New returns an empty network. r is its only source of randomness.
func New(clock Clock, r *rand.Rand) *Network {
	return &Network{clock: clock, rand: r, hosts: map[netip.AddrPort]*Host{}}
}

// Traffic selects the kind of traffic that a [Fault] affects.
type Traffic uint8

// The kinds of traffic.
const (
	Everything Traffic = iota // all traffic
	Packets                   // UDP datagrams
	Streams                   // TCP connections
	Entry                     // datagrams and new connections, as dropped by an ingress firewall; established connections are unaffected
)

// A Fault degrades some links of the network. If several faults affect a link, all of them apply.
type Fault struct {
	// Between selects the affected links. Nil selects all.
	Between func(from, to *Host) bool
	// Only restricts the fault to one kind of traffic. Above restricts it to datagrams and segments of at least that
	// many bytes, which simulates an MTU black hole.
	Only  Traffic
	Above int
	// Lose is the probability, from 0 to 1, that a datagram or segment is dropped. Segments are retransmitted, so
	// partial loss only slows a connection down.
	Lose float64
	// Refuse makes new connections fail with "connection refused", as a router or firewall does on behalf of a host
	// behind it.
	Refuse bool
	// Repeat is the probability that a datagram is duplicated.
	Repeat float64
	// Delay is the maximum additional latency. It is chosen at random for each transmission, so datagrams can be
	// reordered.
	Delay time.Duration
	// Rate limits a host's TCP bandwidth in each direction, in bytes per second over all its connections. Zero means
	// unlimited.
	Rate int
}

func (f *Fault) concerns(from, to *Host, what Traffic, size int) bool {
	return (f.Only == Everything || f.Only == what || f.Only == Entry && what == Packets) && size >= f.Above &&
		(f.Between == nil || f.Between(from, to))
}

// Break injects a fault, which lasts until mend is called.
func (n *Network) Break(f Fault) (mend func()) {
	fault := &f
	n.faults = append(n.faults, fault)
	return func() { n.faults = slices.DeleteFunc(n.faults, func(o *Fault) bool { return o == fault }) }
}

// travel draws the latency of a transmission, and the number of copies that arrive.
func (n *Network) travel(from, to *Host, what Traffic, size int) (took time.Duration, copies int) {
	took, copies = n.Fastest, 1
	if n.Slowest > n.Fastest {
		took += time.Duration(n.rand.Int64N(int64(n.Slowest - n.Fastest)))
	}
	if from.off || to.off {
		return 0, 0
	}
	for _, f := range n.faults {
		if !f.concerns(from, to, what, size) {
			continue
		}
		if f.Lose >= 1 || f.Lose > 0 && n.rand.Float64() < f.Lose {
			return 0, 0
		}
		if f.Repeat > 0 && n.rand.Float64() < f.Repeat {
			copies++
		}
		if f.Delay > 0 {
			took += time.Duration(n.rand.Int64N(int64(f.Delay)))
		}
	}
	return took, copies
}

// refuses reports whether a fault refuses connections on a link.
func (n *Network) refuses(from, to *Host) bool {
	return slices.ContainsFunc(n.faults, func(f *Fault) bool { return f.Refuse && f.concerns(from, to, Streams, 0) })
}

// shuts reports whether a fault drops this connection attempt.
func (n *Network) shuts(from, to *Host) bool {
	return slices.ContainsFunc(n.faults, func(f *Fault) bool {
		return f.Only == Entry && f.concerns(from, to, Entry, 0) && n.rand.Float64() < f.Lose
	})
}

// book reserves bandwidth on rate-limited links, and returns how long it takes until the bytes have arrived. Later
// transmissions queue behind them.
func (n *Network) book(from, to *Host, bytes int) (took time.Duration) {
	rate := 0
	for _, f := range n.faults {
		if f.Rate > 0 && f.concerns(from, to, Streams, 0) {
			rate = f.Rate
		}
	}
	if rate == 0 {
		return 0
	}
	now, takes := n.clock.Now(), time.Duration(bytes)*time.Second/time.Duration(rate)
	from.sends = max(now, from.sends) + takes
	to.gets = max(from.sends, to.gets+takes)
	return to.gets - now
}

// Reaches reports whether the link from one host to another is free of faults that drop all traffic.
func (n *Network) Reaches(from, to *Host) bool {
	return !slices.ContainsFunc(n.faults, func(f *Fault) bool { return f.Lose >= 1 && f.concerns(from, to, Everything, 0) })
}

// A Server is the process on a host. The network calls it when traffic arrives.
type Server interface {
	// Packet receives a datagram, and may retain it.
	Packet(from *Host, packet []byte)
	// Accept receives an inbound connection, and returns the handler for it.
	Accept(s *Stream) Handler
}

// A Host is an address and the process that runs at it.
type Host struct {
	Name string
	Addr netip.AddrPort

	network *Network
	server  Server // nil once the process has exited
	off     bool
	streams []*Stream     // the process's open connections
	sends   time.Duration // when the rate-limited uplink becomes free
	gets    time.Duration // when the rate-limited downlink becomes free
}

// Start starts a process at an address. The error wraps syscall.EADDRINUSE if another process is running there.
func (n *Network) Start(name string, addr netip.AddrPort, s Server) (*Host, error) {
	if old := n.hosts[addr]; old != nil && old.server != nil {
		return nil, fmt.Errorf("network: start %s at %v: %w", name, addr, syscall.EADDRINUSE)
	}
	h := &Host{Name: name, Addr: addr, network: n, server: s}
	n.hosts[addr] = h
	return h, nil
}

// at returns the host at an address. If there never was one, it returns a host without a process.
func (n *Network) at(addr netip.AddrPort) *Host {
	if h := n.hosts[addr]; h != nil {
		return h
	}
	return &Host{Addr: addr, network: n}
}

// Close releases the address. New connections are refused, and established ones stay open.
func (h *Host) Close() { h.server = nil }

// Stop terminates the process: it closes the host and resets its connections.
func (h *Host) Stop() {
	h.Close()
	for _, s := range slices.Clone(h.streams) {
		s.Reset()
	}
}

// Exit ends the process as Linux does: the host is closed, and its idle connections are closed with FIN. Connections on which data
// is in transit are reset.
func (h *Host) Exit() {
	h.Close()
	for _, s := range slices.Clone(h.streams) {
		if s.flying || s.peer != nil && s.peer.flying {
			s.Reset()
		} else {
			s.Close()
		}
	}
}

// Reset resets a host's open connections at both ends, as a router does that has lost its connection state.
func (h *Host) Reset() {
	h.Interrupt(syscall.ECONNRESET, func(*Host, bool) bool { return true })
}

// Interrupt breaks a host's open connections in the middle, as a proxy or a firewall does. Each end for which told
// returns true receives err, which is io.EOF for a FIN or syscall.ECONNRESET for a reset; the other ends stay open.
// told receives the host at that end, and whether the connection is inbound for h.
func (h *Host) Interrupt(err error, told func(end *Host, inbound bool) bool) {
	for _, s := range slices.Clone(h.streams) {
		if s.peer == nil {
			continue
		}
		for _, end := range []*Stream{s.peer, s} {
			if told(end.host, s.accepted) {
				took := h.network.Fastest
				if spread := h.network.Slowest - took; spread > 0 {
					took += time.Duration(h.network.rand.Int64N(int64(spread))) // either end may be the first to know
				}
				h.network.clock.After(took, func() { end.end(err) })
			}
		}
	}
}

// PowerOff simulates a host failure: neither the process nor its OS responds any longer.
func (h *Host) PowerOff() { h.server, h.off = nil, true }

// Send sends a datagram. It does not retain packet.
func (h *Host) Send(to netip.AddrPort, packet []byte) {
	n := h.network
	target := n.at(to)
	took, copies := n.travel(h, target, Packets, len(packet))
	if target.server == nil {
		copies = 0
	}
	if n.Sent != nil {
		n.Sent(h, to, packet, copies == 0)
	}
	if n.Observe != nil {
		n.Observe(Passage{h, to, Packets, took, Arrives, [][]byte{packet}}.orLost(copies == 0))
	}
	for ; copies > 0; copies-- {
		arrived := slices.Clone(packet)
		n.clock.After(took, func() {
			if now := n.at(to); now.server != nil {
				now.server.Packet(h, arrived)
			}
		})
		took += took // a duplicate arrives later
	}
}
