package gossip_test

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/transport"
	"github.com/nekton-go/nekton/types"
)

func TestStartSaysWhatIsWrongWithTheArguments(t *testing.T) {
	long, negative := strings.Repeat("x", 600), usual()
	negative.ProbeInterval = -1
	for _, c := range []struct {
		name, addr, id, cluster string
		intervals               types.GossipIntervals
		want                    string
	}{
		{"no address", "", "1", "c", usual(), "address"},
		{"no port", "127.0.0.1", "1", "c", usual(), "port"},
		{"no IP", "300.1.1.1:7000", "1", "c", usual(), "300.1.1.1"},
		{"no id", "127.0.0.1:0", "", "c", usual(), "0 bytes"},
		{"a long id", "127.0.0.1:0", long, "c", usual(), "600 bytes"},
		{"a long cluster id", "127.0.0.1:0", "1", long, usual(), "limit 512"},
		{"a negative interval", "127.0.0.1:0", "1", "c", negative, "negative"},
	} {
		g := gossip.New(c.addr, types.NodeId(c.id), 1, c.intervals, "v1", c.cluster, "")
		g.UpdateSelf("k", 7)
		if err := g.Start(types.GossipStartConfiguration{}); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: Start returned %v, want %q", c.name, err, c.want)
		}
		if info, err := g.GetLocalNodeInfo(types.NodeId(c.id)); err != nil || info.Value["k"] != 7 || info.Id != types.NodeId(c.id) {
			t.Errorf("%s: the store does not work: %+v, %v", c.name, info, err)
		}
		if err := g.Stop(0); !errors.Is(err, net.ErrClosed) {
			t.Errorf("%s: Stop returned %v", c.name, err)
		}
	}
}

// idle checks what the methods of a node without sockets return.
func idle(t *testing.T, g gossip.Gossiper) {
	t.Helper()
	if got := g.GetNodes(); got == nil || len(got) != 0 {
		t.Errorf("GetNodes returned %v, want an empty list", got)
	}
	if _, err := g.Ping("1", "10.0.0.1:9002"); !errors.Is(err, net.ErrClosed) {
		t.Errorf("Ping returned %v", err)
	}
	g.UpdateSelfClusterDomain("elsewhere")
	g.UpdateSelfClusterDomain("d")
	g.UpdateSelf("k", "v")
	if got := g.ExternalNodeLeave("peer"); got != g.NodeId() {
		t.Errorf("ExternalNodeLeave returned %q, want the node itself: it is not UP", got)
	}
}

func TestCallsOfANodeThatDoesNotRunDoNoHarm(t *testing.T) {
	play(t, func(w *world) {
		w.domains = map[string]string{"1": "d"}
		g := w.make("1")
		for range 2 {
			idle(t, g)
			if err := g.UpdateClusterDomainsActiveMap(nil); !errors.Is(err, net.ErrClosed) {
				t.Errorf("UpdateClusterDomainsActiveMap returned %v", err)
			}
			if err := g.Stop(time.Second); !errors.Is(err, net.ErrClosed) {
				t.Errorf("Stop returned %v", err)
			}
			if err := g.Start(types.GossipStartConfiguration{}); err != nil {
				t.Fatal(err)
			}
			if err := g.Start(types.GossipStartConfiguration{}); err == nil {
				t.Error("a running node was started")
			}
			if err := g.Stop(time.Second); err != nil {
				t.Errorf("Stop returned %v", err)
			}
		}
		w.config.QuorumProviderType = types.QUORUM_PROVIDER_FAILURE_DOMAINS
		if err := g.Start(w.seeds()); err != nil { // it waits for its domain
			t.Fatal(err)
		}
		idle(t, g)
		if err := g.Stop(time.Minute); err != nil {
			t.Errorf("Stop returned %v", err)
		}
	})
}

func TestExactlyOneOfConcurrentStopsSucceeds(t *testing.T) {
	play(t, func(w *world) {
		w.start("1", "2", "3")
		var group sync.WaitGroup
		errs := make([]error, 8)
		for i := range errs {
			group.Go(func() { errs[i] = w.nodes["1"].Stop(5 * time.Second) })
		}
		group.Wait()
		succeeded := 0
		for _, err := range errs {
			if err == nil {
				succeeded++
			}
		}
		if succeeded != 1 {
			t.Errorf("%d calls of Stop succeeded: %v", succeeded, errs)
		}
	})
}

