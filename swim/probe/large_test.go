package probe

import (
	"runtime"
	"testing"
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

// A copy of the list would take at least a pointer for each member.
func TestNoEventCopiesTheList(t *testing.T) {
	const members = 10_000
	list := listOf(members)
	p := newProber(0)
	now := time.Minute
	accuse := func(state member.State) {
		c := numbered(7)
		c.State = state
		c.From = "n0"
		list.Apply(now, c, member.Own)
	}
	for _, event := range []struct {
		name string
		do   func()
	}{
		{"a join", func() { list.Apply(now, numbered(members), member.Own); list.SetZone(numbered(members).Name, "1") }},
		{"a suspicion", func() { accuse(member.Suspect) }},
		{"a failure", func() { accuse(member.Dead) }},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		event.do()
		for end := now + 3*time.Second; now < end; now += time.Second {
			p.Tick(now, now, list.View())
			list.Next()
			if !list.View().IsZoned() {
				t.Fatal("a member is in no zone")
			}
		}
		runtime.ReadMemStats(&after)
		if got := after.TotalAlloc - before.TotalAlloc; got > 4*members {
			t.Errorf("%s allocates %d bytes", event.name, got)
		}
	}
}
