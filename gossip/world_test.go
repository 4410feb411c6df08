package gossip_test

import (
	"maps"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/internal/test/leak"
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
