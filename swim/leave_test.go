package swim_test

import (
	"runtime"
	"testing"
	"time"

	"github.com/nekton-go/nekton/swim"
)

func TestALeaveDoesNotCopyTheList(t *testing.T) {
	allocated := func(members int) uint64 {
		core := coreAmong(members)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		core.Leave(0)
		runtime.ReadMemStats(&after)
		return after.TotalAlloc - before.TotalAlloc
	}
	const more = 4000
	if small, large := allocated(100), allocated(100+more); large > small+4*more { // a copy takes at least a pointer for each
		t.Errorf("a leave allocates %d bytes, and %d with %d more members", small, large, more)
	}
}

func TestAnUnansweredLeaveTriesEveryMember(t *testing.T) {
	for _, members := range []int{0, 1, 5, 64, 65, 200} {
		core := coreAmong(members)
		core.Leave(0)
		var r swim.Ready
		pinged := map[string]bool{}
		for now, done := time.Duration(0), false; !done && now < time.Minute; now = r.Next {
			core.Tick(now, now)
			core.Ready(now, false, &r)
			for _, p := range r.Packets {
				pinged[p.To.Name] = true
			}
			var missed int
			if _, missed, done = core.Departed(); missed != members {
				t.Fatalf("after %v, %d of %d members have missed the leave", now, missed, members)
			}
		}
		if _, _, done := core.Departed(); !done || len(pinged) != members {
			t.Errorf("%d of %d members were pinged, and done is %v", len(pinged), members, done)
		}
	}
}
