package gossip_test

import (
	"fmt"
	"slices"
	"strings"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/types"
)

// steadyTime is how long a cluster has to agree with the model. It outlasts memberlist's wire protocol and a statement of a roll call.
const steadyTime = 70 * time.Second

func (r *trial) drawNames() {
	r.names = append(fiveNodes(), "e3", "w3")[:4+r.rng.IntN(4)]
	r.name(r.names...)
}

func (r *trial) playPartitions() {
	r.drawNames()
	r.startAll()
	for _, steady := range []time.Duration{steadyTime, steadyTime, 4 * time.Minute} {
		r.injectSome()
		r.settle(steady)
	}
}

// playMigration replaces the originals one by one. Faults strike at one stage, and in the minutes after the last. The migration may be
// rolled back at any stage.
func (r *trial) playMigration() {
	r.drawNames()
	r.config.Keys = nil
	for _, name := range r.names {
		r.isOld[name] = true
	}
	r.startAll()
	faultyStage, rollbackStage := r.rng.IntN(len(r.names)+2), r.rng.IntN(2*len(r.names))
	for stage, i := range r.rng.Perm(len(r.names)) {
		r.wait(10 * time.Second >> r.rng.IntN(4))
		r.migrate(r.names[i])
		if stage == rollbackStage {
			r.rollBack()
		}
		if stage == faultyStage {
			r.injectSome()
			r.settle(steadyTime)
		}
	}
	if faultyStage >= len(r.names) {
		r.wait(10 * time.Second) // a node without seeds has joined by then
		r.checkRealLoss()
	} else {
		r.wait(time.Duration(r.rng.IntN(80)) * time.Second)
	}
	r.injectSome()
	r.settle(steadyTime)
}

func (r *trial) migrate(name string) {
	delete(r.isOld, name)
	r.restart(name)
}

// rollBack returns some nodes to the original library, and later migrates them again.
func (r *trial) rollBack() {
	r.wait(90 * time.Second >> r.rng.IntN(5))
	names := r.some()
	names = names[:min(len(names), pick(r, 1, 1, 2, len(names)))]
	for _, name := range names {
		r.isOld[name] = true
		r.restart(name)
		r.wait(10 * time.Second >> r.rng.IntN(4))
	}
	r.settle(10 * time.Second)
	for _, name := range names {
		r.migrate(name)
	}
}

func (r *trial) injectSome() {
	for range 1 + r.rng.IntN(5) {
		r.inject()
		r.callSome()
		r.wait(time.Minute >> r.rng.IntN(14))
	}
	if name := pick(r, r.names...); r.oneIn(4) && !r.isOld[name] {
		r.replace(name)
	}
}

// some returns all running nodes of this package, or now and then a part of them.
func (r *trial) some() []string {
	isPartial := r.oneIn(3)
	return slices.DeleteFunc(r.newNodes(), func(string) bool { return isPartial && r.oneIn(2) })
}

func (r *trial) inject() {
	name := pick(r, r.names...)
	switch r.rng.IntN(14) {
	case 0:
		r.partition(func(string) int { return r.rng.IntN(3) })
	case 1:
		r.partition(func(other string) int { return strings.Count(other, name[:1]) })
	case 2:
		r.partition(func(string) int { return 0 })
	case 3:
		r.stop(name, pick(r, 0, time.Second))
	case 4:
		r.restart(name)
	case 5:
		r.changeCluster(name)
	case 6:
		r.changeActiveMap()
	case 7:
		for _, name := range r.those(func(name string) bool { return r.processes[name] != nil && !r.oneIn(4) }) {
			r.publish(r.processes[name])
		}
	case 8:
		r.loseHost(name)
	case 9:
		r.changeKeys()
	case 10:
		defer r.hangUp(name)()
		r.restart(pick(r, r.names...))
		r.wait(time.Minute >> r.rng.IntN(4))
		r.inject()
	default:
		r.degrade(name)
	}
}

// hangUp puts a proxy before a host, which accepts new connections and closes them.
func (r *trial) hangUp(host string) (repair func()) {
	r.note("hang up for", host)
	addr := r.resolve(host).String()
	r.hangUps.Store(addr, true)
	return func() {
		r.note("remove the proxy of", host)
		r.hangUps.Delete(addr)
	}
}

