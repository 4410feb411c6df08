//go:build linux

package settings

import (
	"fmt"
	"io"
	"net"
	"os"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nekton-go/nekton/transport"
)

// A node is an application: its Config, the Memberlist that was made from that, and its Delegate.
type node struct {
	library
	list
	number  int
	uses    func(*node) library
	row     row
	network *transport.Network

	queue     atomic.Value
	broadcast func(string)
	meta      atomic.Value
	heard     sync.Map     // what the delegates have been told
	states    atomic.Int32 // calls of LocalState
}

func newNode(number int, uses func(*node) library, r row, network *transport.Network) *node {
	n := &node{number: number, uses: uses, row: r, network: network}
	n.library = uses(n)
	n.makeQueue(4)
	n.meta.Store("first")
	n.setBasics()
	if r.sockets {
		with{"ProbeInterval": 400 * ms, "ProbeTimeout": 200 * ms, "GossipInterval": 50 * ms}.set(n)
	}
	if r.config != nil {
		r.config(n)
	}
	return n
}

func (n *node) setBasics() {
	with{
		"Name": "n#", "BindAddr": "10.1.0.#", "BindPort": n.port(),
		"Delegate": n, "Events": n.delegates, "LogOutput": io.Discard, "DNSConfigPath": os.DevNull,
	}.set(n)
}

func (n *node) makeQueue(mult int) {
	q, add := n.newQueue(mult)
	n.queue.Store(q)
	n.broadcast = add
}

func (n *node) port() int                  { return 7000 + n.number }
func (n *node) setting(name string) string { return fmt.Sprint(fieldOf(n.config, name)) }
func (n *node) name() string               { return n.setting("Name") }

// own replaces # with the node's number.
func (n *node) own(s string) string { return strings.ReplaceAll(s, "#", fmt.Sprint(n.number)) }

func (n *node) create() (err error) {
	if !n.row.sockets {
		socket, err := n.network.Listen(net.JoinHostPort(n.setting("BindAddr"), n.setting("BindPort")))
		must(err)
		with{"Transport": n.newWire(socket)}.set(n)
	}
	n.list, err = n.newList()
	if err == nil && n.row.created != nil {
		n.row.created(n)
	}
	return err
}

func (n *node) join(seed *node) error {
	seeds := slices.Clone(n.row.seeds)
	if seeds == nil {
		seeds = []string{seed.LocalNode().Address()}
	}
	for i := range seeds {
		seeds[i] = n.own(seeds[i])
	}
	_, err := n.Join(seeds)
	if err == nil && n.row.joined != nil {
		return n.row.joined(n)
	}
	return err
}

func (n *node) update(meta string, timeout time.Duration) error {
	n.meta.Store(meta)
	return n.UpdateNode(timeout)
}

// sees returns the node's entry for a peer, or nil.
func (n *node) sees(peer *node) member {
	for _, m := range n.Members() {
		if m.String() == peer.name() {
			return m
		}
	}
	return nil
}

func (n *node) seesMeta(peer *node, want string) error {
	return n.until(func() bool {
		m := n.sees(peer)
		return m != nil && string(fieldOf(m, "Meta").Bytes()) == want
	})
}

func (n *node) listsAll() error {
	return n.until(func() bool { return n.NumMembers() == n.row.count() })
}
func (n *node) drops(peer *node) error  { return n.until(func() bool { return n.sees(peer) == nil }) }
func (n *node) hears(what string) error { return n.until(func() bool { return n.hasHeard(what) }) }

func (n *node) until(isDone func() bool) error { return within(n.row.stepTimeout(), isDone) }

func (n *node) hasHeard(what string) bool {
	_, ok := n.heard.Load(what)
	return ok
}

func (n *node) note(format string, args ...any) { n.heard.Store(fmt.Sprintf(format, args...), true) }

func (n *node) NodeMeta(int) []byte               { return []byte(n.meta.Load().(string)) }
func (n *node) MergeRemoteState(b []byte, _ bool) { n.note("%s", b) }
func (n *node) AckPayload() []byte                { return []byte("ack") }

func (n *node) NotifyMsg(b []byte) {
	n.note("%s", b)
	if n.row.notified != nil {
		n.row.notified(n, string(b))
	}
}

func (n *node) GetBroadcasts(overhead, limit int) [][]byte {
	return n.queue.Load().(queue).GetBroadcasts(overhead, limit)
}

func (n *node) LocalState(bool) []byte {
	n.states.Add(1)
	return []byte("state " + n.name())
}

// with names fields of Config and their values.
type with map[string]any

func (w with) set(n *node) {
	for name, value := range w {
		if s, ok := value.(string); ok {
			value = n.own(s)
		}
		field := fieldOf(n.config, name)
		if value == nil {
			field.SetZero()
		} else {
			field.Set(reflect.ValueOf(value).Convert(field.Type()))
		}
	}
}

// on applies the values to one node only.
func (w with) on(number int) func(*node) {
	return func(n *node) {
		if n.number == number {
			w.set(n)
		}
	}
}

func (w with) String() string {
	return strings.TrimSuffix(strings.TrimPrefix(fmt.Sprint(map[string]any(w)), "map["), "]")
}
