package network

import (
	"slices"
	"time"
)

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
	// Stateful passes the two ends of a connection to Between as (dialer, listener), whichever way the data flows. A stateful
	// firewall works like this. Without it, a fault on either direction of a link affects all connections across it.
	Stateful bool
	// Established restricts the fault to the connections that are open when it is injected, like a firewall or NAT that has lost
	// its connection state.
	Established bool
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
	// Latency is a fixed additional one-way latency.
	Latency time.Duration
	// Delay is the maximum additional latency. It is chosen at random for each transmission, so datagrams can be
	// reordered.
	Delay time.Duration
	// Rate limits a host's TCP bandwidth in each direction, in bytes per second over all its connections. Zero means
	// unlimited. Of several limits on a link, the lowest applies.
	Rate int
}

// A hop describes one transmission by the properties that faults select on.
type hop struct {
	from, to *Host
	what     Traffic
	size     int
	reply    bool   // the data flows from the listener of a connection to the dialer
	stream   uint64 // the connection's number; zero for datagrams and handshakes
}

// injected is a fault in effect.
type injected struct {
	Fault
	opened uint64 // the number of the last connection that was opened before the fault
}

func (f *injected) concerns(h hop) bool {
	if f.Established && (h.stream == 0 || h.stream > f.opened) {
		return false
	}
	if f.Stateful && h.reply {
		h.from, h.to = h.to, h.from
	}
	return (f.Only == Everything || f.Only == h.what || (f.Only == Entry && h.what == Packets)) && h.size >= f.Above &&
		(f.Between == nil || f.Between(h.from, h.to))
}

// Break injects a fault, which lasts until mend is called.
func (n *Network) Break(f Fault) (mend func()) {
	fault := &injected{f, n.opened}
	n.faults = append(n.faults, fault)
	return func() { n.faults = slices.DeleteFunc(n.faults, func(o *injected) bool { return o == fault }) }
}

// latency returns the fixed latency that faults add to a transmission.
func (n *Network) latency(h hop) (sum time.Duration) {
	for _, f := range n.faults {
		if f.Latency > 0 && f.concerns(h) {
			sum += f.Latency
		}
	}
	return sum
}

// travel draws the random part of a transmission's latency, and the number of copies that arrive.
func (n *Network) travel(h hop) (took time.Duration, copies int) {
	took = n.Fastest
	copies = 1
	if n.Slowest > n.Fastest {
		took += time.Duration(n.rand.Int64N(int64(n.Slowest - n.Fastest)))
	}
	if h.from.off || h.to.off {
		return 0, 0
	}
	for _, f := range n.faults {
		if !f.concerns(h) {
			continue
		}
		if f.Lose >= 1 || (f.Lose > 0 && n.rand.Float64() < f.Lose) {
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
func (n *Network) refuses(syn hop) bool {
	return slices.ContainsFunc(n.faults, func(f *injected) bool { return f.Refuse && f.concerns(syn) })
}

// dropsDial reports whether a fault drops this connection attempt.
func (n *Network) dropsDial(from, to *Host) bool {
	return slices.ContainsFunc(n.faults, func(f *injected) bool {
		return f.Only == Entry && f.concerns(hop{from: from, to: to, what: Entry}) && n.rand.Float64() < f.Lose
	})
}

// reserveLinks reserves bandwidth on rate-limited links, and returns how long it takes until the bytes have arrived. Later
// transmissions queue behind them.
func (n *Network) reserveLinks(h hop, bytes int) (took time.Duration) {
	rate := 0
	for _, f := range n.faults {
		if f.Rate > 0 && (rate == 0 || f.Rate < rate) && f.concerns(h) {
			rate = f.Rate
		}
	}
	if rate == 0 {
		return 0
	}
	now := n.clock.Now()
	takes := time.Duration(bytes) * time.Second / time.Duration(rate)
	h.from.uplinkFreeAt = max(now, h.from.uplinkFreeAt) + takes
	h.to.downlinkFreeAt = max(h.from.uplinkFreeAt, h.to.downlinkFreeAt+takes)
	return h.to.downlinkFreeAt - now
}

// Reaches reports whether the link from one host to another is free of faults that drop all traffic.
func (n *Network) Reaches(from, to *Host) bool {
	return !slices.ContainsFunc(n.faults, func(f *injected) bool { return f.Lose >= 1 && f.concerns(hop{from: from, to: to}) })
}
