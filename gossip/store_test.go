package gossip_test

import (
	"bytes"
	"encoding/gob"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
	"unsafe"

	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/types"
)

// Openstorage publishes values like these: structs by value, registered under names of its own.
type (
	apiNode struct {
		ID       string
		Disks    map[string]apiDisk
		NodeData map[string]any
		Started  time.Time
	}
	apiDisk struct{ Size uint64 }
	apiInfo struct{ Tags []string }
	level   int // not registered
)

func init() {
	gob.RegisterName("prefix/api.Node", apiNode{})
	gob.RegisterName("prefix/api.Info", apiInfo{})
	gob.Register(map[string]any{})
}

func published(id string) types.StoreMap {
	return types.StoreMap{
		"node": apiNode{
			ID: id, Disks: map[string]apiDisk{"sda": {1 << 40}, "sdb": {2}}, Started: time.Unix(1e9, 5).UTC(),
			NodeData: map[string]any{"info": apiInfo{[]string{"a", "b"}}, "slots": []int{1, 2}},
		},
		"count": 7, "nothing": nil, "": 1.5, "1 MiB": bytes.Repeat([]byte(id), 1<<20),
	}
}

func TestOthersReadWhatAProgramPublishes(t *testing.T) {
	testkit.SkipIfShort(t)
	play(t, func(w *world) {
		old := w.original("9")
		w.start("1", "2")
		for id, g := range w.nodes {
			for key, value := range published(id) {
				g.UpdateSelf(key, value)
			}
			g.UpdateSelf("level", level(3))
		}
		if err := w.make("3").Start(w.seeds("9", "1")); err != nil {
			t.Fatal(err)
		}
		w.list("1", "2", "3", "9")
		time.Sleep(20 * time.Second)
		for id, g := range w.nodes {
			for _, of := range []string{"1", "2"} {
				want := published(of)
				if want["level"] = nil; id == of {
					want["level"] = level(3) // a node reads back what it has written
				}
				info, err := g.GetLocalNodeInfo(types.NodeId(of))
				if err != nil || !reflect.DeepEqual(info.Value, want) {
					t.Errorf("%s reads of %s: %.300v, %v", id, of, info.Value, err)
				}
				for key := range want {
					if want["level"] = nil; !reflect.DeepEqual(old.value(of, key), want[key]) {
						t.Errorf("the original reads of %s: %q is %.300v", of, key, old.value(of, key))
					}
				}
			}
		}
	})
}

func TestAnEqualValueIsNotPublishedAgain(t *testing.T) {
	play(t, func(w *world) {
		w.start("1", "2")
		changed := func() time.Time { return gossip.ChangedAt(w.nodes["2"], "1") }
		set := func(value any) {
			w.nodes["1"].UpdateSelf("node", value)
			time.Sleep(10 * time.Second)
		}
		node := published("1")["node"].(apiNode)
		set(node)
		first := changed()
		for range 5 {
			set(published("1")["node"])
		}
		if first.IsZero() || !changed().Equal(first) {
			t.Errorf("published at %v, and again at %v", first, changed())
		}
		node.Disks["sda"] = apiDisk{1} // the program changes what it has given
		set(node)
		if got := w.value("2", "1", "node").(apiNode).Disks["sda"].Size; got != 1 || !changed().After(first) {
			t.Errorf("after a change within the value, others read %d", got)
		}
	})
}

func TestLastUpdateTsIsASignOfLife(t *testing.T) {
	play(t, func(w *world) {
		w.make("1").UpdateSelf("k", "published")
		w.start("1", "2")
		age := func(id types.NodeId) time.Duration {
			info, _ := w.nodes["2"].GetLocalNodeInfo(id)
			if read := w.nodes["2"].GetStoreKeyValue("k")[id].LastUpdateTs; !read.Equal(info.LastUpdateTs) {
				t.Errorf("GetStoreKeyValue has %v, and GetLocalNodeInfo %v", read, info.LastUpdateTs)
			}
			return time.Since(info.LastUpdateTs)
		}
		time.Sleep(10 * time.Minute)
		if age("1") != 0 || age("2") != 0 {
			t.Errorf("an idle peer is %v old, and the node itself %v", age("1"), age("2"))
		}

		for _, ago := range []time.Duration{11 * time.Minute, 9 * time.Minute} { // the last change decides a merge
			w.nodes["2"].Update(types.NodeInfoMap{"1": {Id: "1", LastUpdateTs: time.Now().Add(-ago), Value: types.StoreMap{"k": "updated"}}})
			if got := w.value("2", "1", "k"); (got == "updated") != (ago < 10*time.Minute) {
				t.Errorf("after an Update from %v ago, the value is %v", ago, got)
			}
		}

		time.Sleep(time.Minute)
		w.network.Cut(func(_, _ netip.AddrPort) bool { return true })
		time.Sleep(2 * time.Minute)
		if got := age("1"); got < 110*time.Second || got > 121*time.Second {
			t.Errorf("a peer that has been silent for two minutes is %v old", got)
		}
	})
}

