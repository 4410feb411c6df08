package engine

import (
	"errors"
	"net/netip"
	"slices"
	"sync"
)

// tcpPings limits the connections that carry pings, so that members that never respond cannot take all outbound slots. The pings to such a
// member pile up until they time out. So once half of the slots are taken, one address may hold at most a quarter as many as are still
// free. That leaves a few for each reachable member, whose pings overlap too. It is safe for concurrent use.
type tcpPings struct {
	mu   sync.Mutex       // guards open
	open []netip.AddrPort // the address of each open connection
}

const maxTCPPings = 64

var errTooManyPings = errors.New("too many pings over TCP are unanswered")

// admit reports whether a ping may go to an address. If so, release has to follow.
func (p *tcpPings) admit(to netip.AddrPort) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	held := 0
	for _, addr := range p.open {
		if addr == to {
			held++
		}
	}

	free := maxTCPPings - len(p.open)
	if free <= maxTCPPings/2 && 4*held >= free {
		return false
	}
	p.open = append(p.open, to)
	return true
}

func (p *tcpPings) release(to netip.AddrPort) {
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.Index(p.open, to)
	p.open = slices.Delete(p.open, i, i+1)
}
