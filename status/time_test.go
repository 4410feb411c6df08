package status_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/status"
)

// The one that has named the others may be the one that dies.
func TestThePageOutlivesTheNodeThatWasAsked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := healthy("a", "b", "c")
		h := status.Handler(f)
		look(t, h)
		delete(f.answers, "a")
		time.Sleep(time.Minute)
		if v := look(t, h); len(v.Nodes) != 3 || v.Nodes[0].Runs {
			t.Errorf("got %+v", v.Nodes)
		}
	})
}

func TestAllPagesTogetherAskOnce(t *testing.T) {
	testkit.SkipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		var names []string
		for i := range 1000 {
			names = append(names, fmt.Sprintf("store-%03d", i))
		}
		f := healthy(names...)
		f.believe("store-001", "store-999", report.Suspect)
		h := status.Handler(f)
		v := look(t, h)
		look(t, h)
		if len(v.Names) != 1000 || len(v.Nodes) != 200 || v.Nodes[199].Name != "store-999" {
			t.Errorf("there are %d, and drawn are %d", len(v.Names), len(v.Nodes))
		}
		if n := f.asked.Load(); n != 1000 {
			t.Errorf("there were %d questions to 1000 members", n)
		}
	})
}
