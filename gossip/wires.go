package gossip

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/encoding/gobwire"
	"github.com/nekton-go/nekton/internal/engine"
	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/internal/seal"
	"github.com/nekton-go/nekton/internal/wirev1"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/types"
)

// needsMemberlist is a key that a node publishes while it sees a member that supports only memberlist's protocol. Nodes
// that see the key enable that protocol too. It is hidden from the application.
const needsMemberlist types.StoreKey = "\x00memberlist"

// stayOnMemberlist is how long a node keeps memberlist's protocol enabled after it was last needed.
const stayOnMemberlist = time.Minute

// onMemberlist returns the engine for memberlist's protocol. If there is none and needed is true, it starts one.
func (g *gossiper) onMemberlist(needed bool) *engine.Engine {
	if !needed {
		return g.memberlist.Load()
	}
	g.wires.Lock()
	defer g.wires.Unlock()
	e := g.memberlist.Load()
	if e == nil && g.running() {
		if e = g.openMemberlist(); e != nil {
			g.wanted = time.Now()
			g.memberlist.Store(e)
		}
	}
	return e
}

// openMemberlist joins over memberlist's protocol under the name that the original would use: the ID followed by the
// gossip version.
func (g *gossiper) openMemberlist() *engine.Engine {
	meta, _ := g.encodeMeta() // Start has checked it
	seeds := g.lookUp()
	g.mu.Lock()
	own := g.engine
	if own == nil {
		g.mu.Unlock()
		return nil // not started yet, or stopped already
	}
	at := g.node.Core().View().Self().Addr
	g.beside = g.node.Beside(node.Config{
		Name: string(g.self) + g.meta.GossipVersion, Suffix: g.meta.GossipVersion, Protocol: node.Protocol(g.intervals),
		Meta: meta,
	})
	n := g.beside
	g.mu.Unlock()
	layer, _ := seal.V1(seal.Config{NoCompression: true}) // this config is always valid
	e := own.Beside(n, engine.Config{
		Advertise: at, Layer: layer, Wire: wirev1.Wire{}, Logger: g.logger,
		Follow: g.follow, Answer: noMessages, Tried: g.seeds.Tried,
		Program: engine.Program{Admit: g.admit, Unite: g.unite, State: g.state, Merge: g.merge},
	})
	e.Do(func(now time.Duration, n *node.Node) { n.Join(now, seeds) })
	return e
}

// closeMemberlist stops the engine for memberlist's protocol.
func (g *gossiper) closeMemberlist() {
	g.wires.Lock()
	defer g.wires.Unlock()
	if e := g.memberlist.Swap(nil); e != nil {
		_ = e.Close(false) // not a leave: the node may still be in the cluster
		g.mu.Lock()
		g.beside = nil
		g.mu.Unlock()
	}
}

// settle updates the join addresses of both protocols, and keeps memberlist's protocol enabled while any node needs it.
func (g *gossiper) settle() {
	seeds := g.lookUp()
	g.mu.Lock()
	here, there := others(g.node), others(g.beside)
	own := g.engine
	g.mu.Unlock()

	foreign, places := false, slices.Clone(seeds)
	for _, m := range there {
		if meta, _ := g.decodeMeta(m.Meta); meta.Bridge == "" {
			foreign = true
			places = without(places, m.Addr)
		} else {
			places = append(places, m.Addr)
		}
	}
	needed := false
	own.Do(func(now time.Duration, n *node.Node) {
		g.here = places
		n.Join(now, places)
		needed = sayNeed(n, g.self, foreign) || slices.ContainsFunc(here, func(m member.Member) bool { return needs(n, types.NodeId(m.Name)) })
	})

	old := g.onMemberlist(needed)
	if old == nil {
		return
	}
	for _, m := range here {
		if seeds = without(seeds, m.Addr); needed {
			seeds = append(seeds, m.Addr)
		}
	}
	old.Do(func(now time.Duration, n *node.Node) { n.Join(now, seeds) })
	g.endMemberlist(old, needed)
}

// needs reports whether a node publishes needsMemberlist.
func needs(n *node.Node, id types.NodeId) bool {
	_, says := n.Values.Get(id, needsMemberlist)
	return says
}

// sayNeed publishes or deletes needsMemberlist according to foreign, and returns foreign.
func sayNeed(n *node.Node, self types.NodeId, foreign bool) bool {
	switch {
	case foreign == needs(n, self):
		return foreign
	case foreign:
		_ = n.Values.Set(time.Now(), needsMemberlist, nil) // cannot fail: the value is empty
	default:
		n.Values.Delete(time.Now(), needsMemberlist)
	}
	n.Publish()
	return foreign
}

// endMemberlist disables memberlist's protocol once no node has needed it for stayOnMemberlist.
func (g *gossiper) endMemberlist(old *engine.Engine, needed bool) {
	g.wires.Lock()
	if needed {
		g.wanted = time.Now()
	}
	over := time.Since(g.wanted) > stayOnMemberlist
	g.wires.Unlock()
	if over {
		ctx, cancel := context.WithTimeout(g.ctx, 5*time.Second)
		defer cancel()
		_, _ = old.Leave(ctx) // so that peers do not detect a failure
		g.closeMemberlist()
	}
}

