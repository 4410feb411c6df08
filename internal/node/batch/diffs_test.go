package batch

import (
	"slices"
	"testing"

	"github.com/nekton-go/nekton/swim"
)

// The member n2 runs release 0.8, and has just joined.
func TestDifferencesAreRelayedOnlyToMembersThatReadThem(t *testing.T) {
	for version, want := range map[uint64]bool{2: true, 0: false} {
		n := newNode(t, 4)
		n.cfg.ReadsDiffs = func(name string) bool { return name != "n2" }
		body := pack([]change{{to: 2, entries: []entry{{key: []byte("k"), version: version}}}})
		p := piece{kind: kindBatch, series: seriesOfN0(), seq: 1, body: body}
		p.route.Limit = n.view.Self().Place
		n.mustReceive(t, 0, "n1", p.encode())
		n.mustReceive(t, 0, "n2", (&piece{kind: kindRequest, series: seriesOfN0(), wanted: []uint64{1}}).encode())
		toOld := slices.DeleteFunc(n.Ready(0).Packets, func(p swim.Packet) bool { return p.To.Name != "n2" })
		for _, kind := range []byte{kindBatch, kindFragment} {
			if got := len(piecesOf(toOld, kind)) > 0; got != want {
				t.Errorf("version %d: pieces of kind %d are sent: %v", version, kind, got)
			}
		}
	}
}
