package gossip

import (
	"fmt"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/swim/member"
)

// All 20 members of two zones send a round. Without zones, about half of the 60 packets would cross. Here only the two carriers of each
// zone send one across, and the graph within each zone reaches all of its members.
func TestOnlyCarriersSendAcrossZones(t *testing.T) {
	crossings := 0
	reached := map[string]bool{}
	for self := range 20 {
		r := newRounds()
		view := zonedList(self).View()
		r.Fresh()
		targets, _ := r.RoundByZone(time.Second, view)
		for _, m := range targets {
			if view.ZoneOf(m.Name) == view.OwnZone() {
				reached[m.Name] = true
			} else {
				crossings++
			}
		}
	}
	testkit.Expect(t, "packets across zones", crossings, 4)
	testkit.Expect(t, "members reached within their zone", len(reached), 20)
}

// All carriers of an edge may be among the suspects.
func TestZonesAreIgnoredWhileSeveralMembersAreSuspect(t *testing.T) {
	list := zonedList(0)
	list.Apply(0, update(1, member.Suspect), member.Own)
	list.Apply(0, update(2, member.Suspect), member.Own)
	targets, due := newRounds().RoundByZone(time.Second, list.View())
	testkit.Expect(t, "a round is due", due, true)
	testkit.Expect(t, "targets that are not left to chance", len(targets), 0)
}

func zonedList(self int) *member.Table {
	list := listAt(self, 20)
	for i := range 20 {
		list.SetZone(fmt.Sprint(i), fmt.Sprint("zone ", i%2))
	}
	return list
}