func TestWhoLeavesIsDownAtOnceAndStaysSo(t *testing.T) {
	play(t, func(w *world) {
		w.start("1", "2", "3", "4", "5", "6")
		began := time.Now()
		if err := w.nodes["6"].Stop(10 * time.Second); err != nil || time.Since(began) > time.Second {
			t.Errorf("it left after %v: %v", time.Since(began), err)
		}
		for range 5 {
			time.Sleep(3 * time.Second)
			for _, id := range []string{"1", "2", "3", "4", "5"} {
				if info, _ := w.nodes[id].GetLocalNodeInfo("6"); info.Status != types.NODE_STATUS_DOWN {
					t.Errorf("after %v, %s shows it as %v", time.Since(began), id, info.Status)
				}
			}
		}
		if got := w.nodes["6"].GetSelfStatus(); got != types.NODE_STATUS_DOWN {
			t.Errorf("it is %v itself", got)
		}
	})
}

func TestALeaveThatNobodyHearsStopsTheNodeAllTheSame(t *testing.T) {
	play(t, func(w *world) {
		w.start("1", "2", "3")
		w.network.Cut(func(_, _ netip.AddrPort) bool { return true })
		g, began := w.nodes["1"], time.Now()
		if err := g.Stop(300 * time.Millisecond); err == nil || time.Since(began) > time.Second {
			t.Errorf("Stop returned %v after %v", err, time.Since(began))
		}
		if l, err := w.network.Listen(at("1")); err != nil {
			t.Errorf("the address is taken: %v", err)
		} else {
			_ = l.Close()
		}
		if err := g.Stop(time.Second); err != nil {
			t.Errorf("the second Stop returned %v", err)
		}
		if err := g.Stop(time.Second); err == nil {
			t.Error("the third Stop succeeded")
		}
	})
}

func TestWithoutALiveSeedANodeGoesOnTrying(t *testing.T) {
	play(t, func(w *world) {
		g := w.make("1")
		began := time.Now()
		if err := g.Start(w.seeds("1", "2")); err != nil {
			t.Errorf("its own address is a seed, but Start returned %v", err)
		}
		if err := w.make("3").Start(w.seeds("2")); err == nil || !strings.Contains(err.Error(), "10.0.0.2") || time.Since(began) > 5*time.Second {
			t.Errorf("after %v, Start returned %v", time.Since(began), err)
		}
		time.Sleep(time.Hour)
		if err := w.make("2").Start(w.seeds()); err != nil {
			t.Fatal(err)
		}
		w.list("1", "2", "3")
		time.Sleep(10 * time.Second)
		w.up("1", "2", "3")
	})
}

// When all seeds come back at new addresses at once, no other node knows where they are. They
// find the others at the addresses of UpdateCluster.
// In the original, memberlist adds the port. Programs whose nodes all have one port may leave it out.
func TestASeedNeedsNoPort(t *testing.T) {
	play(t, func(w *world) {
		w.start("1")
		c := types.GossipStartConfiguration{Nodes: map[types.NodeId]types.GossipNodeConfiguration{"1": {KnownUrl: "10.0.0.1"}}}
		if err := w.make("2").Start(c); err != nil {
			t.Error(err)
		}
		w.list("1", "2")
		time.Sleep(time.Second)
		w.up("1", "2")
	})
}

func TestSeedsThatMoveTogetherFindTheOthers(t *testing.T) {
	play(t, func(w *world) {
		all := []string{"1", "2", "3", "4", "5", "6", "7", "8"}
		for _, id := range all {
			if err := w.make(id).Start(w.seeds("1", "2", "3")); err != nil {
				t.Fatal(err)
			}
		}
		w.list(all...)
		time.Sleep(10 * time.Second)
		for _, id := range all[:3] {
			_ = w.nodes[id].Stop(0)
		}
		for i, id := range all[:3] {
			if err := w.makeAt(at(fmt.Sprint(11+i)), id).Start(w.seeds("11", "12", "13")); err != nil {
				t.Fatal(err)
			}
		}
		w.list(all...)
		time.Sleep(time.Minute) // mostly it takes no time, and sometimes several turns
		w.up(all...)
	})
}

