package node

import (
	"net/netip"
	"time"

	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
)

// coreInputs are the inputs of swim.Core for which the other parts need to do nothing. The Node embeds them, so they may be called after
// the first Open.
type coreInputs interface {
	Leave(now time.Duration) // Node.Departed reports its progress
	Host(now time.Duration, has []netip.AddrPort)
	Relocate(now time.Duration, to netip.AddrPort)
	Reached(now time.Duration, at netip.Addr)
	Spoke(name string, from netip.AddrPort)
	TakeForeign() (peer probe.Peer, ok bool)
	Update(now time.Duration, meta []byte)
	News() // see Node.Waiting
	Select(s *swim.Selection)
	Answer(open *swim.Frame) swim.Frame
	SetEncrypted(is bool)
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
