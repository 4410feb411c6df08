package lease

import (
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

func TestTheDirectoryIsLimitedAndEmptiesItself(t *testing.T) {
	testkit.SkipIfShort(t)
	d := directory{entries: map[holderKey]*entry{}}
	expect := func(when string, want int) {
		t.Helper()
		if len(d.entries) != want {
			t.Fatalf("%s: %d entries, want %d", when, len(d.entries), want)
		}
	}
	d.note(0, "w", request{To: formatID(1), Term: time.Second})
	expect("after round 1", 0)
	for serial := range uint64(maxEntries + 1) {
		d.note(0, "w", request{To: formatID(serial), Term: time.Second, Number: 1})
	}
	expect("beyond the limit", maxEntries)
	d.note(0, "w", request{To: formatID(1), Term: time.Second, Number: 2})
	if r := d.use(MaxTerm, "w", 1); r == nil || r.Number != 2 {
		t.Errorf("a full directory has not replaced an entry: %+v", r)
	}
	d.note(MaxTerm, "w", request{To: formatID(2), Number: 1})
	expect("after a release", maxEntries-1)
	d.use(2*MaxTerm, "w", 1)
	expect("with one ID in use", 1)
	d.note(4*MaxTerm, "v", request{To: formatID(1 << 60), Term: pollTerm})
	expect("with none in use", 0)
}
