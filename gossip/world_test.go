//go:build go1.25

package gossip_test

import (
	"errors"
	"log/slog"
	"maps"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/internal/encoding/gobwire"
	"github.com/nekton-go/nekton/internal/engine"
	"github.com/nekton-go/nekton/internal/leak"
	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/internal/seal"
	"github.com/nekton-go/nekton/internal/wirev1"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/transport"
	"github.com/nekton-go/nekton/types"
)

func TestMain(m *testing.M) { leak.Main(m) }

// usual are the intervals that programs of libopenstorage/gossip have.
func usual() types.GossipIntervals {
	return types.GossipIntervals{
		GossipInterval: types.DEFAULT_GOSSIP_INTERVAL, PushPullInterval: types.DEFAULT_PUSH_PULL_INTERVAL,
		ProbeInterval: types.DEFAULT_PROBE_INTERVAL, ProbeTimeout: types.DEFAULT_PROBE_TIMEOUT,
		QuorumTimeout: types.DEFAULT_QUORUM_TIMEOUT, SuspicionMult: types.DEFAULT_SUSPICION_MULTIPLIER,
	}
}

// A world is a cluster on a network in memory, in virtual time. Node "3" lives at 10.0.0.3.
type world struct {
	*testing.T
	network *transport.Network
	version string
	domains map[string]string // of nodes
	guests  string            // ids of those without a vote
	config  types.GossipStartConfiguration
	nodes   map[string]gossip.Gossiper
	old     atomic.Int64 // packets that they have sent on memberlist's wire
}

func play(t *testing.T, f func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{T: t, network: transport.NewNetwork(), version: types.GOSSIP_VERSION_2, nodes: map[string]gossip.Gossiper{}}
		f(w)
		for _, g := range w.nodes {
			_ = g.Stop(0)
		}
	})
}

func at(id string) string { return "10.0.0." + id + ":9002" }

// make makes a node that is not started.
func (w *world) make(id string) gossip.Gossiper { return w.makeAt(at(id), id) }

func (w *world) makeAt(addr, id string) gossip.Gossiper {
	g := gossip.On(w.network, gossip.New(addr, types.NodeId(id), 1, usual(), w.version, "cluster", w.domains[id]), &w.old)
	w.nodes[id] = g
	return g
}

// seeds returns a configuration for Start, with the addresses of some nodes.
func (w *world) seeds(ids ...string) types.GossipStartConfiguration {
	c := w.config
	c.Nodes = map[types.NodeId]types.GossipNodeConfiguration{}
	for _, id := range ids {
		c.Nodes[types.NodeId(id)] = types.GossipNodeConfiguration{KnownUrl: at(id), ClusterDomain: w.domains[id]}
	}
	return c
}

// start starts nodes that know the addresses of those before them, and makes them known to all.
func (w *world) start(ids ...string) {
	w.Helper()
	for i, id := range ids {
		g := w.nodes[id]
		if g == nil {
			g = w.make(id)
		}
		if err := g.Start(w.seeds(ids[:i+1]...)); err != nil {
			w.Fatalf("%s: %v", id, err)
		}
	}
	w.list(ids...)
}

// list makes nodes known to all.
func (w *world) list(ids ...string) {
	update := map[types.NodeId]types.NodeUpdate{}
	for _, id := range ids {
		update[types.NodeId(id)] = types.NodeUpdate{Addr: at(id), QuorumMember: !strings.Contains(w.guests, id), ClusterDomain: w.domains[id]}
	}
	for _, g := range w.nodes {
		g.UpdateCluster(update)
	}
}

// shows checks what a node shows of others: "1 UP, 2 DOWN".
func (w *world) shows(id string, want map[string]types.NodeStatus) {
	w.Helper()
	got := map[string]types.NodeStatus{}
	for peer, info := range w.nodes[id].GetLocalState() {
		got[string(peer)] = info.Status
	}
	if !maps.Equal(got, want) {
		w.Errorf("%s shows %v, want %v", id, got, want)
	}
}

// up checks that nodes show each other, and themselves, UP.
func (w *world) up(ids ...string) {
	w.Helper()
	want := map[string]types.NodeStatus{}
	for _, id := range ids {
		want[id] = types.NODE_STATUS_UP
	}
	for _, id := range ids {
		if w.nodes[id] != nil {
			w.shows(id, want)
		}
	}
}

// value returns a value of one node as another one reads it.
func (w *world) value(id, of string, key types.StoreKey) any {
	return w.nodes[id].GetStoreKeyValue(key)[types.NodeId(of)].Value
}

// An original is a member as libopenstorage/gossip makes one: it speaks memberlist's wire, with the
// payloads of that library, and knows nothing of ours.
type original struct {
	*engine.Engine
	id string

	mu     sync.Mutex
	values types.NodeInfoMap
}

func (w *world) original(id string, seeds ...string) *original {
	w.Helper()
	o := &original{id: id, values: types.NodeInfoMap{}}
	o.set("from", id)
	meta, err := gobwire.EncodeMeta(gobwire.Meta{NodeMetaInfo: types.NodeMetaInfo{Id: types.NodeId(id), GossipVersion: w.version,
		ClusterId: "cluster"}})
	if err != nil {
		w.Fatal(err)
	}
	i := usual()
	n, err := node.New(node.Config{
		Name: id + w.version, Suffix: w.version, Meta: meta,
		Protocol: swim.Config{
			ProbeInterval: i.ProbeInterval, ProbeTimeout: i.ProbeTimeout, SuspicionMult: i.SuspicionMult, IndirectProbes: 3,
			GossipInterval: i.GossipInterval, GossipNodes: 3, RetransmitMult: 4, PushPullInterval: i.PushPullInterval,
			HealInterval: time.Hour, TombstoneTTL: time.Hour, MaxMembers: 1000, Budget: 1400,
		},
	})
	if err != nil {
		w.Fatal(err)
	}
	carrier, err := w.network.Listen(at(id))
	if err != nil {
		w.Fatal(err)
	}
	layer, err := seal.V1(seal.Config{})
	if err != nil {
		w.Fatal(err)
	}
	o.Engine = engine.New(n, engine.Config{
		Transport: carrier, Advertise: carrier.LocalAddr(), Layer: layer, Wire: wirev1.Wire{}, Logger: slog.Default(),
		Follow: func(time.Duration, *node.Node, []node.Event) {}, Tried: func(netip.AddrPort, error) {},
		Answer:  func(string, []byte) ([]byte, error) { return nil, errors.New("none") },
		Program: engine.Program{State: o.state, Merge: o.merge},
	})
	o.Run()
	var addrs []netip.AddrPort
	for _, seed := range seeds {
		addrs = append(addrs, netip.MustParseAddrPort(at(seed)))
	}
	o.Do(func(now time.Duration, n *node.Node) { n.Join(now, addrs) })
	w.Cleanup(func() { _ = o.Close(false) })
	return o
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
