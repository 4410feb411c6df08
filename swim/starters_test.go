package swim_test

import (
	"testing"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
)

func TestOnlyAFewStartersAreListedWithoutAPing(t *testing.T) {
	for _, test := range []struct {
		name        string
		list        []string
		incarnation uint32
		isJoin      bool
		want        member.State
	}{
		{"a starter", names(2, 2), 1, true, member.Alive},
		{"at its second seed", names(0, 2), 1, true, member.Alive},
		{"four starters", names(2, 5), 1, true, member.Alive},
		{"another cluster", names(2, 6), 1, true, member.Unknown},
		{"a nekton node", names(2, 2), 500_000, true, member.Unknown},
		{"no join", names(2, 2), 1, false, member.Unknown},
	} {
		t.Run(test.name, func(t *testing.T) {
			n := newNode(t, 1, onMemberlistWire)
			rows := n.rows(test.list...)
			rows[len(rows)-1].Stamp.Incarnation = test.incarnation
			n.Frame(n.now, nil, &swim.Frame{Kind: swim.FrameOpen, Join: test.isJoin, Rows: rows})
			n.expectState("n2", test.want)
			testkit.Expect(t, "the node pings", len(n.take().packets(probe.Ping)) > 0, test.want == member.Unknown)
		})
	}
}
