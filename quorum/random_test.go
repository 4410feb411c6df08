package quorum

import (
	"maps"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/types"
)

// A walk is a random run of the node "a" among a few others. It also keeps what the outputs of the
// machine say.
type walk struct {
	m      *Machine
	now    time.Duration
	status map[types.NodeId]types.NodeStatus // as commands and changes say
	counts map[types.NodeId]string           // the members that the last UpdateCluster counted, and their domains
	asked  []types.NodeId
}

var (
	anyID     = rapid.SampledFrom([]types.NodeId{"a", "b", "c", "d", "e", "f"})
	anyDomain = rapid.SampledFrom([]string{"east", "west", "south"})
	anyStatus = rapid.Custom(func(t *rapid.T) types.NodeStatus { return types.NodeStatus(rapid.IntRange(0, 7).Draw(t, "status")) })
	anyMap    = rapid.MapOf(anyDomain, rapid.SampledFrom([]types.ClusterDomainState{"Active", "Active", "Inactive"}))
	anySpan   = rapid.SampledFrom([]time.Duration{0, 1, second, 10 * second, minute})
)

func randomLife(t *rapid.T) {
	w := &walk{m: New("a", "east"), status: map[types.NodeId]types.NodeStatus{"a": out}}
	t.Repeat(map[string]func(*rapid.T){
		"start": func(t *rapid.T) {
			w.m.Start(StartConfig{
				Provider: types.QuorumProvider(rapid.IntRange(0, 3).Draw(t, "provider")), ActiveMap: anyMap.Draw(t, "map"),
				Domains:       rapid.MapOf(anyID, anyDomain).Draw(t, "domains"),
				QuorumTimeout: anySpan.Draw(t, "quorum timeout"), Probation: anySpan.Draw(t, "probation"),
			})
		},
		"stop": func(*rapid.T) { w.m.Stop() },
		"event": func(t *rapid.T) {
			w.m.HandleEvent(w.now, types.StateEvent(rapid.IntRange(0, 7).Draw(t, "event")))
		},
		"peer alive": func(t *rapid.T) {
			id := anyID.Draw(t, "id")
			w.m.HandlePeerAlive(w.now, id)
			if n, known := w.m.Node(id); known && w.m.running && id != "a" && n.Status != up {
				t.Fatalf("%s is alive and %v", id, n.Status)
			}
		},
		"peer left": func(t *rapid.T) { w.m.HandlePeerLeft(w.now, anyID.Draw(t, "id")) },
		"answer": func(t *rapid.T) {
			if w.asked = append(w.asked, w.m.TakeSiblings()...); len(w.asked) > 0 {
				w.m.HandleSiblingAnswer(w.now, rapid.SampledFrom(w.asked).Draw(t, "sibling"), rapid.Bool().Draw(t, "answered"))
			}
		},
		"time": func(t *rapid.T) {
			w.now += anySpan.Draw(t, "span")
			w.m.HandleTimeout(w.now)
			if at, ok := w.m.NextDeadline(); ok && at <= w.now {
				t.Fatalf("deadline at %v is left at %v", at, w.now)
			}
		},
		"cluster":    w.updateCluster,
		"active map": func(t *rapid.T) { w.m.UpdateActiveMap(w.now, anyMap.Draw(t, "map")) },
		"own domain": func(t *rapid.T) {
			d := anyDomain.Draw(t, "domain")
			if _, counted := w.counts["a"]; counted && d != w.m.SelfDomain() {
				w.counts["a"] = d
			}
			w.m.SetSelfDomain(w.now, d)
		},
		"add": func(t *rapid.T) {
			id := anyID.Draw(t, "id")
			status := anyStatus.Draw(t, "status")
			w.m.AddNode(id, status, rapid.Bool().Draw(t, "member"), anyDomain.Draw(t, "domain"))
			if _, known := w.status[id]; !known {
				w.status[id] = status
			}
		},
		"remove": func(t *rapid.T) {
			if id := anyID.Draw(t, "id"); w.m.RemoveNode(id) == nil {
				delete(w.status, id)
			}
		},
		"set status": func(t *rapid.T) { _ = w.m.SetStatus(anyID.Draw(t, "id"), anyStatus.Draw(t, "status")) },
		"":           w.check,
	})
}

func (w *walk) updateCluster(t *rapid.T) {
	peers := make(map[types.NodeId]types.NodeUpdate)
	w.counts = make(map[types.NodeId]string)
	for _, id := range rapid.SliceOfDistinct(anyID, rapid.ID).Draw(t, "peers") {
		p := types.NodeUpdate{QuorumMember: rapid.Bool().Draw(t, "member"), ClusterDomain: anyDomain.Draw(t, "domain")}
		if peers[id] = p; p.QuorumMember {
			w.counts[id] = p.ClusterDomain
		}
	}
	for _, id := range w.m.UpdateCluster(w.now, peers) {
		w.status[id] = down
	}
	maps.DeleteFunc(w.status, func(id types.NodeId, _ types.NodeStatus) bool {
		_, named := peers[id]
		return !named && id != "a"
	})
}

// check runs after every step.
func (w *walk) check(t *rapid.T) {
	for _, c := range w.m.TakeChanges() {
		if _, known := w.status[c.ID]; !known {
			continue // it was removed since
		}
		if w.status[c.ID] != c.From || c.From == c.To || c.Self != (c.ID == "a") {
			t.Fatalf("change %+v does not follow %v", c, w.status[c.ID])
		}
		w.status[c.ID] = c.To
	}
	nodes := make(map[types.NodeId]Node)
	for _, id := range w.m.Nodes() {
		n, _ := w.m.Node(id)
		if w.status[id] != n.Status {
			t.Fatalf("%s is %v, the changes say %v", id, n.Status, w.status[id])
		}
		nodes[id] = n
	}
	if len(nodes) != len(w.status) {
		t.Fatalf("known are %v, the commands said %v", w.m.Nodes(), slices.Sorted(maps.Keys(w.status)))
	}
	if got, want := w.m.InQuorum(), hasMajority(w.m.cfg, nodes, w.counts); got != want {
		t.Fatalf("in quorum: %v, counting votes one by one: %v", got, want)
	}
}

// hasMajority decides by weighing the votes one against the other.
func hasMajority(cfg StartConfig, nodes map[types.NodeId]Node, counted map[types.NodeId]string) bool {
	if cfg.Provider == types.QUORUM_PROVIDER_NOOP {
		return true
	}
	isActive := func(domain string) bool {
		return cfg.Provider == types.QUORUM_PROVIDER_DEFAULT || cfg.ActiveMap[domain] == "Active"
	}
	balance := 0 // two for each that is alive, less one for each that should be
	for _, domain := range counted {
		if isActive(domain) {
			balance--
		}
	}
	for _, n := range nodes {
		if n.QuorumMember && isActive(n.Domain) && (n.Status == up || n.Status == out || n.Status == suspect) {
			balance += 2
		}
	}
	return isActive(nodes["a"].Domain) && balance > 0 // more than half, and not zero of zero
}

func TestRandomInputsKeepStatusesAndQuorumConsistent(t *testing.T) {
	testkit.SeedRapid(t)
	rapid.Check(t, randomLife)
}
