package main

import (
	"encoding/gob"
	"io"
	"log"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	memberlist2016 "hashicorp.example/memberlist2016"

	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/internal/test/heartbeat"
	"github.com/nekton-go/nekton/types"
)

// A gossiper is a node of package gossip, or a stand-in for one of libopenstorage/gossip.
type gossiper interface {
	publish(value any)
	records() types.NodeValueMap
	isUp(name string) bool
	stop()
}

// A gossiperConfig describes node Index of a cluster on loopback. The first node is the seed.
type gossiperConfig struct {
	IsStandIn bool
	Index     int
	Addrs     []netip.AddrPort
	Intervals types.GossipIntervals
}

func (c gossiperConfig) start() (gossiper, error) {
	gob.Register(record{})
	gob.Register(heartbeat.Record{})
	gob.Register(managerRecord{})
	if c.IsStandIn {
		return startStandIn(c)
	}
	g := gossip.New(c.Addrs[c.Index].String(), types.NodeId(name(c.Index)), 1, c.Intervals, types.GOSSIP_VERSION_2, "cluster", "")
	seeds := map[types.NodeId]types.GossipNodeConfiguration{}
	if c.Index > 0 {
		seeds[types.NodeId(name(0))] = types.GossipNodeConfiguration{KnownUrl: c.Addrs[0].String()}
	}
	if err := g.Start(types.GossipStartConfiguration{Nodes: seeds}); err != nil {
		return nil, err
	}
	peers := map[types.NodeId]types.NodeUpdate{}
	for i, addr := range c.Addrs {
		peers[types.NodeId(name(i))] = types.NodeUpdate{Addr: addr.String(), QuorumMember: true}
	}
	g.UpdateCluster(peers)
	return ourGossiper{g}, nil
}

type ourGossiper struct{ gossip.Gossiper }

func (g ourGossiper) publish(value any)           { g.UpdateSelf("key", value) }
func (g ourGossiper) records() types.NodeValueMap { return g.GetStoreKeyValue("key") }
func (g ourGossiper) stop()                       { _ = g.Stop(time.Second) } // the last one has no peer that acks

func (g ourGossiper) isUp(name string) bool {
	info, err := g.GetLocalNodeInfo(types.NodeId(name))
	return err == nil && info.Status == types.NODE_STATUS_UP
}

// A standIn uses the network as libopenstorage/gossip does. It runs the release of memberlist that the original requires, with the same
// settings, and each push-pull carries the gob of all nodes' records. It has none of the original's own code, and tracks no quorum.
type standIn struct {
	*memberlist2016.Memberlist
	id types.NodeId

	mu    sync.Mutex
	nodes types.NodeInfoMap
}

func startStandIn(g gossiperConfig) (_ gossiper, err error) {
	s := &standIn{id: types.NodeId(name(g.Index)), nodes: types.NodeInfoMap{}}
	addr, i := g.Addrs[g.Index], g.Intervals
	c := memberlist2016.DefaultLANConfig() // it compresses, and the original leaves that on
	c.Name, c.Delegate, c.LogOutput = string(s.id), s, io.Discard
	c.BindAddr, c.BindPort, c.AdvertisePort = addr.Addr().String(), int(addr.Port()), int(addr.Port())
	c.GossipInterval, c.PushPullInterval = i.GossipInterval, i.PushPullInterval
	c.ProbeInterval, c.ProbeTimeout, c.SuspicionMult = i.ProbeInterval, i.ProbeTimeout, i.SuspicionMult
	if s.Memberlist, err = memberlist2016.Create(c); err == nil && g.Index > 0 {
		_, err = s.Join([]string{g.Addrs[0].String()})
	}
	return s, err
}

func (s *standIn) stop() { _ = s.Shutdown() }

func (s *standIn) isUp(name string) bool {
	return slices.ContainsFunc(s.Members(), func(n *memberlist2016.Node) bool { return n.Name == name })
}

func (s *standIn) publish(value any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.nodes[s.id] = types.NodeInfo{Id: s.id, LastUpdateTs: time.Now(), Value: types.StoreMap{"key": value}}
}

func (s *standIn) records() types.NodeValueMap {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := types.NodeValueMap{}
	for id, n := range s.nodes {
		all[id] = types.NodeValue{Value: n.Value["key"]}
	}
	return all
}

// LocalState returns all records.
func (s *standIn) LocalState(bool) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	var b strings.Builder
	if err := gob.NewEncoder(&b).Encode(s.nodes); err != nil {
		log.Fatal(err)
	}
	return []byte(b.String())
}

// MergeRemoteState takes the newer records.
func (s *standIn) MergeRemoteState(b []byte, _ bool) {
	var remote types.NodeInfoMap
	if err := gob.NewDecoder(strings.NewReader(string(b))).Decode(&remote); err != nil {
		log.Fatal(err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, n := range remote {
		if n.LastUpdateTs.After(s.nodes[id].LastUpdateTs) {
			s.nodes[id] = n
		}
	}
}

func (s *standIn) NodeMeta(int) []byte             { return nil }
func (s *standIn) NotifyMsg([]byte)                {}
func (s *standIn) GetBroadcasts(int, int) [][]byte { return nil }
