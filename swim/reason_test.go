package swim_test

import (
	"fmt"
	"testing"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
)

// The application pings two members out of turn, of which one is silent. It gets both results. Unlike a probe of the papers, the failed
// one makes no member suspect, and does not raise the health score.
func TestAProbeForTheApplicationOnlyReportsItsResult(t *testing.T) {
	n := newNode(t, 9)
	n.silent = []string{"n2"}
	for _, name := range []string{"n1", "n2"} {
		n.Ping(n.now, probe.Peer{Name: name, Addr: addrOf(name)})
	}
	results := describe(n.run(500*ms).Pings, func(v probe.Result) string { return fmt.Sprint(v.Member.Name, " ", v.Alive) })
	testkit.Expect(t, "targets, and whether they acked", results, "n1 true, n2 false")
	n.expectState("n2", member.Alive)
	testkit.Expect(t, "the health score", n.Health(), 0)
}
