package probe

import (
	"fmt"
	"net/netip"
	"runtime"
	"testing"
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

func numbered(i int) member.Claim {
	addr := netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}), 7946)
	return member.Claim{Name: fmt.Sprint("n", i), Addr: addr, State: member.Alive, Stamp: member.Stamp{Incarnation: 1}}
}

// listOf returns the list of n0 in a cluster of so many members in three zones.
func listOf(members int) *member.Table {
	cfg := member.Config{
		ProbeInterval: time.Second, SuspicionMult: 4, Confirmations: 3, BelieveRefusals: true, TombstoneTTL: time.Hour, MaxMembers: 2 * members,
	}
	list := member.New(cfg, numbered(0))
	for i := range members {
		list.Apply(time.Second, numbered(i), member.Own)
		list.SetZone(numbered(i).Name, fmt.Sprint(i%3))
	}
	return list
}

// A copy of the list would take at least a pointer for each member.
func TestNoEventCopiesTheList(t *testing.T) {
	const members = 10_000
	list, p, now := listOf(members), newProber(0), time.Minute
	accuse := func(state member.State) {
		c := numbered(7)
		c.State, c.From = state, "n0"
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
