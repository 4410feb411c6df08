package released

import (
	"bytes"
	"encoding/gob"
	"errors"
	"maps"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/nekton-go/nekton/memberlist"
	"github.com/nekton-go/nekton/transport"
	"github.com/nekton-go/nekton/types"
)

// An original is a node of libopenstorage/gossip: a member on memberlist's wire, which encodes by gob what it
// says about itself, and what it knows.
type original struct {
	*memberlist.Memberlist
	id types.NodeId

	mu    sync.Mutex
	nodes types.NodeInfoMap
}

func newOriginal(socket transport.Transport, id types.NodeId, log *journal) (o *original, err error) {
	o = &original{id: id, nodes: types.NodeInfoMap{id: {Id: id, Value: types.StoreMap{}}}}
	cfg := memberlist.DefaultLANConfig()
	cfg.Name, cfg.Delegate, cfg.LogOutput = string(id)+types.GOSSIP_VERSION_2, o, log
	cfg.Transport = newHost(socket, func(b []byte, from net.Addr) *memberlist.Packet { return &memberlist.Packet{Buf: b, From: from} })
	o.Memberlist, err = memberlist.Create(cfg)
	return o, err
}

// Start is part of gossiper, as the next ones.
func (o *original) Start(c types.GossipStartConfiguration) error {
	for _, seed := range c.Nodes {
		if _, err := o.Join([]string{seed.KnownUrl}); err != nil {
			return err
		}
	}
	return nil
}

func (o *original) Stop(leaveTimeout time.Duration) error {
	if leaveTimeout == 0 {
		return o.Shutdown()
	}
	return errors.Join(o.Leave(leaveTimeout), o.Shutdown())
}

func (o *original) UpdateSelf(key types.StoreKey, value any) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.nodes[o.id].Value[key] = value
}

func (o *original) UpdateCluster(map[types.NodeId]types.NodeUpdate) {}

func (o *original) GetLocalState() types.NodeInfoMap {
	shown := types.NodeInfoMap{}
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, m := range o.Members() {
		n := o.nodes[types.NodeId(strings.TrimSuffix(m.Name, types.GOSSIP_VERSION_2))]
		n.Status, n.Value = types.NODE_STATUS_UP, maps.Clone(n.Value)
		shown[n.Id] = n
	}
	return shown
}

// NodeMeta is part of the Delegate, as all that follows.
func (o *original) NodeMeta(int) []byte {
	return encode(types.NodeMetaInfo{ClusterId: clusterId, GossipVersion: types.GOSSIP_VERSION_2, Id: o.id, GenNumber: 1})
}

func (o *original) LocalState(bool) []byte {
	o.mu.Lock()
	defer o.mu.Unlock()
	self := o.nodes[o.id]
	self.LastUpdateTs = time.Now()
	o.nodes[o.id] = self
	return encode(o.nodes)
}

// MergeRemoteState takes over what is newer. The state of a join is ignored.
func (o *original) MergeRemoteState(b []byte, join bool) {
	var theirs types.NodeInfoMap
	if err := gob.NewDecoder(bytes.NewReader(b)).Decode(&theirs); err != nil {
		panic(err)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	for id, n := range theirs {
		if !join && id != o.id && n.LastUpdateTs.After(o.nodes[id].LastUpdateTs) {
			o.nodes[id] = n
		}
	}
}

func (o *original) NotifyMsg([]byte)                {}
func (o *original) GetBroadcasts(int, int) [][]byte { return nil }

func encode(v any) []byte {
	var b bytes.Buffer
	if err := gob.NewEncoder(&b).Encode(v); err != nil {
		panic(err)
	}
	return b.Bytes()
}
