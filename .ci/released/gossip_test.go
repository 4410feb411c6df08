package released

import (
	"fmt"
	"log/slog"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	today "github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/transport"
	"github.com/nekton-go/nekton/types"
	released "released.invalid/nekton/gossip"
	releasedtransport "released.invalid/nekton/transport"
	releasedtypes "released.invalid/nekton/types"
)

// gossipers are nodes of package gossip of both releases, in memory and in virtual time.
type gossipers struct {
	*testing.T
	network *transport.Network
	nodes   map[types.NodeId]gossiper // those that run
	started uint64
	sites   types.ClusterDomainsActiveMap // if set, the nodes use FAILURE_DOMAINS
	log     *journal
}

// A gossiper is such a node.
type gossiper interface {
	Start(types.GossipStartConfiguration) error
	Stop(leaveTimeout time.Duration) error
	UpdateSelf(types.StoreKey, any)
	UpdateCluster(map[types.NodeId]types.NodeUpdate)
	GetLocalState() types.NodeInfoMap
}

// A releasedGossiper is a gossiper with today's types.
type releasedGossiper struct{ released.Gossiper }

func (g releasedGossiper) Start(c types.GossipStartConfiguration) error {
	return g.Gossiper.Start(as[releasedtypes.GossipStartConfiguration](c))
}

func (g releasedGossiper) UpdateSelf(key types.StoreKey, value any) {
	g.Gossiper.UpdateSelf(releasedtypes.StoreKey(key), value)
}

func (g releasedGossiper) UpdateCluster(nodes map[types.NodeId]types.NodeUpdate) {
	g.Gossiper.UpdateCluster(as[map[releasedtypes.NodeId]releasedtypes.NodeUpdate](nodes))
}

func (g releasedGossiper) GetLocalState() types.NodeInfoMap {
	return as[types.NodeInfoMap](g.Gossiper.GetLocalState())
}

// A releasedTransport is a transport of today with the types of the released commit.
type releasedTransport struct{ transport.Transport }

func (t releasedTransport) Stats() releasedtransport.Stats {
	return as[releasedtransport.Stats](t.Transport.Stats())
}

// playGossip is play for package gossip. No node may warn of anything.
func playGossip(t *testing.T, test func(*gossipers)) {
	t.Helper()
	defer slog.SetDefault(slog.Default())
	synctest.Test(t, func(t *testing.T) {
		c := &gossipers{T: t, network: transport.NewNetwork(), nodes: map[types.NodeId]gossiper{}, log: newJournal(t)}
		slog.SetDefault(slog.New(slog.NewTextHandler(c.log, nil)))
		defer func() {
			for id := range c.nodes {
				c.stop(id, 0)
			}
		}()
		test(c)
	})
}

const clusterId = "cluster"

// libopenstorage is the release of an original.
const libopenstorage release = "libopenstorage's"

func addrOf(id types.NodeId) string { return fmt.Sprintf("10.0.0.%s:9002", id) }

func (c *gossipers) siteOf(id types.NodeId) string {
	if c.sites == nil {
		return ""
	}
	return [2]string{"east", "west"}[id[0]%2]
}

// start starts a node of either release. Its id is the last number of its address.
func (c *gossipers) start(r release, id types.NodeId) {
	c.Helper()
	c.log.crash(string(id)+types.GOSSIP_VERSION_2, false)
	c.started++ // which is the generation of the node, too
	intervals := types.GossipIntervals{
		GossipInterval: types.DEFAULT_GOSSIP_INTERVAL, PushPullInterval: types.DEFAULT_PUSH_PULL_INTERVAL,
		ProbeInterval: types.DEFAULT_PROBE_INTERVAL, ProbeTimeout: types.DEFAULT_PROBE_TIMEOUT,
		QuorumTimeout: types.DEFAULT_QUORUM_TIMEOUT, SuspicionMult: types.DEFAULT_SUSPICION_MULTIPLIER,
	}
	var g gossiper
	switch r {
	case old:
		pace := as[releasedtypes.GossipIntervals](intervals)
		o := released.New(addrOf(id), releasedtypes.NodeId(id), c.started, pace, types.GOSSIP_VERSION_2, clusterId, c.siteOf(id))
		setListen(o, func(addr string) (releasedtransport.Transport, error) {
			t, err := c.network.Listen(addr)
			return releasedTransport{t}, err
		})
		g = releasedGossiper{o}
	case current:
		n := today.New(addrOf(id), id, c.started, intervals, types.GOSSIP_VERSION_2, clusterId, c.siteOf(id))
		if id[0]%2 == 0 { // both constructors take part
			var err error
			n, err = today.NewNode(today.Config{
				Name: id, Listen: addrOf(id), Generation: c.started, GossipVersion: types.GOSSIP_VERSION_2, Cluster: clusterId, Domain: c.siteOf(id),
			})
			if err != nil {
				c.Fatal(err)
			}
		}
		setListen(n, func(addr string) (transport.Transport, error) { return c.network.Listen(addr) })
		g = n
	case libopenstorage:
		t, err := c.network.Listen(addrOf(id))
		if err == nil {
			g, err = newOriginal(t, id, c.log)
		}
		if err != nil {
			c.Fatal(err)
		}
	}
	seeds, all := map[types.NodeId]types.GossipNodeConfiguration{}, map[types.NodeId]types.NodeUpdate{}
	for other := range c.nodes {
		seeds[other] = types.GossipNodeConfiguration{KnownUrl: addrOf(other)}
	}
	config := types.GossipStartConfiguration{Nodes: seeds, ActiveMap: c.sites}
	if c.sites != nil {
		config.QuorumProviderType = types.QUORUM_PROVIDER_FAILURE_DOMAINS
	}
	if err := g.Start(config); err != nil {
		c.Fatal(err)
	}
	c.nodes[id] = g
	for other := range c.nodes {
		all[other] = types.NodeUpdate{Addr: addrOf(other), QuorumMember: true, ClusterDomain: c.siteOf(other)}
	}
	for _, g := range c.nodes {
		g.UpdateCluster(all)
	}
	g.UpdateSelf("release", string(r))
}

