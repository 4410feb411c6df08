package node

import (
	"net/netip"
	"time"

	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
)

// The methods below pass an input to the core, for which the other parts need to do nothing. They may be called after the first Open.

// Leave begins a graceful leave. Departed reports its progress.
func (n *Node) Leave(now time.Duration) { n.core.Leave(now) }

// Host gives the addresses of this host: see swim.Core.Host.
func (n *Node) Host(now time.Duration, has []netip.AddrPort) { n.core.Host(now, has) }

// Relocate changes the address that this node advertises.
func (n *Node) Relocate(now time.Duration, to netip.AddrPort) { n.core.Relocate(now, to) }

// Reached gives the local address of a connection: see swim.Core.Reached.
func (n *Node) Reached(now time.Duration, at netip.Addr) { n.core.Reached(now, at) }

// Spoke gives the address from which a member has connected.
func (n *Node) Spoke(name string, from netip.AddrPort) { n.core.Spoke(name, from) }

// TakeForeign returns, once, the latest member at whose address a process of another cluster has answered.
func (n *Node) TakeForeign() (peer probe.Peer, ok bool) { return n.core.TakeForeign() }

// Update changes this node's metadata on memberlist's wire protocol.
func (n *Node) Update(now time.Duration, meta []byte) { n.core.Update(now, meta) }

// News asks for a round of gossip, because the owner has new messages: see Waiting.
func (n *Node) News() { n.core.News() }

// Select restricts the members that are chosen for gossip and push-pulls: see swim.Selection.
func (n *Node) Select(s *swim.Selection) { n.core.Select(s) }

// Answer returns the answer to the first frame of a push-pull, from the current table.
func (n *Node) Answer(open *swim.Frame) swim.Frame { return n.core.Answer(open) }

// SetEncrypted says whether only members with a key are heard.
func (n *Node) SetEncrypted(is bool) {
	if n.open {
		n.core.SetEncrypted(is)
	}
}

// Core is the part of swim.Core that the layers above may use. It has no method that changes the core: every input goes through
// the Node, so that the other parts follow it.
type Core interface {
	View() member.View
	CutOff() bool
	Apart() bool
	Meeting() bool
	Health() int
	Stats() swim.Stats
	Unmet() []swim.Unmet
	Told(name string) bool
	Pinged() time.Duration
	LastAnswer() time.Duration
	RoundTrip(name string) time.Duration
	LastStall() (end, length time.Duration)
	WorstDelay(now time.Duration) time.Duration
}
