package gossip

import (
	"bytes"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/encoding/gobwire"
	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/types"
)

// A row is the stored state of a node, except for the status, quorum membership and domain, which the quorum machine
// holds.
type row struct {
	addr       string // as configured
	made       time.Time
	updated    time.Time // when the owner last changed its values, or the application changed the row
	said       time.Time // when the owner last changed its values, by the owner's clock
	generation uint64
	values     types.StoreMap // local, from memberlist's protocol, or from Update; if nil, use those from nekton's protocol
	published  types.StoreMap // those from nekton's protocol, as last read, so that an unchanged value is not decoded again
}

// row returns the row of a known node, creating it if needed. It is called with mu held.
func (g *gossiper) row(id types.NodeId) *row {
	r := g.rows[id]
	if r == nil {
		now := time.Now()
		r = &row{made: now, updated: now}
		if id == g.self {
			r.generation = g.meta.GenNumber
		} else if life, _, ok := g.node.Values.Version(id); ok {
			r.generation, r.updated = life.Generation, g.node.Values.Updated(id)
		} else if g.node.IsOpen() { // it publishes nothing
			r.generation = g.node.Core().View().Get(string(id)).Stamp.Generation
		}
		g.rows[id] = r
	}
	return r
}

// info returns the state of a node. Its values may still be of type *gobwire.Encoded. It is called with mu held.
func (g *gossiper) info(id types.NodeId) (info types.NodeInfo, known bool) {
	q, known := g.node.Quorum.Node(id)
	if !known {
		return info, false
	}
	r := g.row(id)
	values := maps.Clone(r.values)
	if r.values == nil {
		values = g.published(id)
	}
	if id == g.self {
		id = g.meta.Id
	}
	return types.NodeInfo{
		Id: id, GenNumber: r.generation, LastUpdateTs: r.updated, WaitForGenUpdateTs: r.made, Status: q.Status, Value: values,
		QuorumMember: q.QuorumMember, ClusterDomain: q.Domain, Addr: r.addr,
	}, true
}

// published returns the values that a node publishes over nekton's protocol. It is called with mu held.
func (g *gossiper) published(id types.NodeId) types.StoreMap {
	r := g.row(id)
	values := make(types.StoreMap, len(r.published))
	for key, b := range g.node.Values.Entries(id) {
		if key == needsMemberlist {
			continue
		}
		value, wasRead := r.published[key].(*gobwire.Encoded)
		if !wasRead || !bytes.Equal(value.Bytes, b) {
			value = &gobwire.Encoded{Bytes: b}
		}
		values[key] = value
	}
	r.published = values
	return maps.Clone(values)
}

// all returns the info of all known nodes.
func (g *gossiper) all() []types.NodeInfo {
	g.mu.Lock()
	defer g.mu.Unlock()
	ids := g.node.Quorum.Nodes()
	infos := make([]types.NodeInfo, 0, len(ids))
	for _, id := range ids {
		info, _ := g.info(id)
		infos = append(infos, info)
	}
	return infos
}

// decode decodes a value if it is still encoded. It is called without locks.
func (g *gossiper) decode(id types.NodeId, key types.StoreKey, value any) any {
	encoded, ok := value.(*gobwire.Encoded)
	if !ok {
		return value
	}
	value, err := encoded.Decode()
	if err != nil {
		g.warn(string(id)+"/"+string(key), "cannot decode a peer's value; register its type with gob on all nodes",
			"peer", id, "key", key, "error", err)
	}
	return value
}

// decodeAll decodes all values of a node.
func (g *gossiper) decodeAll(info types.NodeInfo) types.NodeInfo {
	for key, value := range info.Value {
		info.Value[key] = g.decode(info.Id, key, value)
	}
	return info
}

func (g *gossiper) UpdateSelf(key types.StoreKey, value interface{}) {
	g.setting.Lock()
	defer g.setting.Unlock()
	b, err := gobwire.EncodeValue(value)
	if err != nil {
		g.warn(string(key), "cannot encode value; peers will see nil", "key", key, "error", err)
		b, err = gobwire.EncodeValue(nil)
	}
	g.mu.Lock()
	old, ok := g.node.Values.Get(g.self, key)
	g.mu.Unlock()
	same := ok && equal(old, b)
	g.do(func(_ time.Duration, n *node.Node) {
		r := g.row(g.self)
		r.values[key], r.updated = value, time.Now()
		if same {
			return
		}
		if err = n.Values.Set(r.updated, key, b); err == nil {
			n.Publish()
		}
	})
	if err != nil {
		g.warn(string(key), "cannot publish value", "key", key, "error", err)
	}
}

// equal reports whether two encodings decode to equal values. Equal maps can have different encodings.
func equal(a, b []byte) bool {
	if bytes.Equal(a, b) {
		return true
	}
	x, err := gobwire.DecodeValue(a)
	y, err2 := gobwire.DecodeValue(b)
	return err == nil && err2 == nil && reflect.DeepEqual(x, y)
}

