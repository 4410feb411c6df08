package guides

import (
	"time"

	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/types"
)

// twoSites describes the cluster, and is the same on every node. The addresses have the form "10.0.1.1:9002".
func twoSites(east1, east2, west1, west2 string) map[types.NodeId]types.NodeUpdate {
	return map[types.NodeId]types.NodeUpdate{
		"east-1": {Addr: east1, ClusterDomain: "east", QuorumMember: true},
		"east-2": {Addr: east2, ClusterDomain: "east", QuorumMember: true},
		"west-1": {Addr: west1, ClusterDomain: "west", QuorumMember: true},
		"west-2": {Addr: west2, ClusterDomain: "west", QuorumMember: true},
	}
}

// activeSites returns an active map. A site that it omits is inactive.
func activeSites(sites ...string) types.ClusterDomainsActiveMap {
	active := types.ClusterDomainsActiveMap{}
	for _, site := range sites {
		active[site] = types.CLUSTER_DOMAIN_STATE_ACTIVE
	}
	return active
}

// startNode starts one node of the cluster. The caller ends it with Stop.
func startNode(id types.NodeId, cluster map[types.NodeId]types.NodeUpdate, active types.ClusterDomainsActiveMap) (gossip.Gossiper, error) {
	intervals := types.GossipIntervals{ // set every field: zero does not mean "default"
		GossipInterval: 200 * time.Millisecond, PushPullInterval: 30 * time.Second,
		ProbeInterval: time.Second, ProbeTimeout: 500 * time.Millisecond, SuspicionMult: 4, QuorumTimeout: 5 * time.Second,
	}
	generation := uint64(time.Now().UnixMilli()) // higher after each restart
	g := gossip.New(cluster[id].Addr, id, generation, intervals, types.GOSSIP_VERSION_2, "my-cluster", cluster[id].ClusterDomain)
	g.UpdateCluster(cluster)

	seeds := map[types.NodeId]types.GossipNodeConfiguration{} // including this node, so that Start succeeds on the first one
	for peer, n := range cluster {
		seeds[peer] = types.GossipNodeConfiguration{KnownUrl: n.Addr, ClusterDomain: n.ClusterDomain}
	}
	return g, g.Start(types.GossipStartConfiguration{
		Nodes: seeds, ActiveMap: active, QuorumProviderType: types.QUORUM_PROVIDER_FAILURE_DOMAINS,
	})
}

// hasQuorum reports whether the node may do work that needs quorum.
func hasQuorum(g gossip.Gossiper) bool { return g.GetSelfStatus() == types.NODE_STATUS_UP }

// deactivateWest runs on each node that the operator can reach.
func deactivateWest(g gossip.Gossiper) error {
	return g.UpdateClusterDomainsActiveMap(activeSites("east"))
}