func TestAValueThatNobodyCanReadHarmsNoOther(t *testing.T) {
	testkit.SkipIfShort(t)
	play(t, func(w *world) {
		w.start("1", "2")
		g := w.nodes["1"]
		g.UpdateSelf("channel", make(chan int))
		g.UpdateSelf(types.StoreKey(strings.Repeat("k", 300)), 1)
		g.UpdateSelf("large", make([]byte, 20<<20))
		g.UpdateSelf("good", 7)
		time.Sleep(10 * time.Second)
		info, _ := w.nodes["2"].GetLocalNodeInfo("1")
		if want := (types.StoreMap{"good": 7, "channel": nil}); !reflect.DeepEqual(info.Value, want) {
			t.Errorf("others read %v, want %v", info.Value, want)
		}
	})
}

// alone is a node that was never started.
func alone() gossip.Gossiper {
	return gossip.New("10.0.0.1:9002", "1", 3, usual(), "v1", "cluster", "d")
}

func TestWhoHasOtherKeysIsLeftOutAndWhoHasNoneIsIn(t *testing.T) {
	g := alone()
	g.UpdateSelf("k", 1)
	give := func(id types.NodeId, status types.NodeStatus, values types.StoreMap) {
		g.AddNode(id, types.NODE_STATUS_NEVER_GOSSIPED, false, "")
		if values != nil {
			g.Update(types.NodeInfoMap{id: {Id: id, GenNumber: 9, LastUpdateTs: time.Now(), Value: values}})
		}
		if err := g.UpdateNodeStatus(id, status); err != nil {
			t.Fatal(err)
		}
	}
	give("has", types.NODE_STATUS_DOWN, types.StoreMap{"k": 2, "other": nil})
	give("suspect", types.NODE_STATUS_SUSPECT_DOWN, types.StoreMap{"k": level(3)})
	give("other keys", types.NODE_STATUS_UP, types.StoreMap{"other": 1})
	give("no keys", types.NODE_STATUS_UP, nil)
	give("invalid", types.NODE_STATUS_INVALID, types.StoreMap{"k": 4, "hidden": 1})
	give("never", types.NODE_STATUS_NEVER_GOSSIPED, types.StoreMap{"k": 5})

	got := map[types.NodeId]any{}
	for id, v := range g.GetStoreKeyValue("k") {
		if got[id] = v.Value; v.Id != id || v.LastUpdateTs.IsZero() {
			t.Errorf("%s: %+v", id, v)
		}
	}
	if want := map[types.NodeId]any{"1": 1, "has": 2, "suspect": level(3), "no keys": nil}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if got, want := g.GetStoreKeys(), []types.StoreKey{"hidden", "k", "other"}; !slices.Equal(got, want) {
		t.Errorf("the keys are %q, want %q", got, want)
	}
	if v := g.GetStoreKeyValue("k")["has"]; v.GenNumber != 9 || v.Status != types.NODE_STATUS_DOWN {
		t.Errorf("has is %+v", v)
	}
}

func TestUpdateTakesWhatIsLaterAndNoConfiguration(t *testing.T) {
	g := alone()
	g.AddNode("p", types.NODE_STATUS_DOWN, true, "d")
	now := time.Now()
	for _, step := range []struct {
		at    time.Time
		value int
		want  any
	}{
		{now.Add(-time.Hour), 1, nil}, // AddNode was later
		{now.Add(time.Hour), 2, 2},
		{now.Add(time.Hour), 3, 2},
		{now.Add(2 * time.Hour), 4, 4},
	} {
		g.Update(types.NodeInfoMap{
			"p": {Id: "p", LastUpdateTs: step.at, Status: types.NODE_STATUS_UP, Addr: "x:1", ClusterDomain: "e",
				Value: types.StoreMap{"k": step.value}},
			"x": {Id: "x", LastUpdateTs: step.at}, "1": {Id: "1", LastUpdateTs: step.at, Value: types.StoreMap{"k": 0}},
		})
		info, err := g.GetLocalNodeInfo("p")
		if err != nil || info.Value["k"] != step.want || !info.QuorumMember || info.ClusterDomain != "d" || info.Addr != "" ||
			info.Status != types.NODE_STATUS_DOWN {
			t.Errorf("%d at %v: %+v, %v", step.value, step.at, info, err)
		}
	}
	g.Update(types.NodeInfoMap{"p": {Id: "q", LastUpdateTs: now.Add(time.Hour * 3)}})
	if state := g.GetLocalState(); len(state) != 2 || len(state["1"].Value) != 0 || state["p"].Value["k"] != 4 {
		t.Errorf("the state is %v", state)
	}
}

