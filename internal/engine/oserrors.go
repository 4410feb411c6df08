package engine

import (
	"errors"
	"net"
	"sync"
	"time"

	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/transport"
)

// logSendError logs why a packet could not be sent, and warns if that keeps happening.
func (e *Engine) logSendError(err error, to probe.Peer) {
	if err == nil || errors.Is(err, net.ErrClosed) {
		return
	}
	e.cfg.Logger.Debug("nekton: cannot send a UDP packet", "member", to.Name, "addr", to.Addr, "error", err)
	if !e.IsMemberHost(to.Addr.Addr()) {
		return // any host can name an unreachable address, and a joining node that does so has a warning of its own
	}

	isLasting := e.failedSends.note()
	if isLasting && e.pace.Due("failed sends") {
		e.cfg.Logger.Warn("nekton: sending UDP packets keeps failing", "member", to.Name, "addr", to.Addr, "error", err)
	}
}

// lastingSendFailures is in how many different seconds sends must fail to cause a warning.
const lastingSendFailures = 5

// failedSends tells a lasting fault from a brief one. Sends that succeed prove nothing, since a fault such as a full neighbor table affects
// only some peers. It is safe for concurrent use.
type failedSends struct {
	mu sync.Mutex // guards what follows

	// seconds counts the seconds with a failure since the last pause of forgetSymptomAfter. latest is when the last of them began.
	seconds int
	latest  time.Time
}

// note records a failure, and reports whether the fault is a lasting one.
func (f *failedSends) note() (isLasting bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	pause := time.Since(f.latest)
	if pause > forgetSymptomAfter {
		f.seconds = 0
	}
	if pause >= time.Second {
		f.seconds++
		f.latest = time.Now()
	}
	return f.seconds >= lastingSendFailures
}

// warnOfForeignProcess logs a process of another cluster at a former member's address.
func (e *Engine) warnOfForeignProcess(peer probe.Peer) {
	if !e.pace.Due("foreign") {
		return
	}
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

// warnOfFailedOpens logs new failures to open or accept TCP connections.
func (e *Engine) warnOfFailedOpens() {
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
