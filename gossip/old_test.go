package gossip_test

import (
	"cmp"
	"context"
	"log/slog"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/encoding/gobwire"
	"github.com/nekton-go/nekton/internal/engine"
	"github.com/nekton-go/nekton/internal/engine/carrier"
	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/internal/wire/seal"
	"github.com/nekton-go/nekton/internal/wire/wirev1"
	"github.com/nekton-go/nekton/transport"
	"github.com/nekton-go/nekton/types"
)

// An original imitates a node of libopenstorage/gossip, which speaks only memberlist's wire protocol. It sends the rows of all nodes in
// each push-pull, and keeps the row with the later time. It puts the current time on a peer's row when it creates the row, and when the
// peer joins or departs, so it can spread empty and outdated values.
type original struct {
	*engine.Engine
	id string

	mu     sync.Mutex
	values types.NodeInfoMap
}

func (w *world) original(id string, seeds ...string) *original {
	w.Helper()
	sockets, err := w.network.Listen(at(id))
	if err != nil {
		w.Fatal(err)
	}
	o := newOriginal(w.T, sockets, types.NodeMetaInfo{Id: types.NodeId(id), GossipVersion: w.version, ClusterId: "cluster"}, usual())
	o.set("from", id)
	var addrs []netip.AddrPort
	for _, seed := range seeds {
		addrs = append(addrs, netip.MustParseAddrPort(at(seed)))
	}
	o.join(addrs)
	return o
}

// launchOriginal starts an original that has all nodes of the cluster as its seeds.
func (s *sites) launchOriginal(name string) *original {
	sockets, err := carrier.Listen(s.Host(name), s.resolve(name).String())
	s.must(err)
	meta := types.NodeMetaInfo{Id: types.NodeId(name), GossipVersion: types.DEFAULT_GOSSIP_VERSION}
	o := newOriginal(s.T, sockets, meta, s.intervals())
	var seeds []netip.AddrPort
	for id := range s.cluster {
		o.touch(id)
		seeds = append(seeds, s.resolve(string(id)))
	}
	o.join(seeds)
	return o
}

func (s *sites) resolve(host string) netip.AddrPort {
	addrs, err := carrier.LookUp(s.Context(), s.Host(host), host+":"+carrier.DefaultPort)
	s.must(err)
	return addrs[0]
}

func (s *sites) intervals() types.GossipIntervals {
	i := usual()
	i.ProbeInterval = cmp.Or(s.config.ProbeInterval, i.ProbeInterval)
	i.GossipInterval = cmp.Or(s.config.GossipInterval, i.GossipInterval)
	return i
}

func newOriginal(t *testing.T, sockets transport.Transport, info types.NodeMetaInfo, intervals types.GossipIntervals) *original {
	t.Helper()
	o := &original{id: string(info.Id), values: types.NodeInfoMap{}}
	o.touch(info.Id)
	meta, err := gobwire.EncodeMeta(gobwire.Meta{NodeMetaInfo: info})
	if err != nil {
		t.Fatal(err)
	}
	protocol := node.Protocol(intervals)
	protocol.HealInterval = time.Hour // the original does not heal partitions
	n, err := node.New(node.Config{Name: o.id + info.GossipVersion, Suffix: info.GossipVersion, Meta: meta, Protocol: protocol})
	if err != nil {
		t.Fatal(err)
	}
	layer, err := seal.V1(seal.Config{})
	if err != nil {
		t.Fatal(err)
	}
	o.Engine = engine.New(n, engine.Config{
		Transport: sockets, Advertise: sockets.LocalAddr(), Layer: layer, Wire: wirev1.Wire{}, Logger: slog.New(slog.DiscardHandler),
		Follow: o.follow, Tried: func(netip.AddrPort, error) {},
		Program: engine.Program{State: o.state, Merge: o.merge},
	})
	o.Run()
	t.Cleanup(func() { _ = o.Close(false) })
	return o
}

func (o *original) join(seeds []netip.AddrPort) {
	o.Do(func(now time.Duration, n *node.Node) { n.Join(now, seeds) })
}

// stop ends the process, like the method Stop of a node.
func (o *original) stop(leaveTimeout time.Duration) {
	if leaveTimeout > 0 {
		ctx, cancel := context.WithTimeout(context.Background(), leaveTimeout)
		defer cancel()
		o.Leave(ctx)
	}
	_ = o.Close(false)
}

func (o *original) follow(_ time.Duration, n *node.Node, events []node.Event) {
	for _, e := range events {
		if e.Kind == node.Changed && e.Change.Was.Live() != e.Change.Member.State.Live() {
			o.touch(n.ID(e.Name))
		}
	}
}

func (o *original) touch(id types.NodeId) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.values[id] = types.NodeInfo{Id: id, LastUpdateTs: time.Now(), Value: o.values[id].Value}
}

func (o *original) set(key types.StoreKey, value any) {
	o.mu.Lock()
	defer o.mu.Unlock()
	info := o.values[types.NodeId(o.id)]
	if info.Value == nil {
		info = types.NodeInfo{Id: types.NodeId(o.id), Value: types.StoreMap{}}
	}
	info.Value[key] = value
	o.values[info.Id] = info
}

func (o *original) state(bool) []byte {
	o.mu.Lock()
	defer o.mu.Unlock()
	own := o.values[types.NodeId(o.id)]
	own.LastUpdateTs = time.Now()
	o.values[own.Id] = own
	b, err := gobwire.EncodeState(o.values)
	if err != nil {
		panic(err)
	}
	return b
}

func (o *original) merge(state []byte, join bool) {
	nodes, err := gobwire.DecodeState(state, 1<<30)
	if err != nil {
		panic(err)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	for id, info := range nodes {
		if id != types.NodeId(o.id) && !join && info.LastUpdateTs.After(o.values[id].LastUpdateTs) {
			o.values[id] = info
		}
	}
}

func (o *original) value(of string, key types.StoreKey) any {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.values[types.NodeId(of)].Value[key]
}

// members returns the names of the members that it holds alive, itself included.
func (o *original) members() (names []string) {
	o.Do(func(_ time.Duration, n *node.Node) {
		for m := range n.Core().View().All() {
			if m.State.Live() {
				names = append(names, m.Name)
			}
		}
	})
	return names
}
