package gossip_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/types"
)

// reads checks that each node reads what each publishes under "from".
func (w *world) reads(ids ...string) {
	w.Helper()
	for id := range w.nodes {
		for _, of := range ids {
			if got := w.value(id, of, "from"); got != of {
				w.Errorf("%s reads %v of %s", id, got, of)
			}
		}
	}
}

func TestNodesShowEachOther(t *testing.T) {
	for _, version := range []string{"v1", "v2"} {
		t.Run(version, func(t *testing.T) {
			play(t, func(w *world) {
				w.version = version
				w.start("1", "2", "3")
				for id, g := range w.nodes {
					g.UpdateSelf("from", id)
				}
				time.Sleep(5 * time.Second)
				w.up("1", "2", "3")
				w.reads("1", "2", "3")
				if w.old.Load() > 0 {
					t.Error("nodes that speak nekton's wire speak memberlist's, too")
				}
			})
		})
	}
}

func TestAClusterOfTheOriginalMovesNodeByNodeAndBack(t *testing.T) {
	play(t, func(w *world) {
		old := map[string]*original{"1": w.original("1"), "2": w.original("2", "1"), "3": w.original("3", "1", "2")}
		time.Sleep(5 * time.Second)
		ids := []string{"1", "2", "3"}
		for _, id := range ids {
			_ = old[id].Close(false)
			g := w.make(id)
			g.UpdateSelf("from", id)
			began := time.Now()
			if err := g.Start(w.seeds(ids...)); err != nil {
				t.Fatal(err)
			}
			w.list(ids...)
			delete(old, id)
			time.Sleep(10 * time.Second)
			t.Logf("%s is replaced after %v", id, time.Since(began)-10*time.Second)
			w.up(ids...)
			w.reads(ids...)
			for name, o := range old {
				if len(o.members()) != 3 || o.value(id, "from") != id {
					t.Errorf("%s has the members %v, and reads %v", name, o.members(), o.value(id, "from"))
				}
			}
		}
		time.Sleep(2 * time.Minute)
		before := w.old.Load()
		time.Sleep(10 * time.Minute)
		if sent := w.old.Load() - before; sent > 0 {
			t.Errorf("minutes after the last original has gone, %d packets are sent on memberlist's wire", sent)
		}
		w.up(ids...)

		for i, id := range ids {
			_ = w.nodes[id].Stop(5 * time.Second)
			delete(w.nodes, id)
			old[id] = w.original(id, slices.Concat(ids[:i], ids[i+1:])...)
			time.Sleep(10 * time.Second)
			w.up(ids...)
			w.reads(ids...)
			for name, o := range old {
				if len(o.members()) != 3 {
					t.Errorf("%s has the members %v", name, o.members())
				}
			}
		}
	})
}

func TestACrashIsSeenOnBothWires(t *testing.T) {
	play(t, func(w *world) {
		o, p := w.original("8"), w.original("9", "8")
		w.start("1", "2", "3")
		if err := w.make("4").Start(w.seeds("1", "9")); err != nil { // it connects the two halves
			t.Fatal(err)
		}
		w.list("1", "2", "3", "8", "9")
		time.Sleep(10 * time.Second)
		w.up("1", "2", "3", "8", "9")
		_ = w.nodes["2"].Stop(0)
		_ = p.Close(false)
		time.Sleep(time.Minute)
		w.shows("1", map[string]types.NodeStatus{"1": up, "2": down, "3": up, "8": up, "9": down})
		if len(o.members()) != 4 {
			t.Errorf("8 has the members %v", o.members())
		}
	})
}

// docs/migrating.md says how soon a crash is noticed, with and without an old node.
func TestACrashIsSeenInTime(t *testing.T) {
	testkit.SkipIfShort(t)
	for most, others := range map[time.Duration][]string{
		time.Second:      {"1", "2", "3", "4", "5"},
		30 * time.Second: {"1", "2", "3", "4"}, // and one of the original
	} {
		for dead := 1; dead <= 3; dead += 2 {
			t.Run(fmt.Sprintf("%d nodes of nekton/node %d crashes", len(others), dead), func(t *testing.T) {
				play(t, func(w *world) {
					w.start(others...)
					old := w.original("9", "1")
					if len(others) == 5 {
						_ = old.Close(false)
					}
					time.Sleep(2 * time.Minute)
					if n := len(old.members()); len(others) < 5 && n != 5 {
						t.Fatalf("the original has %d members", n)
					}
					want := map[string]types.NodeStatus{}
					for i, id := range others {
						if want[id] = up; i > 0 && i <= dead {
							want[id] = down
							_ = w.nodes[id].Stop(0)
						}
					}
					time.Sleep(most)
					for id, info := range w.nodes["1"].GetLocalState() {
						if id != "1" && id != "9" && info.Status != want[string(id)] {
							t.Errorf("%d of %d have crashed: %v later, %s is %v", dead, len(others), most, id, info.Status)
						}
					}
				})
			})
		}
	}
}

func TestOtherClustersAndVersionsStayApart(t *testing.T) {
	play(t, func(w *world) {
		w.original("8")
		w.start("1", "2")
		for i, other := range [][2]string{{"v2", "another"}, {"v3", "cluster"}} {
			id := fmt.Sprint(5 + i)
			for _, seed := range []string{"1", "8"} {
				g := gossip.On(w.network, gossip.New(at(id), types.NodeId(id), 1, usual(), other[0], other[1], ""), &w.old)
				err := g.Start(w.seeds(seed))
				if err == nil {
					t.Errorf("%v is let in by %s", other, seed)
				}
				t.Log(err)
				time.Sleep(10 * time.Second)
				if len(g.GetNodes()) != 1 {
					t.Errorf("%v has met others: %v", other, g.GetNodes())
				}
				_ = g.Stop(0)
			}
		}
		w.up("1", "2")
		if got := w.nodes["1"].GetNodes(); len(got) != 2 {
			t.Errorf("members are %v", got)
		}
	})
}

func TestAVersionMismatchIsNamed(t *testing.T) {
	play(t, func(w *world) {
		w.start("1")
		for cluster, want := range map[string]string{"cluster": "gossip version mismatch", "other": "another cluster"} {
			g := gossip.On(w.network, gossip.New(at("2"), "2", 1, usual(), types.DEFAULT_GOSSIP_VERSION, cluster, ""), &w.old)
			if err := g.Start(w.seeds("1")); err == nil || !strings.HasSuffix(err.Error(), "refused: "+want) {
				t.Errorf("with the cluster ID %q, the error is %v", cluster, err)
			}
			_ = g.Stop(0)
		}
	})
}

// The starting node is close to the original, and learns of a distant peer's large value long before it has fetched it.
func TestAStartingNodeErasesNoValuesOnAnOriginal(t *testing.T) {
	testkit.SkipIfShort(t)
	playSites(t, func(s *sites) {
		s.name("e1", "e2", "w1")
		o := s.launchOriginal("e1")
		far := s.launch("w1")
		far.UpdateSelf("small", 1)
		far.UpdateSelf("large", make([]byte, 50_000))
		time.Sleep(time.Minute)
		s.Delay(nektontest.Link{From: "e2", To: "w1", Only: nektontest.TCP}, time.Second, time.Second)
		s.seeds = map[types.NodeId]types.GossipNodeConfiguration{"e1": {KnownUrl: "e1"}}
		s.launch("e2")
		for range 40 {
			time.Sleep(400 * time.Millisecond)
			o.Reconcile(s.Context(), "e2v1")
			if o.value("w1", "large") == nil {
				s.Fatal("the original has lost the value")
			}
		}
	})
}
