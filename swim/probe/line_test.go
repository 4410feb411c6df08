package probe

import (
	"fmt"
	"slices"
	"testing"

	"github.com/nekton-go/nekton/swim/member"
)

func TestALineGoesOnceRoundTheRing(t *testing.T) {
	for _, size := range []int{1, 2, 500, 2 * maxWaiting} {
		var l line
		for i := range size {
			l.add(&stranger{member: member.Claim{Name: fmt.Sprint("x", i)}})
		}
		waiting, from := l.len, member.Hash("x0")+1
		if waiting > maxWaiting || waiting < min(size, maxWaiting/2) {
			t.Errorf("of %d strangers, %d wait", size, waiting)
		}
		var distances []uint64
		for q := l.after(from); q != nil; q = l.after(from) {
			if l.find(q.member.Name, q.member.Addr) != q {
				t.Fatalf("%s waits, and is not found", q.member.Name)
			}
			distances = append(distances, member.Hash(q.member.Name)-from)
			l.drop(q)
		}
		if len(distances) != waiting || l.len != 0 || !slices.IsSorted(distances) {
			t.Errorf("of %d strangers, %d had their turn; in order: %v", waiting, len(distances), slices.IsSorted(distances))
		}
	}
}
