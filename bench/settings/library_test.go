//go:build linux

package settings

import (
	"io"
	"log"
	"net"
	"reflect"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/nekton-go/nekton/bench/internal/wire"
	dropin "github.com/nekton-go/nekton/memberlist"
	"github.com/nekton-go/nekton/transport"
)

// One program has both libraries, whose types differ. This file hides the types, but copies no Config and no *Node, since applications
// rely on their identity.

// A library is what a node needs of either package. Values of type any are for the fields of its Config.
type library struct {
	config       any
	delegates    any
	newList      func() (list, error)
	newQueue     func(mult int) (q queue, add func(string))
	nilQueue     queue
	newKeyring   func() keyring
	newWire      func(transport.Transport) any
	netTransport func(addrs ...string) (any, error)
	parseCIDRs   func([]string) ([]net.IPNet, error)
}

type queue interface {
	GetBroadcasts(overhead, limit int) [][]byte
}

type keyring interface{ AddKey([]byte) error }

func original(n *node) library {
	c := memberlist.DefaultLANConfig()
	return library{
		config:    c,
		delegates: delegates[memberlist.Node]{n},
		newList: func() (list, error) {
			m, err := memberlist.Create(c)
			return adapter[memberlist.Node]{m}, err
		},
		newQueue: func(mult int) (queue, func(string)) {
			q := &memberlist.TransmitLimitedQueue{RetransmitMult: mult, NumNodes: n.row.count}
			return q, func(s string) { q.QueueBroadcast(text[memberlist.Broadcast](s)) }
		},
		nilQueue:   (*memberlist.TransmitLimitedQueue)(nil),
		newKeyring: func() keyring { return new(memberlist.Keyring) },
		newWire:    func(socket transport.Transport) any { return wire.New[memberlist.Packet](socket) },
		netTransport: func(addrs ...string) (any, error) {
			return memberlist.NewNetTransport(&memberlist.NetTransportConfig{BindAddrs: addrs, Logger: log.New(io.Discard, "", 0)})
		},
		parseCIDRs: memberlist.ParseCIDRs,
	}
}

func dropIn(n *node) library {
	c := dropin.DefaultLANConfig()
	return library{
		config:    c,
		delegates: delegates[dropin.Node]{n},
		newList: func() (list, error) {
			m, err := dropin.Create(c)
			return adapter[dropin.Node]{m}, err
		},
		newQueue: func(mult int) (queue, func(string)) {
			q := &dropin.TransmitLimitedQueue{RetransmitMult: mult, NumNodes: n.row.count}
			return q, func(s string) { q.QueueBroadcast(text[dropin.Broadcast](s)) }
		},
		nilQueue:   (*dropin.TransmitLimitedQueue)(nil),
		newKeyring: func() keyring { return new(dropin.Keyring) },
		newWire:    func(socket transport.Transport) any { return wire.New[dropin.Packet](socket) },
		netTransport: func(addrs ...string) (any, error) {
			return dropin.NewNetTransport(&dropin.NetTransportConfig{BindAddrs: addrs})
		},
		parseCIDRs: dropin.ParseCIDRs,
	}
}

// fieldOf returns a field of the struct that p points to.
func fieldOf(p any, name string) reflect.Value { return reflect.ValueOf(p).Elem().FieldByName(name) }

// A member is a *Node of either library. Two members are equal if they are the same pointer.
type member interface {
	String() string
	Address() string
}

// untyped has the methods of Memberlist that name no type of its package.
type untyped interface {
	Join(seeds []string) (int, error)
	NumMembers() int
	UpdateNode(timeout time.Duration) error
	Ping(name string, addr net.Addr) (time.Duration, error)
	Leave(timeout time.Duration) error
	Shutdown() error
}

// A listOf is a Memberlist whose nodes have the type M.
type listOf[M any] interface {
	untyped
	Members() []M
	LocalNode() M
	SendBestEffort(to M, message []byte) error
	SendReliable(to M, message []byte) error
}

type list = listOf[member]

// An adapter is the list of the library whose Node is N.
type adapter[N any] struct{ listOf[*N] }

func (a adapter[N]) LocalNode() member { return any(a.listOf.LocalNode()).(member) }

func (a adapter[N]) Members() (members []member) {
	for _, m := range a.listOf.Members() {
		members = append(members, any(m).(member))
	}
	return members
}

func (a adapter[N]) SendBestEffort(to member, b []byte) error {
	return a.listOf.SendBestEffort(a.target(to), b)
}
func (a adapter[N]) SendReliable(to member, b []byte) error {
	return a.listOf.SendReliable(a.target(to), b)
}

// target addresses a member that may come from the other library.
func (adapter[N]) target(m member) *N {
	to := new(N)
	for _, name := range []string{"Name", "Addr", "Port"} {
		fieldOf(to, name).Set(fieldOf(m, name))
	}
	return to
}

// delegates adds the methods that name a library's Node to those of a node.
type delegates[N any] struct{ *node }

func (d delegates[N]) NotifyJoin(m *N)        { d.note("join %v", m) }
func (d delegates[N]) NotifyUpdate(m *N)      { d.note("update %s", any(m).(member).Address()) }
func (d delegates[N]) NotifyLeave(*N)         { d.note("leave") }
func (d delegates[N]) NotifyConflict(_, _ *N) { d.note("conflict") }
func (d delegates[N]) NotifyAlive(m *N) error { d.note("alive %v", m); return nil }
func (d delegates[N]) NotifyMerge([]*N) error { d.note("merge"); return nil }

func (d delegates[N]) NotifyPingComplete(_ *N, _ time.Duration, payload []byte) {
	d.note("%s", payload)
}

// A text is a broadcast of the library whose Broadcast is B.
type text[B any] string

func (t text[B]) Invalidates(B) bool { return false }
func (t text[B]) Message() []byte    { return []byte(t) }
func (t text[B]) Finished()          {}
