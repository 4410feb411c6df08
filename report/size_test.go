package report_test

import (
	"context"
	"encoding/json"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/report"
)

// To ask 1,000 members costs a few megabytes: one whole answer, and summaries, which do not grow with the cluster.
func TestSummariesAreShort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const members = 20
		w := &world{t: t, nodes: map[string]*nekton.Node{}}
		w.start("a", nil)
		for i := 1; i < members; i++ {
			w.start(fmt.Sprint("member-", i), nil)
		}
		time.Sleep(time.Minute)
		size := func(q report.Question) int {
			a, err := w.nodes["a"].Inspect(context.Background(), "", q)
			b, _ := json.Marshal(a)
			if err != nil {
				t.Fatal(err)
			}
			return len(b)
		}
		whole, summary := size(report.Question{NoValues: true}), size(report.Question{Summary: true, NoValues: true, Try: true})
		all := 1000*(whole/members) + 1000*summary
		t.Logf("%d members: a whole answer has %d bytes, and a summary %d; 1,000 members would send %d", members, whole, summary, all)
		if summary > 5000 || all > 5<<20 {
			t.Errorf("a summary has %d bytes, and all have %d", summary, all)
		}
		for _, n := range w.nodes {
			n.Kill()
		}
	})
}
