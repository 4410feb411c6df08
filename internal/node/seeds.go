package node

import (
	"net/netip"
	"slices"
	"time"

	"github.com/nekton-go/nekton/swim"
)

// Join passes the addresses of the seeds to the core.
func (n *Node) Join(now time.Duration, addrs []netip.AddrPort) {
	if n.open {
		addrs = slices.Clone(addrs)
		slices.SortFunc(addrs, netip.AddrPort.Compare)
		n.core.Join(now, slices.Compact(addrs))
	}
}

// DistrustSeeds says which seed addresses may belong to another cluster by now. The node still dials them, but accepts only a process that
// shares a member with it, or has the name of the member that was there. Each call replaces the previous one. It must not be called on
// memberlist's wire protocol, which cannot verify a push-pull.
func (n *Node) DistrustSeeds(addrs []netip.AddrPort) { n.distrustedSeeds = addrs }

// verifyDistrustedSeeds makes the push-pulls with those addresses check their peer, as swim/foreign.go describes.
func (n *Node) verifyDistrustedSeeds(r *swim.Ready) {
	for i := range r.Dials {
		if d := &r.Dials[i]; d.First.Kind == swim.FrameOpen && slices.Contains(n.distrustedSeeds, d.To) {
			d.Verify = true
			d.Strict = true
			d.First.Join = false // the peer would merge a join before this node has checked it
		}
	}
}
