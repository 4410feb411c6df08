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
	faults []*injected
	opened uint64 // the number of connections opened so far
}

// New returns an empty network. r is its only source of randomness.
func New(clock Clock, r *rand.Rand) *Network {
	return &Network{clock: clock, rand: r, hosts: map[netip.AddrPort]*Host{}}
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

	network        *Network
	server         Server // nil once the process has exited
	off            bool
	streams        []*Stream     // the process's open connections
	uplinkFreeAt   time.Duration // when the rate-limited uplink becomes free
	downlinkFreeAt time.Duration // when the rate-limited downlink becomes free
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

// hostAt returns the host at an address. If there never was one, it returns a host without a process.
func (n *Network) hostAt(addr netip.AddrPort) *Host {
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
		if s.isSending() || (s.peer != nil && s.peer.isSending()) {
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
func (h *Host) PowerOff() {
	h.server = nil
	h.off = true
}

// Send sends a datagram. It does not retain packet.
func (h *Host) Send(to netip.AddrPort, packet []byte) {
	n := h.network
	target := n.hostAt(to)
	way := hop{from: h, to: target, what: Packets, size: len(packet)}
	took, copies := n.travel(way)
	took += n.latency(way)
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
			if now := n.hostAt(to); now.server != nil {
				now.server.Packet(h, arrived)
			}
		})
		took += took // a duplicate arrives later
	}
}
