package engine

import (
	"errors"
	"net"

	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/transport"
)

// logSendError logs why a packet could not be sent.
func (e *Engine) logSendError(err error, to probe.Peer) {
	if err != nil && !errors.Is(err, net.ErrClosed) {
		e.cfg.Logger.Debug("nekton: cannot send a UDP packet", "member", to.Name, "addr", to.Addr, "error", err)
	}
}

// checkSystem warns, at a limited rate, of problems that last until an operator fixes them: a process of another cluster at a former
// member's address, and failures to open or accept TCP connections.
func (e *Engine) checkSystem() {
	e.mu.Lock()
	peer, found := e.node.TakeForeign()
	e.mu.Unlock()
	if found && e.pace.Due("foreign") {
		var message string
		switch {
		case e.cfg.Wire.Memberlist():
			message = "nekton: ignoring a process of another cluster at the address of a former member; set Config.Label"
		case e.cfg.IsClusterSet:
			message = "nekton: ignoring a process of another cluster at the address of a former member, or a renamed seed for up to a minute"
		default:
			message = "nekton: ignoring a process of another cluster at the address of a former member, or a renamed seed for up to a minute; " +
				"if clusters share addresses, set Config.Cluster"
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
