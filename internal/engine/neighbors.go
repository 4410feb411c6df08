package engine

import (
	"errors"
	"maps"
	"net/netip"
	"time"

	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
)

// A cluster tries to reconnect to a failed member for a day. If a node of a neighboring cluster gets that address, it has to refuse every
// attempt, which its operator cannot tell from a member with a wrong key. So an address that keeps refusing is dialed only during a part of
// each period. The period follows the wall clock, so that the members pause together. Seeds and silent addresses keep their rate.
const (
	neighborAfter  = 2 * time.Minute // of refusals; a mistake in a key rotation is often undone sooner
	neighborPeriod = 4 * time.Minute
	neighborWindow = 30 * time.Second
)

// neighbors has the failed members' addresses that refuse reconnects. The zero value is empty. The engine's lock guards it.
type neighbors struct {
	byAddr map[netip.AddrPort]neighbor
}

type neighbor struct {
	failedAt     time.Duration // identifies the failure of the member that had the address
	firstRefusal time.Time
}

// mayReconnect reports whether a dial is a push-pull with an address that is no seed.
func mayReconnect(d *swim.Dial) bool { return d.First.Kind == swim.FrameOpen && d.Verify }

// note takes the result of a dial.
func (ns *neighbors) note(view member.View, d *swim.Dial, err error) {
	if !mayReconnect(d) {
		return
	}
	if !errors.As(err, new(*RefusedError)) {
		delete(ns.byAddr, d.To)
		return
	}
	if ns.byAddr == nil {
		ns.byAddr = map[netip.AddrPort]neighbor{}
	}
	if !ns.has(view, d.To) {
		ns.byAddr[d.To] = neighbor{view.Get(view.Whose(d.To)).Since, time.Now()}
		maps.DeleteFunc(ns.byAddr, func(addr netip.AddrPort, _ neighbor) bool { return !ns.has(view, addr) })
	}
}

// has reports whether an address has refused, and no member has been there since.
func (ns *neighbors) has(view member.View, addr netip.AddrPort) bool {
	n, hasRefused := ns.byAddr[addr]
	if !hasRefused {
		return false
	}
	m := view.Get(view.Whose(addr))
	return m.State == member.Dead && m.Since == n.failedAt
}

// disturbsNeighbor reports whether a dial should be left out.
func (e *Engine) disturbsNeighbor(d *swim.Dial) (disturbs bool) {
	now := time.Now()
	if !mayReconnect(d) || now.Sub(now.Truncate(neighborPeriod)) < neighborWindow {
		return false
	}
	e.Read(func(_ time.Duration, n *node.Node) {
		disturbs = e.neighbors.has(n.Core().View(), d.To) && now.Sub(e.neighbors.byAddr[d.To].firstRefusal) > neighborAfter
	})
	return disturbs
}
