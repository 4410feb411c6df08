package gossip_test

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// Allocated bytes stand in for CPU time, because they do not depend on the machine's load.
func TestAnIdleNodeDoesLittleForEachMember(t *testing.T) {
	testkit.SkipIfShort(t)
	playSites(t, func(s *sites) {
		const size, seconds = 30, 30
		var names []string
		for i := range size {
			names = append(names, fmt.Sprint("e", i))
		}
		s.name(names...)
		s.start(names...)
		time.Sleep(time.Minute)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		time.Sleep(seconds * time.Second)
		runtime.ReadMemStats(&after)
		perMember := (after.TotalAlloc - before.TotalAlloc) / seconds / size / size
		s.Log(perMember, "bytes per member and second")
		if perMember > 200 {
			s.Error("want at most 200")
		}
	})
}
