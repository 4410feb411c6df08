package congestion

import (
	"io"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/nekton-go/nekton/bench/internal/wire"
	"github.com/nekton-go/nekton/internal/engine/carrier"
	"github.com/nekton-go/nekton/internal/test/storm"
	dropin "github.com/nekton-go/nekton/memberlist"
)

// A reporter is an EventDelegate of the library whose Node is N.
type reporter[N any] struct {
	storm.Setup
	nameOf func(*N) string
}

func (r reporter[N]) NotifyJoin(n *N)  { r.Report(r.nameOf(n), false) }
func (r reporter[N]) NotifyLeave(n *N) { r.Report(r.nameOf(n), true) }
func (r reporter[N]) NotifyUpdate(*N)  {}

// A list is a node of either library.
type list interface {
	Join(addrs []string) (int, error)
	Shutdown() error
}

func join(l list, s storm.Setup) (stop func(), err error) {
	if s.Index > 0 {
		_, err = l.Join(s.Seeds()[:min(s.Index, len(s.Seeds()))])
	}
	return func() { _ = l.Shutdown() }, err
}

// original is hashicorp/memberlist.
func original(newConfig func() *memberlist.Config) storm.Library {
	start := func(s storm.Setup) (func(), error) {
		socket, err := carrier.Listen(s.Network, ":7946")
		if err != nil {
			return nil, err
		}
		c := newConfig()
		c.Name, c.Transport, c.LogOutput = s.Names[s.Index], wire.New[memberlist.Packet](socket), io.Discard
		c.EnableCompression = false // it would take most of the CPU time, and saves no packet
		c.Events = reporter[memberlist.Node]{s, func(n *memberlist.Node) string { return n.Name }}
		l, err := memberlist.Create(c)
		if err != nil {
			return nil, err
		}
		return join(l, s)
	}
	return storm.Library{Period: newConfig().ProbeInterval, Start: start}
}

func dropIn() storm.Library {
	start := func(s storm.Setup) (func(), error) {
		socket, err := carrier.Listen(s.Network, ":7946")
		if err != nil {
			return nil, err
		}
		c := dropin.DefaultLANConfig()
		c.Name, c.Transport, c.LogOutput = s.Names[s.Index], wire.New[dropin.Packet](socket), io.Discard
		c.EnableCompression = false
		c.Events = reporter[dropin.Node]{s, func(n *dropin.Node) string { return n.Name }}
		l, err := dropin.Create(c)
		if err != nil {
			return nil, err
		}
		return join(l, s)
	}
	return storm.Library{Period: time.Second, Start: start}
}
