package gossip

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/swim/member"
)

func TestDuplicatesCountTowardTheLimit(t *testing.T) {
	q := NewQueue(4, 1)
	q.Add("claim", false)
	q.Add("suspicion", true)
	for range 9 {
		q.Heard("claim")
		q.Heard("suspicion")
	}
	take(q, 9, 2)
	if got := take(q, 9, 2); !slices.Equal(got, []string{"suspicion"}) {
		t.Errorf("sent again: %v", got)
	}
}

// After its first round, an item ends with three duplicates, or two among 100 members or more, unless the graph may miss members.
func TestFrequentItemsCostTheSameInAnyGroup(t *testing.T) {
	for _, tt := range []struct {
		members, suspects int
		now               time.Duration
		want              int
	}{
		{9, 0, time.Minute, 3}, {99, 0, time.Minute, 3}, {300, 1, time.Minute, 2}, {1000, 0, time.Minute, 2},
		{300, 2, time.Minute, 9}, {300, 0, time.Second, 9},
	} {
		t.Run(fmt.Sprintf("%+v", tt), func(t *testing.T) {
			table := member.New(member.Config{MaxMembers: tt.members}, member.Claim{Name: "self"})
			for i := range tt.members - 1 {
				c := member.Claim{Name: fmt.Sprint(i), Addr: netip.MustParseAddrPort("10.0.0.1:7946"), State: member.Alive}
				table.Apply(0, c, member.Own)
				if c.State = member.Suspect; i < tt.suspects {
					table.Apply(0, c, member.Own)
				}
			}
			q := NewQueue(4, 3)
			q.Add("change", false)
			for range 3 {
				take(q, tt.members, 1)
			}
			copies := 1
			for copies < 20 && !q.HeardOften(tt.now, "change", table.View()) {
				copies++
			}
			if copies != tt.want || q.Len() > 0 {
				t.Errorf("it ends with %d duplicates, and %d items are left", copies, q.Len())
			}
		})
	}
}

func TestASecondRoundWaitsForDuplicates(t *testing.T) {
	const fanout, members, first, wait = 3, 100, time.Second, 200 * time.Millisecond
	q := NewQueue(4, fanout)
	q.Add("change", false)
	for _, round := range []struct {
		at   time.Duration
		want int
	}{{first, fanout}, {first + wait/2, 0}, {first + wait, fanout}} {
		copies := 0
		for range fanout {
			q.TakeOften(round.at, wait, members, func(string) bool {
				copies++
				return true
			})
		}
		if copies != round.want {
			t.Errorf("the round at %v has %d copies, want %d", round.at, copies, round.want)
		}
	}
}

func TestACopyOfAnItemThatIsNotQueuedIsIgnored(t *testing.T) {
	testkit.Expect(t, "dropped", NewQueue(4, 3).HeardOften(0, "change", listAt(0, 2).View()), false)
}
