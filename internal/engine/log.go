package engine

import (
	"errors"
	"net"
	"net/netip"

	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/transport"
)

// logSendError logs why a packet could not be sent.
func (e *Engine) logSendError(err error, to probe.Peer) {
	if err != nil && !errors.Is(err, net.ErrClosed) {
		e.cfg.Logger.Debug("nekton: cannot send a UDP packet", "member", to.Name, "addr", to.Addr, "error", err)
	}
}

// errStalled means that a connection opened, and then timed out.
var errStalled = errors.New("TCP connection stalled")

// warnOfStall finds out in the background why a connection has stalled, at most once a minute. A pause of either process, overload and a
// partition stall connections too, so it logs only a cause that a path test confirms.
func (e *Engine) warnOfStall(at netip.AddrPort) {
	if !e.pace.Due("stall") {
		return
	}
	e.mu.Lock()
	view := e.node.Core().View()
	m := view.Get(view.Whose(at))
	e.mu.Unlock()
	m.Addr = at
	if e.cfg.Inspector == nil {
		e.cfg.Logger.Warn("nekton: TCP connection timed out after connect", "addr", at, "member", m.Name)
		return
	}
	e.streams.Run(func() {
		switch path, connected := e.cfg.Inspector.TestPath(e.life, &m); {
		case e.life.Err() != nil:
		case path == report.NoLong:
			e.cfg.Logger.Warn("nekton: TCP connection stalled, and only small packets reach the member; check for an MTU black hole",
				"addr", at, "member", m.Name)
		case path == report.Hanging:
			e.cfg.Logger.Warn("nekton: TCP connection timed out after connect; the peer may be hung or paused", "addr", at, "member", m.Name)
		case path == report.NoStreams && connected:
			e.cfg.Logger.Warn("nekton: member responds over UDP but not on open TCP connections; it may be out of file descriptors",
				"addr", at, "member", m.Name)
		}
	})
}

// checkSystem logs the problems around this node that last until an operator fixes them.
func (e *Engine) checkSystem() {
	e.mu.Lock()
	peer, found := e.node.TakeForeign()
	e.mu.Unlock()
	if found && e.pace.Due("foreign") {
		message := "nekton: ignoring a process of another cluster at the address of a former member; set Config.Cluster"
		if e.cfg.Wire.Memberlist() {
			message = "nekton: ignoring a process of another cluster at the address of a former member; set Config.Label"
		}
		e.cfg.Logger.Warn(message, "addr", peer.Addr, "name", peer.Name)
	}
	t := e.Traffic()
	before := e.failedOpens.Swap(t.StreamsFailed)
	if t.StreamsFailed <= before {
		return
	}
	message := "nekton: cannot accept TCP connections"
	switch {
	case errors.Is(t.Failure, transport.ErrListenerLost):
		message = "nekton: lost the TCP listener"
	case transport.IsExhausted(t.Failure):
		message = "nekton: cannot open or accept TCP connections; check the limit of open files (ulimit -n)"
	}
	if e.pace.Due(message) {
		e.cfg.Logger.Warn(message, "error", t.Failure)
	}
}
