package engine

import (
	"time"

	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/probe"
)

// Program.Send may block. While it does (writes.go), gossip stays in the queues of the node and of the application, where it keeps its
// retransmissions, and newer updates replace older ones. A queue of packets would do neither. Probes go to the transport at once.

// maxSending limits the packets that are in flight in Program.Send. Further packets are dropped, as on a congested network.
const maxSending = 1 << 10

// packetSpacing separates the packets of a gossip round for Program.Send. Some transports have a single writer, and drop what arrives while
// it is busy.
const packetSpacing = time.Millisecond

// A throttledWire leaves no room in a gossip packet that the transport would not take. The packet stays empty, and is not sent.
type throttledWire struct {
	node.Wire
	writes *writes
	budget int // the maximum size of a packet, in bytes
}

func (w throttledWire) PacketSize(p *swim.Packet) int {
	if isGossip(*p) && !w.writes.takesGossip(p.To.Addr) {
		return w.budget
	}
	return w.Wire.PacketSize(p)
}

// wireForNode returns the wire by which the node sizes its packets.
func (e *Engine) wireForNode() node.Wire {
	if e.cfg.Send == nil {
		return e.cfg.Wire
	}
	return throttledWire{e.cfg.Wire, &e.program.writes, e.node.Protocol().Budget}
}

// sendThroughProgram passes a packet to Program.Send after a delay. It does not wait, so that the caller can go on answering pings.
func (e *Engine) sendThroughProgram(packet []byte, to probe.Peer, kind probe.Kind, delay time.Duration) {
	isSurplus := kind == probe.Ping && e.program.writes.isPingQueued(to.Addr)
	if isSurplus || e.program.sending.Load() >= maxSending {
		if e.pace.Due("busy transport") {
			e.cfg.Logger.Warn("nekton: dropping packets because writes to Config.Transport block; it may be waiting for unreachable hosts")
		}
		return
	}

	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed {
		return
	}

	e.program.sending.Add(1)
	e.group.Go(func() {
		defer e.program.sending.Add(-1)
		w := &write{to: to.Addr, kind: kind}
		began := e.beginWrite(w, delay)
		if began {
			defer e.program.writes.end(w)
			e.logSendError(e.cfg.Send(packet, to), to)
		}
	})
}

// beginWrite waits until a write may begin, and returns false if the engine is closed first.
func (e *Engine) beginWrite(w *write, delay time.Duration) bool {
	for {
		// The delay applies after each wait too, because a wait ends for the whole round at once.
		time.Sleep(delay)
		retry := e.program.writes.begin(w)
		if retry == nil {
			return true
		}
		select {
		case <-retry:
		case <-e.ctx.Done():
			return false
		}
	}
}
