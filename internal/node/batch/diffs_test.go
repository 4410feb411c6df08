package batch

import (
	"slices"
	"testing"

	"github.com/nekton-go/nekton/internal/diffstore"
	"github.com/nekton-go/nekton/swim"
)

// The member n2 has just joined.
func TestDifferencesAreRelayedOnlyToMembersThatReadThem(t *testing.T) {
	whole := entry{version: 2, size: 2, value: []byte{diffstore.AnySizeMark}}
	midSize := entry{size: 2, value: []byte{1}}
	anySize := entry{size: 3, value: []byte{diffstore.AnySizeMark, 1}}
	for _, c := range []struct {
		entry entry
		level diffstore.Level
		want  bool
	}{
		{whole, diffstore.None, true},
		{midSize, diffstore.None, false},
		{midSize, diffstore.MidSize, true},
		{anySize, diffstore.MidSize, false},
		{anySize, diffstore.AnySize, true},
	} {
		n := newNode(t, 4)
		n.cfg.DiffLevel = func(name string) diffstore.Level {
			if name == "n2" {
				return c.level
			}
			return diffstore.AnySize
		}
		body := pack([]change{{to: 2, entries: []entry{c.entry, whole}}})
		p := piece{kind: kindBatch, series: seriesOfN0(), seq: 1, body: body}
		p.route.Limit = n.view.Self().Place
		n.mustReceive(t, 0, "n1", p.encode())
		n.mustReceive(t, 0, "n2", (&piece{kind: kindRequest, series: seriesOfN0(), wanted: []uint64{1}}).encode())
		toOld := slices.DeleteFunc(n.Ready(0).Packets, func(p swim.Packet) bool { return p.To.Name != "n2" })
		for _, kind := range []byte{kindBatch, kindFragment} {
			if got := len(piecesOf(toOld, kind)) > 0; got != c.want {
				t.Errorf("%+v: pieces of kind %d are sent: %v", c, kind, got)
			}
		}
	}
}