// others returns the live members that n lists, excluding n itself.
func others(n *node.Node) (list []member.Member) {
	if n == nil || !n.IsOpen() {
		return nil
	}
	for m := range n.Core().View().All() {
		if m.State.Live() && m.Name != n.Core().View().Self().Name {
			list = append(list, m)
		}
	}
	return list
}

func livesOn(n *node.Node, name string) bool {
	return n.IsOpen() && n.Core().View().Get(name).State.Live()
}

// living returns the addresses of all live members, including this node. It is called with mu held.
func (g *gossiper) living() map[types.NodeId]netip.AddrPort {
	living := map[types.NodeId]netip.AddrPort{}
	for _, n := range []*node.Node{g.beside, g.node} {
		for _, m := range others(n) {
			living[n.ID(m.Name)] = m.Addr
		}
	}
	if g.node.IsOpen() {
		living[g.self] = g.node.Core().View().Self().Addr
	}
	return living
}

func (g *gossiper) GetNodes() []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	ips := []string{}
	for _, addr := range g.living() {
		ips = append(ips, addr.Addr().String())
	}
	return ips
}

// encodeMeta returns this node's metadata for memberlist's protocol. Bridge announces support for nekton's protocol.
func (g *gossiper) encodeMeta() ([]byte, error) {
	return gobwire.EncodeMeta(gobwire.Meta{NodeMetaInfo: g.meta, Bridge: types.GOSSIP_VERSION_2})
}

// maxMetas limits the cache of decoded metadata, which rarely changes and is read constantly.
const maxMetas = 1 << 12

func (g *gossiper) decodeMeta(b []byte) (gobwire.Meta, error) {
	g.wires.Lock()
	defer g.wires.Unlock()
	if meta, known := g.metas[string(b)]; known {
		return meta, nil
	}
	meta, err := gobwire.DecodeMeta(b)
	if err == nil {
		if len(g.metas) == maxMetas {
			clear(g.metas)
		}
		g.metas[string(b)] = meta
	}
	return meta, err
}

// admit rejects members of other clusters. Its error texts are sent to the rejected peer.
func (g *gossiper) admit(c *member.Claim) error {
	meta, err := g.decodeMeta(c.Meta)
	switch {
	case err != nil:
		return fmt.Errorf("%s has no valid libopenstorage/gossip metadata: %w", c.Name, err)
	case meta.GossipVersion != g.meta.GossipVersion:
		return fmt.Errorf("%s has gossip version %q, and %s has %q", c.Name, meta.GossipVersion, g.meta.Id, g.meta.GossipVersion)
	case meta.ClusterId != g.meta.ClusterId:
		return fmt.Errorf("%s has cluster id %q, and %s has %q", c.Name, meta.ClusterId, g.meta.Id, g.meta.ClusterId)
	}
	return nil
}

// unite refuses to merge with another cluster.
func (g *gossiper) unite(table []member.Claim) (err error) {
	for i := 0; i < len(table) && err == nil; i++ {
		if table[i].State.Live() {
			err = g.admit(&table[i])
		}
	}
	return err
}

// state returns the user state for a push-pull on memberlist's protocol: the values of all nodes, as far as they are
// known. Peers store values only if they are newer than their own copy, so values known to be current get the current
// time.
func (g *gossiper) state(bool) []byte {
	nodes, now := types.NodeInfoMap{}, time.Now()
	g.mu.Lock()
	for _, id := range g.node.Quorum.Nodes() {
		info, _ := g.info(id)
		_, _, ours := g.node.Values.Version(id)
		switch r := g.rows[id]; {
		case id == g.self, ours && livesOn(g.node, string(id)):
			info.Value, info.LastUpdateTs = g.published(id), now
		case r.values != nil:
			info.LastUpdateTs = r.said
		default:
			continue
		}
		nodes[id] = info
	}
	g.mu.Unlock()
	for id, info := range nodes {
		nodes[id] = g.decodeAll(info)
	}
	b, err := gobwire.EncodeState(nodes)
	if err != nil { // the application passed Update a value that gob cannot encode
		b, _ = gobwire.EncodeState(types.NodeInfoMap{g.self: nodes[g.self]})
	}
	return b
}

// merge stores the user state that a peer has sent.
func (g *gossiper) merge(state []byte, _ bool) {
	nodes, err := gobwire.DecodeState(state, 4*maxRecord)
	if err != nil {
		g.warn("", "cannot decode a peer's state; register all value types with gob on all nodes", "error", err)
		return
	}
	g.take(nodes, true)
}

func without[T comparable](list []T, item T) []T {
	return slices.DeleteFunc(slices.Clone(list), func(other T) bool { return other == item })
}
