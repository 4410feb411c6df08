package network

import (
	"net/netip"
	"time"
)

// A Passage is one transmission from a host to an address, as reported to [Network.Observe]. The observer must not
// retain Data.
type Passage struct {
	From *Host
	To   netip.AddrPort
	What Traffic       // Packets for a datagram, Entry for a connection attempt, or Streams for data on a connection
	Took time.Duration // the transit time; zero if it is lost
	Fate Fate
	Data [][]byte // the datagram, or the chunks written to the connection; nil for Entry
}

// A Fate is the outcome of a [Passage].
type Fate uint8

// The possible outcomes.
const (
	Arrives Fate = iota
	Lost         // on a connection, the data is retransmitted
	Refused      // the connection is refused
)

// orLost marks the passage as lost if lost is true.
func (p Passage) orLost(lost bool) Passage {
	if lost {
		p.Took = 0
		p.Fate = Lost
	}
	return p
}

// reportDial reports a connection attempt to the observer.
func (n *Network) reportDial(s *Stream, took time.Duration, fate Fate) {
	if n.Observe != nil {
		n.Observe(Passage{From: s.host, To: s.addr, What: Entry, Took: took, Fate: fate})
	}
}
