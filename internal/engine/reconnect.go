package engine

import (
	"errors"
	"maps"
	"net/netip"
	"time"

	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/internal/wire/seal"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
)

// A cluster tries to reconnect to a failed member for a day. If a node of a neighboring cluster gets that address, it has to refuse every
// attempt, which its operator cannot tell from a member with a wrong key. So an address that keeps refusing is dialed only during a part of
// each period. The period follows the wall clock, so that the members pause together. Seeds and silent addresses keep their rate.
//
// A member with a wrong key refuses too, and has to be found as soon as the mistake is undone. So there is no pause for a member whose own
// packets had the wrong key when it failed, because a neighbor sends no packets. A change of this node's keys ends all pauses.
//
// The rule has two limits. A member that was killed and restarted with a wrong key looks like a neighbor: if it is corrected while none of
// its seeds is running, it waits for up to neighborPeriod. And each member has to be refused once before it pauses, which takes over ten
// minutes from about 80 members on.
const (
	// The pauses begin once an address has been refusing for neighborAfter. It is then dialed only in the first neighborWindow of each
	// neighborPeriod.
	neighborAfter  = 2 * time.Minute
	neighborPeriod = 4 * time.Minute
	neighborWindow = 30 * time.Second
)

// neighbors has the failed members' addresses that refuse reconnects. The zero value is empty. The engine's lock guards it.
type neighbors struct {
	byAddr map[netip.AddrPort]neighbor

	// mismatches has the time of the latest packet with a wrong key from the address of each member.
	mismatches map[netip.AddrPort]time.Duration
}

type neighbor struct {
	failedAt     time.Duration   // identifies the failure of the member that had the address
	keys         seal.KeysDigest // this node's keys, which were refused
	firstRefusal time.Time
}

// mayReconnect reports whether a dial is a push-pull with an address that is no seed.
func mayReconnect(d *swim.Dial) bool { return d.First.Kind == swim.FrameOpen && d.Verify }

// note records the result of a dial.
func (ns *neighbors) note(view member.View, layer seal.Layer, d *swim.Dial, err error) {
	if !mayReconnect(d) {
		return
	}
	if !errors.As(err, new(*RefusedError)) {
		delete(ns.byAddr, d.To)
		delete(ns.mismatches, d.To)
		return
	}

	if ns.byAddr == nil {
		ns.byAddr = map[netip.AddrPort]neighbor{}
	}
	keys := layer.KeysDigest()
	if !ns.has(view, keys, d.To) {
		ns.byAddr[d.To] = neighbor{view.Get(view.NameAt(d.To)).Since, keys, time.Now()}
		maps.DeleteFunc(ns.byAddr, func(addr netip.AddrPort, _ neighbor) bool { return !ns.has(view, keys, addr) })
	}
}

// has reports whether an address has refused these keys, and no member has been there since.
func (ns *neighbors) has(view member.View, keys seal.KeysDigest, addr netip.AddrPort) bool {
	n, hasRefused := ns.byAddr[addr]
	if !hasRefused || n.keys != keys {
		return false
	}
	m := view.Get(view.NameAt(addr))
	return m.State == member.Dead && m.Since == n.failedAt && !ns.failedForItsKey(m)
}

// failedForItsKey reports whether a failed member has sent a packet with a wrong key shortly before its failure, or since.
func (ns *neighbors) failedForItsKey(m member.Member) bool {
	at, hasSent := ns.mismatches[m.Addr]
	return hasSent && at > m.Since-neighborAfter
}

// noteKeyMismatch records a dropped packet if it came from a member's address, and the keys were the reason.
func (e *Engine) noteKeyMismatch(why seal.Drop, from netip.AddrPort) {
	if why != seal.DropKey && why != seal.DropNoKeys && why != seal.DropUnauthenticated {
		return
	}
	e.Read(func(now time.Duration, n *node.Node) {
		ns := &e.neighbors
		view := n.Core().View()
		if view.NameAt(from) == "" {
			return
		}

		if ns.mismatches == nil {
			ns.mismatches = map[netip.AddrPort]time.Duration{}
		}
		if _, isRepeat := ns.mismatches[from]; !isRepeat {
			maps.DeleteFunc(ns.mismatches, func(addr netip.AddrPort, _ time.Duration) bool { return view.NameAt(addr) == "" })
		}
		ns.mismatches[from] = now
	})
}

// disturbsNeighbor reports whether a dial should be skipped, because its address keeps refusing and is in a pause.
func (e *Engine) disturbsNeighbor(d *swim.Dial) (disturbs bool) {
	now := time.Now()
	if !mayReconnect(d) || now.Sub(now.Truncate(neighborPeriod)) < neighborWindow {
		return false
	}
	keys := e.cfg.Layer.KeysDigest()
	e.Read(func(_ time.Duration, n *node.Node) {
		disturbs = e.neighbors.has(n.Core().View(), keys, d.To) && now.Sub(e.neighbors.byAddr[d.To].firstRefusal) > neighborAfter
	})
	return disturbs
}