func TestStopEndsAStartThatJoins(t *testing.T) {
	play(t, func(w *world) {
		w.network.Cut(func(_, _ netip.AddrPort) bool { return true })
		g, outcome := w.make("1"), make(chan error, 1)
		go func() { outcome <- g.Start(w.seeds("2")) }()
		time.Sleep(time.Second)
		if err := g.Stop(time.Minute); err != nil {
			t.Error(err)
		}
		if err := <-outcome; !errors.Is(err, net.ErrClosed) {
			t.Errorf("Start returned %v", err)
		}
	})
}

func TestPing(t *testing.T) {
	play(t, func(w *world) {
		old := w.original("9")
		w.start("1", "2")
		if took, err := w.nodes["1"].Ping("2", at("2")); err != nil || took <= 0 {
			t.Errorf("it takes %v, %v", took, err)
		}
		for addr, id := range map[string]types.NodeId{at("2"): "somebody else", at("7"): "7", "10.0.0.2": "2", "": ""} {
			began := time.Now()
			if _, err := w.nodes["1"].Ping(id, addr); err == nil || time.Since(began) > 2*time.Second {
				t.Errorf("%q at %q: %v after %v", id, addr, err, time.Since(began))
			}
		}
		if err := w.make("3").Start(w.seeds("9")); err != nil {
			t.Fatal(err)
		}
		if took, err := w.nodes["3"].Ping("9", at("9")); err != nil || took <= 0 {
			t.Errorf("an original takes %v, %v; its members are %v", took, err, old.members())
		}
	})
}

func TestAPartitionHeals(t *testing.T) {
	play(t, func(w *world) {
		w.start("1", "2", "3", "4", "5")
		mend := w.network.Cut(func(a, b netip.AddrPort) bool { return (a.Addr().As4()[3] <= 2) != (b.Addr().As4()[3] <= 2) })
		time.Sleep(time.Hour)
		w.shows("1", map[string]types.NodeStatus{"1": out, "2": up, "3": down, "4": down, "5": down})
		w.shows("3", map[string]types.NodeStatus{"1": down, "2": down, "3": up, "4": up, "5": up})
		w.nodes["1"].UpdateSelf("from", "1")
		mend()
		time.Sleep(30 * time.Second)
		w.up("1", "2", "3", "4", "5")
		w.reads("1")
	})
}

// A step is something that happens to a node.
type step struct {
	node int
	what string
	wait time.Duration
}

// Nodes form a cluster in the end, in whatever order they were started and stopped.
func TestAnySequenceOfStartAndStopIsFine(t *testing.T) {
	testkit.SkipIfShort(t)
	steps := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) step {
		return step{
			rapid.IntRange(1, 3).Draw(t, "node"),
			rapid.SampledFrom([]string{"start", "stop", "leave", "set", "wait"}).Draw(t, "what"),
			rapid.SampledFrom([]time.Duration{time.Millisecond, time.Second, time.Minute}).Draw(t, "wait"),
		}
	}), 1, 12)
	testkit.SeedRapid(t)
	rapid.Check(t, func(rt *rapid.T) {
		story := steps.Draw(rt, "story")
		var problem string
		synctest.Test(t, func(*testing.T) { problem = live(story) })
		if problem != "" {
			rt.Fatal(problem)
		}
	})
}

