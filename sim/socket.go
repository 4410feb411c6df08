package sim

import (
	"cmp"
	"time"
)

const (
	// defaultReceiveBuffer is what Linux grants a socket unless net.core.rmem_max was raised: twice that limit. Bytes.
	defaultReceiveBuffer = 2 * 212992

	// packetTime is how long a process takes to read and handle one packet. It is an assumption, and matters only in a burst.
	packetTime = 10 * time.Microsecond
)

// A socket is the receive queue of a process's UDP socket.
//
// Real sockets overflow in the same way, and sooner on a busy host. These are the TCP connections to a node that joins 400 members,
// measured with members that all ping it at once, as they do without swim/spread.go:
//
//	room in its buffer   on loopback    simulated
//	4,000 packets        5              5
//	64 packets           362 to 413     18 to 173
//	16 packets           587 to 1,130   215 to 241
type socket struct {
	queued int           // bytes of the buffer that are in use
	freeAt time.Duration // when the process will have read all that is queued, unless it is paused
}

// bufferCost returns how much of the receive buffer a packet takes. Linux counts the memory that it has allocated, which comes in a few
// sizes. These are the sizes on loopback, where the default buffer holds 512 small packets, or 184 large ones.
func bufferCost(packet []byte) int {
	switch {
	case len(packet) < 200:
		return 832
	case len(packet) < 650:
		return 1280
	}
	return 2304
}

// enqueue has the process call read when it gets to a packet that has just arrived. It drops the packet if the buffer is full.
func (p *process) enqueue(packet []byte, read func(now time.Duration)) {
	c := p.cluster
	s := &p.socket
	cost := bufferCost(packet)
	isFull := s.queued+cost > cmp.Or(c.settings.ReceiveBuffer, defaultReceiveBuffer)
	if isFull && s.queued > 0 {
		c.overflows++
		return
	}

	s.queued += cost
	dequeue := func(now time.Duration) {
		s.queued -= cost
		read(now)
	}
	wait := max(0, s.freeAt-c.Now())
	s.freeAt = c.Now() + wait + packetTime
	if wait == 0 {
		p.deliver(dequeue)
	} else {
		c.After(wait, func() { p.deliver(dequeue) })
	}
}
