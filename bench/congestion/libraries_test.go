package congestion

import (
	"io"
	"sync/atomic"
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

// A meta is a Delegate of either library that has only metadata.
type meta struct{ value atomic.Pointer[[]byte] }

func (m *meta) NodeMeta(int) []byte {
	if value := m.value.Load(); value != nil {
		return *value
	}
	return nil
}

func (*meta) NotifyMsg([]byte)                {}
func (*meta) GetBroadcasts(int, int) [][]byte { return nil }
func (*meta) LocalState(bool) []byte          { return nil }
func (*meta) MergeRemoteState([]byte, bool)   {}

// A list is a node of either library.
type list interface {
	Join(addrs []string) (int, error)
	UpdateNode(timeout time.Duration) error
	Shutdown() error
}

func join(l list, m *meta, s storm.Setup) (stop func(), err error) {
	s.KeepChanging(func(value string) {
		bytes := []byte(value)
		m.value.Store(&bytes)
		_ = l.UpdateNode(time.Millisecond) // it only stops waiting for the gossip
	})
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
		m := new(meta)
		c.Delegate = m
		l, err := memberlist.Create(c)
		if err != nil {
			return nil, err
		}
		return join(l, m, s)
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
		m := new(meta)
		c.Delegate = m
		l, err := dropin.Create(c)
		if err != nil {
			return nil, err
		}
		return join(l, m, s)
	}
	return storm.Library{Period: time.Second, Start: start}
}