func live(story []step) (problem string) {
	w := &world{network: transport.NewNetwork(), version: "v2", nodes: map[string]gossip.Gossiper{}}
	running := map[string]bool{}
	ids := []string{"1", "2", "3"}
	for _, id := range ids {
		defer w.make(id).Stop(0)
	}
	start := func(id string) error {
		err := w.nodes[id].Start(w.seeds(ids...))
		if running[id] == (err == nil) {
			return fmt.Errorf("start of %s, running %v: %w", id, running[id], err)
		}
		running[id] = true
		return nil
	}
	for i, s := range story {
		id, err := fmt.Sprint(s.node), error(nil)
		switch s.what {
		case "start":
			err = start(id)
		case "stop":
			_ = w.nodes[id].Stop(0)
			running[id] = false
		case "leave":
			_ = w.nodes[id].Stop(3 * time.Second)
			running[id] = false
		case "set":
			w.nodes[id].UpdateSelf("k", i)
		case "wait":
			time.Sleep(s.wait)
		}
		if err != nil && !strings.Contains(err.Error(), "%!w") {
			return fmt.Sprintf("step %d: %v", i, err)
		}
	}
	for _, id := range ids {
		if !running[id] {
			if err := start(id); err != nil {
				return err.Error()
			}
		}
		w.nodes[id].UpdateSelf("from", id)
	}
	w.list(ids...)
	time.Sleep(2 * time.Minute)
	for _, id := range ids {
		for _, of := range ids {
			if info, _ := w.nodes[id].GetLocalNodeInfo(types.NodeId(of)); info.Status != types.NODE_STATUS_UP || info.Value["from"] != of {
				return fmt.Sprintf("%s shows of %s: %v", id, of, info)
			}
		}
	}
	return ""
}

func TestAllMethodsMayBeCalledAtOnce(t *testing.T) {
	testkit.SkipIfShort(t)
	play(t, func(w *world) {
		w.original("9")
		w.start("1", "2", "3")
		g, end := w.nodes["1"], time.Now().Add(30*time.Second)
		var group sync.WaitGroup
		for _, f := range []func(i int){
			func(i int) { g.UpdateSelf("k", map[string]any{"i": i}) },
			func(int) {
				for _, info := range g.GetLocalState() {
					info.Value["mine"] = true
				}
			},
			func(int) { g.GetStoreKeyValue("k"); g.GetStoreKeys(); g.GetNodes(); g.MetaInfo(); g.GetSelfStatus() },
			func(i int) { w.list([]string{"1", "2", "3", "9"}[:2+i%3]...) },
			func(i int) {
				g.Update(types.NodeInfoMap{"2": {Id: "2", LastUpdateTs: time.Now(), Value: types.StoreMap{"k": i}}})
			},
			func(int) { _ = w.nodes["2"].Stop(time.Second) },
			func(int) { _ = w.nodes["2"].Start(w.seeds("9", "1", "3")) },
			func(int) { _, _ = g.Ping("2", at("2")); g.UpdateSelfClusterDomain("d"); g.ExternalNodeLeave("2") },
		} {
			group.Go(func() {
				for i := 0; time.Now().Before(end); i++ {
					f(i)
					time.Sleep(100 * time.Millisecond)
				}
			})
		}
		group.Wait()
		_ = w.nodes["2"].Start(w.seeds("9", "1", "3"))
		w.list("1", "2", "3", "9")
		time.Sleep(30 * time.Second)
		w.up("1", "2", "3", "9")
	})
}

func TestOnSockets(t *testing.T) {
	c := types.GossipStartConfiguration{Nodes: map[types.NodeId]types.GossipNodeConfiguration{}}
	peers := map[types.NodeId]types.NodeUpdate{}
	var nodes []gossip.Gossiper
	for attempt := 0; len(nodes) < 3; attempt++ {
		i, addr := len(nodes), freeAddress()
		id := types.NodeId(fmt.Sprint(i))
		c.Nodes[id] = types.GossipNodeConfiguration{KnownUrl: addr}
		peers[id] = types.NodeUpdate{Addr: addr, QuorumMember: true}
		g := gossip.New(addr, id, 1, usual(), "v1", "sockets", "")
		if err := g.Start(c); errors.Is(err, syscall.EADDRINUSE) && attempt < 10 {
			continue // another socket has taken the port in the meantime
		} else if err != nil {
			t.Fatal(err)
		}
		defer g.Stop(0)
		g.UpdateSelf("k", i)
		nodes = append(nodes, g)
	}
	for _, g := range nodes {
		g.UpdateCluster(peers)
	}
	for end := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		missing := 0
		for _, g := range nodes {
			for i := range nodes {
				if v := g.GetStoreKeyValue("k")[types.NodeId(fmt.Sprint(i))]; v.Value != i || v.Status != up {
					missing++
				}
			}
		}
		if missing == 0 {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("%d of 9 values are missing", missing)
		}
	}
}
