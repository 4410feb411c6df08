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
	// Fastest and Slowest are how long anything takes on its way, chosen at random between
	// them. Zero: no time.
	Fastest, Slowest time.Duration
	// Sent, if set, is told of every datagram, and whether it gets lost. It must not keep the bytes.
	Sent func(from *Host, to netip.AddrPort, packet []byte, lost bool)
	// Observe, if set, is told of everything that sets out: see [Passage].
	Observe func(Passage)

	clock  Clock
	rand   *rand.Rand
	hosts  map[netip.AddrPort]*Host // the latest at each address
	faults []*Fault
}

// New returns a network without hosts. All random numbers come from r.
func New(clock Clock, r *rand.Rand) *Network {
	return &Network{clock: clock, rand: r, hosts: map[netip.AddrPort]*Host{}}
}

// A Traffic is what a fault is about.
type Traffic uint8

// The kinds of traffic.
const (
	Everything Traffic = iota
	Packets
	Streams
	Entry // packets, and the opening of streams: what a firewall drops that lets nobody in. Open streams go on
)

// A Fault is something that is wrong with some links of the network. If several concern one link,
// all of them count.
type Fault struct {
	// Between says which links are concerned. Nil: all.
	Between func(from, to *Host) bool
	// Only limits the fault to packets or to streams, Above to datagrams and segments of so
	// many bytes or more.
	Only  Traffic
	Above int
	// Lose is the share that gets lost, from 0 to 1, of datagrams and of segments. The latter
	// are sent again, so that a connection only takes longer.
	Lose float64
	// Refuse says that new connections are refused, as a router or a filter does in the name of a
	// host behind it.
	Refuse bool
	// Repeat is the share of datagrams that arrive twice.
	Repeat float64
	// Delay is how much longer anything takes at most, chosen at random, so that datagrams overtake
	// each other.
	Delay time.Duration
	// Rate is how many bytes a second a host can send on all its streams together, and receive. Zero: any number.
	Rate int
}

func (f *Fault) concerns(from, to *Host, what Traffic, size int) bool {
	return (f.Only == Everything || f.Only == what || f.Only == Entry && what == Packets) && size >= f.Above &&
		(f.Between == nil || f.Between(from, to))
}

// Break makes the network worse by a fault, until mend is called.
func (n *Network) Break(f Fault) (mend func()) {
	fault := &f
	n.faults = append(n.faults, fault)
	return func() { n.faults = slices.DeleteFunc(n.faults, func(o *Fault) bool { return o == fault }) }
}

// travel decides how something gets from one host to another: how long it takes, and how
// often it arrives.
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

// refuses reports whether something on the way refuses a connection.
func (n *Network) refuses(from, to *Host) bool {
	return slices.ContainsFunc(n.faults, func(f *Fault) bool { return f.Refuse && f.concerns(from, to, Streams, 0) })
}

// shuts reports whether something on the way drops the first segment of a connection.
func (n *Network) shuts(from, to *Host) bool {
	return slices.ContainsFunc(n.faults, func(f *Fault) bool {
		return f.Only == Entry && f.concerns(from, to, Entry, 0) && n.rand.Float64() < f.Lose
	})
}

// book returns when so many bytes have left one host and reached another, if their links are narrow. Whatever they
// carry afterwards waits for that.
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

// Reaches reports whether anything gets from one host to another.
func (n *Network) Reaches(from, to *Host) bool {
	return !slices.ContainsFunc(n.faults, func(f *Fault) bool { return f.Lose >= 1 && f.concerns(from, to, Everything, 0) })
}

// A Server is the process on a host. It is called when something arrives for it.
type Server interface {
	// Packet is given a datagram, and may keep the bytes.
	Packet(from *Host, packet []byte)
	// Accept is given a connection that another host has opened. It returns the handler for what arrives.
	Accept(s *Stream) Handler
}

// A Host is an address, and a process that lives there.
type Host struct {
	Name string
	Addr netip.AddrPort

	network *Network
	server  Server // nil: the process has ended
	off     bool
	streams []*Stream     // of the process
	sends   time.Duration // until when its link carries what was sent before, if that is narrow
	gets    time.Duration // the same for what others have sent
}

// Start starts a process at an address. The error wraps syscall.EADDRINUSE if another one
// lives there.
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

// Close gives the address up: new connections are refused, and open ones go on.
func (h *Host) Close() { h.server = nil }

// Stop ends the process: it closes the host, and its connections are reset.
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

// Reset ends the open connections of a host, as a router on the way does that has forgotten them. Both ends are told.
func (h *Host) Reset() {
	h.Interrupt(syscall.ECONNRESET, func(*Host, bool) bool { return true })
}

// Interrupt ends open connections of a host from the middle, as a proxy or a firewall does. Each of their ends for which told returns
// true gets err: io.EOF for a FIN, or syscall.ECONNRESET. told is given the host of that end, and whether h has accepted the
// connection. An end that is not told stays open.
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

// PowerOff ends the process and the system that it runs on, so that nothing answers any more.
func (h *Host) PowerOff() { h.server, h.off = nil, true }

// Send sends a datagram. The bytes stay the caller's.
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
		took += took // the copy comes later
	}
}