// setListen puts a node on a network in memory. Package gossip has no setting for that.
func setListen(g, listen any) {
	field := reflect.ValueOf(g).Elem().FieldByName("listen")
	reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem().Set(reflect.ValueOf(listen))
}

// agree waits until each node shows those that run UP and all others DOWN, with what each publishes.
func (c *gossipers) agree() {
	c.Helper()
	until(c, "all nodes show each other", func() (missing string) {
		for id, g := range c.nodes {
			for other, shown := range g.GetLocalState() {
				o := c.nodes[other]
				if (o != nil) != (shown.Status == types.NODE_STATUS_UP) {
					return fmt.Sprintf("%s shows %s %v", id, other, shown.Status)
				}
				if o != nil && !reflect.DeepEqual(shown.Value, o.GetLocalState()[other].Value) {
					return fmt.Sprintf("%s has %v of %s", id, shown.Value, other)
				}
			}
			if n := len(g.GetLocalState()); n < len(c.nodes) {
				return fmt.Sprintf("%s shows %d nodes", id, n)
			}
		}
		return ""
	})
}

// stop ends a node. It says so to the others if the timeout is positive.
func (c *gossipers) stop(id types.NodeId, leaveTimeout time.Duration) {
	c.Helper()
	c.log.crash(string(id)+types.GOSSIP_VERSION_2, leaveTimeout == 0)
	if err := c.nodes[id].Stop(leaveTimeout); err != nil {
		c.Error(err)
	}
	delete(c.nodes, id)
}

// live lets a cluster live through all that happens to it.
func (c *gossipers) live() {
	c.Helper()
	ids := []types.NodeId{"1", "2", "3", "4", "5", "6"}
	for i, id := range ids {
		c.start([]release{old, current}[i%2], id)
	}
	c.agree()
	for _, g := range c.nodes {
		g.UpdateSelf("long", strings.Repeat("x", 10_000))
	}
	c.agree()
	for _, id := range ids[:2] { // one of each release crashes
		c.stop(id, 0)
		c.agree()
	}
	for _, r := range []release{current, old} {
		for _, id := range ids {
			if c.nodes[id] != nil {
				c.stop(id, time.Minute)
			}
			c.start(r, id)
			c.agree()
		}
	}
}

func TestGossipersOfBothReleasesAreOneCluster(t *testing.T) { playGossip(t, (*gossipers).live) }

// With a node of libopenstorage/gossip, they all speak memberlist's wire, too.
func TestGossipersOfBothReleasesLiveWithAnOriginal(t *testing.T) {
	playGossip(t, func(c *gossipers) {
		c.start(libopenstorage, "9")
		c.live()
	})
}

// With FAILURE_DOMAINS, today's nodes make roll calls, which neither a released node nor an original answers.
func TestSitesKeepTheirQuorumInAnUpgradeAndARollback(t *testing.T) {
	playGossip(t, func(c *gossipers) {
		c.sites = types.ClusterDomainsActiveMap{"east": types.CLUSTER_DOMAIN_STATE_ACTIVE, "west": types.CLUSTER_DOMAIN_STATE_ACTIVE}
		ids := []types.NodeId{"1", "2", "3", "4"}
		for _, id := range ids {
			c.start(old, id)
		}
		c.start(libopenstorage, "9")
		c.agree()
		for _, r := range []release{current, old} {
			for _, id := range ids {
				c.stop(id, time.Second)
				for range 90 {
					time.Sleep(time.Second)
					for _, other := range ids {
						if g := c.nodes[other]; g != nil && g.GetLocalState()[other].Status != types.NODE_STATUS_UP {
							c.Fatalf("%s has no quorum while %s restarts as a %s node", other, id, r)
						}
					}
				}
				c.start(r, id)
				c.agree()
			}
		}
	})
}
