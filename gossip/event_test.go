package gossip_test

import (
	"context"
	"encoding/gob"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/types"
)

// recordEvents writes a node's events to a log, and pauses after each.
func recordEvents(ctx context.Context, g *gossip.Node, pause time.Duration) *testkit.Log {
	events := new(testkit.Log)
	go func() {
		for e := range g.Events(ctx) {
			fmt.Fprintln(events, e.Name, strings.TrimPrefix(e.Status.String(), "NODE_STATUS_"), e.Keys)
			time.Sleep(pause)
		}
		fmt.Fprintln(events, "end")
	}()
	return events
}

func expectEvents(t *testing.T, events *testkit.Log, want ...string) {
	t.Helper()
	time.Sleep(time.Minute)
	if got := strings.TrimSpace(strings.Join(events.Take(), "")); got != strings.Join(want, "\n") {
		t.Errorf("got the events %q, want %q", got, want)
	}
}

func TestEventsReportEachKindOfChange(t *testing.T) {
	play(t, func(w *world) {
		w.guests = "29"
		g := w.make("1").(*gossip.Node)
		events := recordEvents(w.Context(), g, 0)
		expectEvents(t, events, "1 NOT_IN_QUORUM []")
		g.UpdateSelf("own", 1)
		expectEvents(t, events, "1 NOT_IN_QUORUM [own]")
		w.start("1")
		expectEvents(t, events, "1 UP []")
		if err := w.make("2").Start(w.seeds("1")); err != nil {
			t.Fatal(err)
		}
		expectEvents(t, events)
		w.list("1", "2")
		expectEvents(t, events, "2 UP []")
		w.nodes["2"].UpdateSelf("k", 1)
		expectEvents(t, events, "2 UP [k]")
		w.nodes["2"].UpdateSelf("k", 1)
		old := w.original("9", "1")
		expectEvents(t, events)
		w.list("1", "2", "9")
		time.Sleep(time.Minute)
		events.Take()
		gob.Register(map[int]int{})
		old.set("k", map[int]int{1: 1, 2: 2, 3: 3})
		expectEvents(t, events, "9 UP [k]") // once, although every push-pull repeats it
		w.stop(time.Second, "2")
		expectEvents(t, events, "2 DOWN []")
		w.list("1")
		expectEvents(t, events, "2 INVALID [k]", "9 INVALID [from k]")
		w.stop(time.Second, "1")
		expectEvents(t, events, "1 DOWN []", "end")
		expectEvents(t, recordEvents(w.Context(), g, 0), "1 DOWN [own]", "end")
	})
}

func TestASlowLoopDelaysNothingAndGetsTheLastState(t *testing.T) {
	play(t, func(w *world) {
		w.start("1")
		g := w.nodes["1"].(*gossip.Node)
		events := recordEvents(w.Context(), g, 20*time.Second)
		synctest.Wait()
		began := time.Now()
		for i := range 100 {
			g.UpdateSelf(types.StoreKey(fmt.Sprint(i%2)), i)
		}
		w.stop(time.Second, "1")
		if took := time.Since(began); took > time.Second {
			t.Errorf("the node took %v", took)
		}
		expectEvents(t, events, "1 UP []", "1 DOWN [0 1]", "end")
	})
}

// The body of the loop may have read the state in between.
func TestAChangeThatIsUndoneStillCausesAnEvent(t *testing.T) {
	play(t, func(w *world) {
		w.start("1")
		g := w.nodes["1"].(*gossip.Node)
		g.UpdateSelf("k", 1)
		events := recordEvents(w.Context(), g, 20*time.Second)
		synctest.Wait()
		g.UpdateSelf("k", 2)
		g.UpdateSelf("k", 1)
		expectEvents(t, events, "1 UP [k]", "1 UP [k]")
	})
}
