package gossip_test

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/types"
)

// drawCalls decides whether the applications of a trial override anything. The calls have their own random source, so that they do not
// affect which faults a seed has.
func (r *trial) drawCalls(seed uint64) {
	if seed%2 == 0 {
		r.calls = rand.New(rand.NewPCG(seed, 2))
	}
}

func draw[T any](rng *rand.Rand, choices ...T) T { return choices[rng.IntN(len(choices))] }

// callSome lets one application call a few of the methods that change only its own node, each for one peer or for all nodes.
func (r *trial) callSome() {
	if r.calls == nil || len(r.nodes) == 0 {
		return
	}
	p := r.processes[draw(r.calls, r.newNodes()...)]
	for range r.calls.IntN(4) {
		call := draw(r.calls, r.writeStatus, r.writeStatus, r.addNode, r.removeNode, r.eraseValues, r.moveSelf, r.askWhoLeaves)
		for _, name := range draw(r.calls, r.names, []string{draw(r.calls, r.names...)}) {
			call(p, types.NodeId(name))
			p.hasMoved = p.hasMoved || p.domainOf(p.name) != p.name[:1]
			p.calledAt = time.Now()
			p.isOpen = p.isOpen || r.isActive(p, p.name)
		}
	}
}

// drawStatus returns a status to write for a node. A node that waits for its domain would keep its own.
func (r *trial) drawStatus(p *process, id types.NodeId) types.NodeStatus {
	if string(id) == p.name && !p.isOpen {
		return out
	}
	return draw(r.calls, up, up, down, down, down, out, suspectDown)
}

func (r *trial) writeStatus(p *process, id types.NodeId) {
	status := r.drawStatus(p, id)
	r.note(p.name, "marks", id, "as", status)
	if string(id) == p.name {
		p.node.UpdateSelfStatus(status)
		return
	}
	_, isKnown := p.cluster[id]
	if err := p.node.UpdateNodeStatus(id, status); isKnown != (err == nil) {
		r.fail("UpdateNodeStatus returns %v", err)
	}
	p.written[id] = true
}

func (r *trial) addNode(p *process, id types.NodeId) {
	status := r.drawStatus(p, id)
	n := types.NodeUpdate{QuorumMember: r.calls.IntN(3) > 0, ClusterDomain: draw(r.calls, string(id[:1]), string(id[:1]), "x")}
	r.note(p.name, "adds", id, status, n)
	p.node.AddNode(id, status, n.QuorumMember, n.ClusterDomain)
	p.cluster[id] = n
	p.written[id] = true
}

func (r *trial) removeNode(p *process, id types.NodeId) {
	r.note(p.name, "removes", id)
	if p.node.RemoveNode(id) == nil {
		delete(p.cluster, id)
		delete(p.read, id)
		p.written[id] = true
	}
}

// eraseValues overwrites the copy of a peer's values, which that peer then repairs by publishing. Originals would spread the copy.
func (r *trial) eraseValues(p *process, id types.NodeId) {
	peer := r.processes[string(id)]
	if peer == nil || len(r.isOld) > 0 {
		return
	}
	r.note(p.name, "erases the values of", id)
	p.node.Update(types.NodeInfoMap{id: {Id: id, Status: r.drawStatus(p, id), LastUpdateTs: time.Now()}})
	delete(p.read, id)
	r.set(peer, "0", 0)
}

// moveSelf moves a node to the domain in which another one has begun.
func (r *trial) moveSelf(p *process, to types.NodeId) {
	self, domain := types.NodeId(p.name), string(to[:1])
	r.note(p.name, "moves to", domain)
	p.node.UpdateSelfClusterDomain(domain)
	if _, isCounted := p.counted[self]; isCounted && p.domainOf(p.name) != domain {
		p.counted[self] = domain
	}
	p.cluster[self] = types.NodeUpdate{QuorumMember: p.cluster[self].QuorumMember, ClusterDomain: domain}
}

func (r *trial) askWhoLeaves(p *process, id types.NodeId) {
	synctest.Wait() // the status does not change between the two calls
	want := types.NodeId(p.name)
	if r.isUp(p.name) && r.isActive(p, p.name) {
		want = id
	}
	if got := p.node.ExternalNodeLeave(id); got != want {
		r.fail("%s cannot reach %s, and tells %s to leave", p.name, id, got)
	}
}

// noteCluster records the list of UpdateCluster. A node that the list omits loses its vote, and keeps its domain.
func (p *process) noteCluster(list map[types.NodeId]types.NodeUpdate) {
	p.cluster = map[types.NodeId]types.NodeUpdate{types.NodeId(p.name): {ClusterDomain: p.domainOf(p.name)}}
	maps.Copy(p.cluster, list)
	p.counted = map[types.NodeId]string{}
	for id, n := range list {
		if n.QuorumMember {
			p.counted[id] = n.ClusterDomain
		}
	}
}

// hasWrittenVote reports whether a node shows a peer as alive after its application has written that peer's status.
func (r *trial) hasWrittenVote(name, peer string) bool {
	return r.processes[name].written[types.NodeId(peer)] && slices.Contains([]types.NodeStatus{up, out}, r.shows(name, peer))
}
