package engine

import (
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/nekton-go/nekton/swim/probe"
)

// writes tracks the calls of Program.Send, and infers from them whether the transport is busy. It is safe for concurrent use.
//
// A transport that sends packets over TCP blocks in one of two ways. If all its writers are taken, every call waits, and each further
// packet is dropped or delays the probes. If it waits only for an unreachable host, later calls overtake that one, and gossip to other
// members can go on.
type writes struct {
	mu      sync.Mutex    // guards what follows
	open    []*write      // oldest first
	fastest time.Duration // the duration of the shortest call; zero before the first

	// isShared says that no call overtook the last long one, so addresses seem to share their writers.
	isShared bool

	returned chan struct{} // nil, or closed when the next call returns
}

// A write is a call of Program.Send.
type write struct {
	to        netip.AddrPort
	kind      probe.Kind // zero for gossip
	began     time.Time
	overtaken bool // a later call has returned, so only this address is slow
}

func (w *write) isGossip() bool { return w.kind == 0 }

// A call that takes longWait or more is unlikely to be explained by the scheduler or by the distance of a peer.
const longWait = 100 * time.Millisecond

// begin records the start of a call. Gossip may have to wait: then nothing is recorded, and retry is closed when it may try again.
func (ws *writes) begin(w *write) (retry <-chan struct{}) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if w.isGossip() && ws.holdsGossipLocked() {
		if ws.returned == nil {
			ws.returned = make(chan struct{})
		}
		return ws.returned
	}
	w.began = time.Now()
	w.overtaken = slices.ContainsFunc(ws.open, func(o *write) bool { return o.to == w.to && o.overtaken })
	ws.open = append(ws.open, w)
	return nil
}

// end records that a call has returned.
func (ws *writes) end(w *write) {
	ws.mu.Lock()
	defer ws.mu.Unlock()

	took := max(time.Since(w.began), 1)
	if ws.fastest == 0 || took < ws.fastest {
		ws.fastest = took
	}
	if took >= longWait && ws.isBlockedLocked(w) {
		ws.isShared = !w.overtaken
	}

	for _, o := range ws.open {
		o.overtaken = o.overtaken || o.began.Before(w.began)
	}
	ws.open = slices.DeleteFunc(ws.open, func(o *write) bool {
		isOutdated := o.to == w.to && o.began.Before(w.began) // one call hangs, but its address works again
		return o == w || isOutdated
	})

	if ws.returned != nil {
		close(ws.returned)
		ws.returned = nil
	}
}

// takesGossip reports whether to make a gossip packet for an address.
func (ws *writes) takesGossip(to netip.AddrPort) bool {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	isSlow := slices.ContainsFunc(ws.open, func(o *write) bool { return o.to == to && ws.isBlockedLocked(o) })
	return !isSlow && !ws.holdsGossipLocked()
}

// isPingQueued reports whether a ping to an address waits in a busy transport. Another one would arrive no sooner, and if the host is
// gone, each would take a writer for a whole timeout.
func (ws *writes) isPingQueued(to netip.AddrPort) bool {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	return slices.ContainsFunc(ws.backlogLocked(), func(o *write) bool {
		return o.to == to && o.kind == probe.Ping && time.Since(o.began) >= longWait
	})
}

// holdsGossipLocked reports whether gossip has to wait. Gossip may keep one call in a busy transport, or probes could starve it.
func (ws *writes) holdsGossipLocked() bool {
	return slices.ContainsFunc(ws.backlogLocked(), (*write).isGossip)
}

// backlogLocked returns the calls that wait because the transport is busy. A single slow address does not show that by itself.
func (ws *writes) backlogLocked() (backlog []*write) {
	isBusy := ws.isShared
	for _, w := range ws.open {
		if ws.isBlockedLocked(w) && !w.overtaken {
			backlog = append(backlog, w)
			isBusy = isBusy || w.to != backlog[0].to
		}
	}
	if !isBusy {
		return nil
	}
	return backlog
}

// isBlockedLocked reports whether a call takes much longer than the transport needs, which may be a round trip. With a fast transport, a
// blocked call is detected before the next packet of a round.
func (ws *writes) isBlockedLocked(w *write) bool {
	return time.Since(w.began) >= 2*ws.fastest+packetSpacing/2
}
