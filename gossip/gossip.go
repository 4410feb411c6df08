package gossip

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nekton-go/nekton/internal/encoding/gobwire"
	"github.com/nekton-go/nekton/internal/engine"
	"github.com/nekton-go/nekton/internal/engine/seeds"
	"github.com/nekton-go/nekton/internal/logs"
	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/store"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/transport"
	"github.com/nekton-go/nekton/types"
)

// GossipStore is a node's local view of all known nodes: their statuses and the values that they publish. A node is
// known once UpdateCluster or AddNode has named it. The store is usable at any time, including before Start and after
// Stop.
type GossipStore interface {
	// NodeId returns the ID of this node.
	NodeId() types.NodeId
	// UpdateSelf publishes a value under a key of this node.
	UpdateSelf(types.StoreKey, interface{})
	// GetSelfStatus returns the status of this node, which is UP while it has quorum.
	GetSelfStatus() types.NodeStatus
	// GetStoreKeyValue returns the value that each known node publishes under key. A node that publishes nothing at all
	// is included with a nil value; a node that publishes only other keys is omitted.
	GetStoreKeyValue(key types.StoreKey) types.NodeValueMap
	// GetStoreKeys returns the keys that any known node publishes, sorted.
	GetStoreKeys() []types.StoreKey
	// Update overwrites the local copy of known peers' values if LastUpdateTs is newer. The new values last until the
	// peer next publishes.
	Update(newData types.NodeInfoMap)
	// UpdateSelfStatus overrides the status of this node. A running node restores its real status within a second.
	UpdateSelfStatus(types.NodeStatus)
	// UpdateNodeStatus overrides the status of a known node. A live node soon returns to UP.
	UpdateNodeStatus(types.NodeId, types.NodeStatus) error
	// MetaInfo returns the identity of this node.
	MetaInfo() types.NodeMetaInfo
	// GetLocalState returns the state of all known nodes.
	GetLocalState() types.NodeInfoMap
	// GetLocalNodeInfo returns the state of one node, or an error if the node is unknown.
	GetLocalNodeInfo(types.NodeId) (types.NodeInfo, error)
	// AddNode adds a node to the store, or updates its configuration. It does not change the cluster size used for
	// quorum; only UpdateCluster does.
	AddNode(id types.NodeId, status types.NodeStatus, quorumMember bool, clusterDomain string)
	// RemoveNode removes a peer from the store.
	RemoveNode(types.NodeId) error
}

// Gossiper is one member of a cluster.
type Gossiper interface {
	GossipStore

	// Start joins the cluster, and returns once a peer has accepted this node. If there are seeds and none accepts it,
	// Start returns the cause, but the node keeps running and retries in the background. It returns nil without a peer if
	// the seeds include this node, or if its cluster domain is inactive.
	Start(types.GossipStartConfiguration) error
	// GossipInterval returns the gossip interval passed to New.
	GossipInterval() time.Duration
	// Stop shuts the node down. If leaveTimeout is positive, it first leaves gracefully and waits up to that long for a
	// few peers to acknowledge. If none does, Stop returns an error, but the node is still stopped.
	Stop(leaveTimeout time.Duration) error
	// GetNodes returns the IP addresses of all live members, including those that the store does not know.
	GetNodes() []string
	// UpdateCluster replaces the set of known nodes, and specifies which of them are quorum members. The map must
	// include this node.
	UpdateCluster(map[types.NodeId]types.NodeUpdate)
	// ExternalNodeLeave decides which node should leave when the application cannot reach nodeId over its own
	// connections. It returns nodeId if this node has quorum, and this node's ID otherwise. It changes nothing.
	ExternalNodeLeave(nodeId types.NodeId) types.NodeId
	// UpdateClusterDomainsActiveMap sets which failure domains are active. A node that was started in an inactive
	// domain joins the cluster when the domain becomes active.
	UpdateClusterDomainsActiveMap(types.ClusterDomainsActiveMap) error
	// UpdateSelfClusterDomain moves this node to another failure domain, and reevaluates quorum immediately.
	UpdateSelfClusterDomain(selfFailureDomain string)
	// Ping measures the round-trip time to the node at ipPort, given as "host:port". That node need not be a member.
	Ping(nodeId types.NodeId, ipPort string) (time.Duration, error)
}

// A gossiper implements [Gossiper].
//
// Locks are acquired in the order in which they are declared.
type gossiper struct {
	addr      string // listen address
	meta      types.NodeMetaInfo
	intervals types.GossipIntervals
	problem   error // invalid arguments of New, returned by Start
	logger    *slog.Logger
	lines     logs.Queue // buffers records for the application's logger
	listen    func(addr string) (transport.Transport, error)

	phase sync.Mutex // held by Start and Stop
	late  bool       // no peer acknowledged the last Stop, so a repeated Stop succeeds
	group sync.WaitGroup

	setting sync.Mutex // held by UpdateSelf

	wires      sync.Mutex // guards the fields below; held while joining or leaving on memberlist's protocol
	memberlist atomic.Pointer[engine.Engine]
	wanted     time.Time               // when memberlist's protocol was last needed
	metas      map[string]gobwire.Meta // cache of decoded metadata, keyed by its encoding

	mu     sync.Mutex // guards the fields below, and both nodes
	node   *node.Node // on nekton's protocol; holds the statuses
	beside *node.Node // on memberlist's protocol; nil while that is not in use
	self   types.NodeId
	rows   map[types.NodeId]*row
	ctx    context.Context // lasts from Start to Stop; nil before the first Start
	end    context.CancelFunc
	engine *engine.Engine // nil while no sockets are open
	seeds  *seeds.Seeds
	places []string         // seed addresses, "host:port"
	here   []netip.AddrPort // join addresses for nekton's protocol
	began  time.Time        // time of Start
	found  bool             // the node has had quorum since Start
	told   map[string]bool  // warnings already logged
}