func TestWhatIsReturnedBelongsToTheCaller(t *testing.T) {
	g := alone()
	g.AddNode("p", types.NODE_STATUS_DOWN, false, "")
	given := types.StoreMap{"list": []string{"a", "b"}}
	g.Update(types.NodeInfoMap{"p": {Id: "p", LastUpdateTs: time.Now().Add(time.Hour), Value: given}})
	given["list"].([]string)[0] = "changed after the call"
	g.GetLocalState()["p"].Value["list"].([]string)[1] = "changed in a copy"
	info, _ := g.GetLocalNodeInfo("p")
	delete(info.Value, "list")
	if got := g.GetStoreKeyValue("list")["p"].Value; !reflect.DeepEqual(got, []string{"a", "b"}) {
		t.Errorf("the value is %q", got)
	}
}

func TestAValueIsDecodedOnceForEachChange(t *testing.T) {
	play(t, func(w *world) {
		w.start("1", "2")
		for _, want := range []string{"first", "other"} {
			w.nodes["1"].UpdateSelf("k", []string{want})
			time.Sleep(10 * time.Second)
			decodings := map[*byte]bool{} // copies share their strings
			for range 3 {
				got := w.nodes["2"].GetStoreKeyValue("k")["1"].Value.([]string)
				if got[0] != want {
					t.Errorf("read %q, want %q", got[0], want)
				}
				decodings[unsafe.StringData(got[0])] = true
				got[0] = "changed by a reader"
			}
			if len(decodings) != 1 {
				t.Errorf("%q was decoded %d times", want, len(decodings))
			}
		}
	})
}

func TestANodeKnowsItself(t *testing.T) {
	g := alone()
	info, err := g.GetLocalNodeInfo("1")
	if err != nil || info.Status != types.NODE_STATUS_NOT_IN_QUORUM || info.GenNumber != 3 || info.ClusterDomain != "d" ||
		info.QuorumMember || info.Addr != "" || info.Value == nil || info.LastUpdateTs.IsZero() {
		t.Errorf("a new node knows of itself: %+v, %v", info, err)
	}
	if m := g.MetaInfo(); m.Id != "1" || m.GenNumber != 3 || m.ClusterId != "cluster" || m.GossipVersion != "v1" ||
		!m.LastUpdateTs.Equal(info.LastUpdateTs) {
		t.Errorf("its meta is %+v", m)
	}
	g.UpdateCluster(nil)
	if len(g.GetLocalState()) != 1 {
		t.Error("it is gone after an update without it")
	}
	_, unknown := g.GetLocalNodeInfo("x")
	for _, err := range []error{unknown, g.UpdateNodeStatus("x", types.NODE_STATUS_UP), g.RemoveNode("x")} {
		if err == nil || !strings.Contains(err.Error(), `"x"`) {
			t.Errorf("of an unknown node: %v", err)
		}
	}
}

func TestALaterProcessOfTheSameGenerationReplacesTheWholeMap(t *testing.T) {
	play(t, func(w *world) {
		w.start("1", "2")
		w.nodes["2"].UpdateSelf("role", "db")
		w.nodes["2"].UpdateSelf("disks", 4)
		time.Sleep(time.Minute)
		if role := w.value("1", "2", "role"); role != "db" {
			w.Errorf("before the restart, the role is %v", role)
		}

		w.crash("2")
		w.make("2").UpdateSelf("disks", 5) // with a lower version than before
		if err := w.nodes["2"].Start(w.seeds("1")); err != nil {
			w.Error(err)
		}
		time.Sleep(time.Minute)
		if role, disks := w.value("1", "2", "role"), w.value("1", "2", "disks"); role != nil || disks != 5 {
			w.Errorf("after the restart, the role is %v, with %v disks", role, disks)
		}
	})
}