func (g *gossiper) GetStoreKeyValue(key types.StoreKey) types.NodeValueMap {
	infos := g.all()
	values := make(types.NodeValueMap, len(infos))
	for _, info := range infos {
		value, has := info.Value[key]
		if info.Status == types.NODE_STATUS_INVALID || info.Status == types.NODE_STATUS_NEVER_GOSSIPED || !has && len(info.Value) > 0 {
			continue
		}
		values[info.Id] = types.NodeValue{
			Id: info.Id, GenNumber: info.GenNumber, LastUpdateTs: info.LastUpdateTs, Status: info.Status, Value: g.decode(info.Id, key, value),
		}
	}
	return values
}

func (g *gossiper) GetStoreKeys() []types.StoreKey {
	keys := []types.StoreKey{}
	for _, info := range g.all() {
		keys = slices.AppendSeq(keys, maps.Keys(info.Value))
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

func (g *gossiper) GetLocalState() types.NodeInfoMap {
	state := types.NodeInfoMap{}
	for _, info := range g.all() {
		state[info.Id] = g.decodeAll(info)
	}
	return state
}

func (g *gossiper) GetLocalNodeInfo(id types.NodeId) (types.NodeInfo, error) {
	g.mu.Lock()
	if id == g.meta.Id {
		id = g.self
	}
	info, known := g.info(id)
	g.mu.Unlock()
	if !known {
		return info, fmt.Errorf("gossip: unknown node %q", id)
	}
	return g.decodeAll(info), nil
}

func (g *gossiper) Update(newData types.NodeInfoMap) { g.take(newData, false) }

// take stores peer values from the application or from another node, if they are newer than the local copy. As in the
// original, the publishers' wall clocks decide which is newer.
//
// Updates received over memberlist's protocol are ignored for members that are also alive on nekton's protocol.
func (g *gossiper) take(nodes types.NodeInfoMap, fromMemberlist bool) {
	values := map[types.NodeId]types.StoreMap{}
	for id, info := range nodes {
		values[id] = types.StoreMap{}
		for key, value := range info.Value {
			if b, err := gobwire.EncodeValue(value); err == nil {
				value = &gobwire.Encoded{Bytes: b} // so that every reader gets a copy
			}
			values[id][key] = value
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for id, info := range nodes {
		held, known := g.node.Quorum.Node(id)
		if !known || id == g.self || info.Id != id || fromMemberlist && livesOn(g.node, string(id)) {
			continue
		}
		r := g.row(id)
		if held.Status == types.NODE_STATUS_INVALID || held.Status == types.NODE_STATUS_NEVER_GOSSIPED || info.LastUpdateTs.After(r.updated) {
			r.updated, r.said, r.generation, r.values = info.LastUpdateTs, info.LastUpdateTs, info.GenNumber, values[id]
		}
	}
}

func (g *gossiper) GetSelfStatus() types.NodeStatus {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.node.Quorum.SelfStatus()
}

func (g *gossiper) UpdateSelfStatus(status types.NodeStatus) {
	g.do(func(_ time.Duration, n *node.Node) { _ = n.Quorum.SetStatus(g.self, status) })
}

func (g *gossiper) UpdateNodeStatus(id types.NodeId, status types.NodeStatus) (err error) {
	g.do(func(_ time.Duration, n *node.Node) {
		if err = n.Quorum.SetStatus(id, status); err == nil {
			g.row(id).updated = time.Now()
		}
	})
	return err
}

func (g *gossiper) AddNode(id types.NodeId, status types.NodeStatus, quorumMember bool, clusterDomain string) {
	g.do(func(_ time.Duration, n *node.Node) {
		n.Quorum.AddNode(id, status, quorumMember, clusterDomain)
		g.row(id).updated = time.Now()
	})
}

func (g *gossiper) RemoveNode(id types.NodeId) (err error) {
	g.do(func(_ time.Duration, n *node.Node) {
		if err = n.Quorum.RemoveNode(id); err == nil {
			delete(g.rows, id)
		}
	})
	return err
}

func (g *gossiper) UpdateCluster(peers map[types.NodeId]types.NodeUpdate) {
	g.do(func(now time.Duration, n *node.Node) {
		n.SetVoters(now, peers)
		maps.DeleteFunc(g.rows, func(id types.NodeId, _ *row) bool {
			_, listed := peers[id]
			return !listed && id != g.self
		})
		for id, p := range peers {
			g.row(id).addr = p.Addr
		}
	})
}

func (g *gossiper) ExternalNodeLeave(nodeId types.NodeId) types.NodeId {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.node.Quorum.ExternalNodeLeave(nodeId)
}