// New returns a node that knows only itself. The node is idle until Start, which also reports any invalid argument of
// New.
//
// ip is the "host:port" to listen on and to advertise. Of two processes with one ID, that with the higher genNumber replaces the other, and
// with equal numbers the one that started later. See [types.GossipIntervals] for the meaning of a zero interval.
func New(ip string, selfNodeId types.NodeId, genNumber uint64, gossipIntervals types.GossipIntervals,
	gossipVersion string, clusterId string, selfFailureDomain string) Gossiper {
	g := &gossiper{
		addr: ip, intervals: gossipIntervals, self: selfNodeId,
		meta: types.NodeMetaInfo{Id: selfNodeId, GenNumber: genNumber, GossipVersion: gossipVersion, ClusterId: clusterId},
		listen: func(addr string) (transport.Transport, error) {
			return transport.Listen(context.Background(), nil, addr)
		},
		metas: map[string]gobwire.Meta{}, rows: map[types.NodeId]*row{}, told: map[string]bool{},
	}
	g.logger = g.lines.Before(slog.Default())
	cfg := node.Config{
		Name: string(selfNodeId), Domain: selfFailureDomain, Protocol: node.Protocol(gossipIntervals),
		Store: store.Config{MaxValue: maxRecord, MaxRecord: maxRecord},
	}
	_, tooLong := g.encodeMeta()
	core, err := node.New(cfg)
	if err != nil { // the store must be usable even so
		cfg.Name, g.self = "invalid", "invalid"
		core, _ = node.New(cfg)
	}
	if i := gossipIntervals; min(i.GossipInterval, i.PushPullInterval, i.ProbeInterval, i.ProbeTimeout, i.QuorumTimeout,
		time.Duration(i.SuspicionMult)) < 0 {
		err = errors.Join(err, fmt.Errorf("negative value in GossipIntervals: %+v", i))
	}
	g.node, g.problem = core, errors.Join(err, tooLong)
	g.row(g.self).values = types.StoreMap{}
	return g
}

// maxRecord limits the total encoded size of a node's values, in bytes.
const maxRecord = 16 << 20

// do applies f to the node, and lets the engine send whatever results.
func (g *gossiper) do(f func(now time.Duration, n *node.Node)) {
	g.mu.Lock()
	if e := g.engine; e != nil {
		g.mu.Unlock()
		e.Do(f)
		return
	}
	defer g.mu.Unlock()
	f(0, g.node)
	g.node.Ready(0, new(swim.Ready), nil) // discard the output: no sockets are open
}

func (g *gossiper) NodeId() types.NodeId { return g.meta.Id }

func (g *gossiper) GossipInterval() time.Duration { return g.intervals.GossipInterval }

func (g *gossiper) MetaInfo() types.NodeMetaInfo {
	g.mu.Lock()
	defer g.mu.Unlock()
	meta := g.meta
	meta.LastUpdateTs = g.row(g.self).updated
	return meta
}

// follow handles the events of either wire protocol. It is called with mu held.
func (g *gossiper) follow(_ time.Duration, n *node.Node, events []node.Event) {
	g.found = g.found || g.node.Quorum.SelfStatus() == types.NODE_STATUS_UP
	for _, e := range events {
		id := n.ID(e.Name)
		r := g.rows[id]
		switch e.Kind {
		case node.Changed:
			if r != nil && n == g.node && id != g.self {
				r.generation = e.Change.Member.Stamp.Generation
			}
		case node.Published:
			if r != nil && id != g.self { // the owner's values replace those set by Update
				r.values, r.updated = nil, n.Values.Updated(id)
			}
		}
	}
}

// warn logs a warning once per message and subject.
func (g *gossiper) warn(about, message string, args ...any) {
	g.mu.Lock()
	again := g.told[message+about]
	g.told[message+about] = true
	g.mu.Unlock()
	if !again {
		g.logger.Warn("gossip: "+message, append(args, "node", g.meta.Id)...)
	}
}

func (g *gossiper) Ping(nodeId types.NodeId, ipPort string) (took time.Duration, err error) {
	g.mu.Lock()
	e, ctx := g.engine, g.ctx
	g.mu.Unlock()
	var at []netip.AddrPort
	if err = errNotRunning; e != nil {
		at, err = transport.Resolve(ctx, nil, ipPort)
	}
	for tries := 0; err == nil && tries < 3; tries++ {
		if took, err = e.Ping(ctx, string(nodeId), at[0]); err == nil {
			return took, nil
		}
		if old := g.memberlist.Load(); old != nil {
			if took, err = old.Ping(ctx, string(nodeId)+g.meta.GossipVersion, at[0]); err == nil {
				return took, nil
			}
		}
		if errors.Is(err, engine.ErrNoAnswer) && tries < 2 {
			err = nil
		}
	}
	return 0, fmt.Errorf("gossip: ping %s at %s: %w", nodeId, ipPort, err)
}