// degrade gives a host a gray failure, which outlasts the next fault.
func (r *trial) degrade(name string) {
	switch r.rng.IntN(6) {
	case 0:
		r.note("cut the way to", name)
		defer r.Cut(nektontest.Link{To: name, OneWay: true})()
	case 1:
		r.note("limit the MTU of", name)
		defer r.LimitMTU(nektontest.Link{To: name}, 600)()
	case 2:
		r.note("drop packets of", name)
		defer r.Drop(nektontest.Link{To: name}, 0.3)()
	case 3:
		r.note("pause", name)
		r.Pause(name)
		defer r.Pause()
	case 4:
		r.note("refuse connections of", name)
		defer r.refuse(nektontest.Link{To: name})()
	case 5:
		link := nektontest.Link{From: name, To: pick(r, r.names...)}
		r.note("cut", link)
		defer r.Cut(link)()
	}
	r.inject()
	r.wait(2 * time.Minute >> r.rng.IntN(5))
	r.note("repair", name)
}

func (r *trial) partition(sideOf func(name string) int) {
	groups := make([][]string, 3)
	r.side = map[string]int{}
	for _, name := range r.names {
		side := sideOf(name)
		r.side[name] = side
		groups[side] = append(groups[side], name, name+"-twin")
	}
	r.note("split", groups)
	r.Split(groups...)
}

// replace runs a node on a spare host, and then starts its successor, which has that host among its seeds. The first process may be cut off
// meanwhile. It runs on if it has learned that it is replaced. Otherwise it would still be a member, of which the model knows nothing.
func (r *trial) replace(name string) {
	spare := name + "-twin"
	r.stopTwin(name)
	r.stop(name, pick(r, 0, time.Second))
	r.twins[name] = r.spawn(name, spare)
	r.wait(20 * time.Second)
	heal := func() {}
	if r.oneIn(2) {
		r.note("cut off the twin")
		heal = r.Cut(nektontest.Link{To: spare})
		r.wait(2 * time.Minute >> r.rng.IntN(5))
	}
	r.restart(name, name, spare)
	r.wait(time.Minute >> r.rng.IntN(5))
	heal()
	r.wait(time.Minute)
	if r.twins[name].node.GetSelfStatus() != down {
		r.stopTwin(name)
	}
}

func (r *trial) stopTwin(name string) {
	if twin := r.twins[name]; twin != nil {
		r.note("stop the twin of", name)
		r.must(twin.node.Stop(0))
		delete(r.twins, name)
	}
}

// changeCluster names all nodes, but may take the vote from one, or remove it.
func (r *trial) changeCluster(name string) {
	r.name(r.names...)
	switch r.rng.IntN(3) {
	case 0:
		delete(r.cluster, types.NodeId(name))
	case 1:
		r.cluster[types.NodeId(name)] = types.NodeUpdate{Addr: name, ClusterDomain: name[:1]}
	}
	told := r.some()
	r.note("cluster", r.cluster, "on", told)
	synctest.Wait() // the logs are written
	for _, other := range told {
		p := r.processes[other]
		p.node.UpdateCluster(r.cluster)
		p.noteCluster(r.cluster)
		p.isOpen = p.isOpen || r.isActive(p, other)
		if _, isKnown := r.cluster[types.NodeId(name)]; !isKnown {
			p.log.forget(name)
			delete(p.read, types.NodeId(name))
		}
	}
}

func (r *trial) changeActiveMap() {
	r.active = activeMap([]string{"ewx", "ewx", "ex", "wx", "e", "w"}[r.rng.IntN(6)])
	told := r.some()
	r.note("activate", r.active, "on", told)
	for _, name := range told {
		_ = r.nodes[name].UpdateClusterDomainsActiveMap(r.active) // a node that joins now may be cut off
		p := r.processes[name]
		p.active = r.active
		p.isOpen = p.isOpen || r.isActive(p, name)
		if !r.isActive(p, name) && r.isUp(name) && time.Since(p.calledAt) > time.Second {
			r.fail("%s is UP in an inactive domain", name)
		}
	}
}

// changeKeys takes the next step of introducing or rotating a key. Originals have no keys.
func (r *trial) changeKeys() {
	if len(r.isOld) > 0 {
		return
	}
	if len(r.keySteps) == 0 {
		var current []byte
		if len(r.config.Keys) > 0 {
			current = r.config.Keys[0]
		}
		next := testKey(fmt.Sprint(r.rng.Uint64()))
		r.keySteps = [][][]byte{{current, next}, {next, current}, {next}}
	}
	r.config.Keys, r.keySteps = r.keySteps[0], r.keySteps[1:]
	r.note("change the keys; steps left:", len(r.keySteps))
	for _, name := range r.newNodes() {
		r.must(r.nodes[name].SetKeys(r.config.Keys...))
	}
}
