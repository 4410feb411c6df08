package gossip

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

func take(q *Queue[string], n, room int) (taken []string) {
	q.Take(n, func(item string) bool {
		if len(taken) == room {
			return false
		}
		taken = append(taken, item)
		return true
	})
	return taken
}

// SWIM §4.1: the least-sent item goes first, and each item is sent λ log n times.
func TestLeastSentGoesFirstUpToTheRetransmitLimit(t *testing.T) {
	q := NewQueue[string](4, 3)
	q.Add("old", true)
	q.Add("new", true)
	if got := take(q, 9, 1); !slices.Equal(got, []string{"new"}) {
		t.Errorf("first %v", got)
	}
	if got := take(q, 9, 1); !slices.Equal(got, []string{"old"}) {
		t.Errorf("then %v", got)
	}
	for range 9 {
		take(q, 99, 2)
	}
	if q.Len() != 0 {
		t.Errorf("after 4 × ⌈log10 100⌉ packets, %d items are left", q.Len())
	}
}

// With Together, all packets of a round have the same items, oldest first. In a small group, a round has fewer packets.
func TestAllPacketsOfARoundCarryTheSameItems(t *testing.T) {
	for members, want := range map[int]string{2: "ab cd ea", 3: "ab ab cd cd ea", 9: "ab ab ab cd cd cd ea"} {
		q := NewQueue[string](4, 3)
		q.Together = true
		for _, item := range "abcde" {
			q.Add(string(item), false)
		}
		var packets []string
		for range strings.Fields(want) {
			packets = append(packets, strings.Join(take(q, members, 2), ""))
		}
		if got := strings.Join(packets, " "); got != want {
			t.Errorf("among %d members: got %s, want %s", members, got, want)
		}
	}
}

func TestDuplicatesCountTowardTheLimit(t *testing.T) {
	q := NewQueue[string](4, 1)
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
		table := member.New(member.Config{MaxMembers: tt.members}, member.Claim{Name: "self"})
		for i := range tt.members - 1 {
			c := member.Claim{Name: fmt.Sprint(i), Addr: netip.MustParseAddrPort("10.0.0.1:7946"), State: member.Alive}
			table.Apply(0, c, member.Own)
			if c.State = member.Suspect; i < tt.suspects {
				table.Apply(0, c, member.Own)
			}
		}
		q := NewQueue[string](4, 3)
		q.Add("change", false)
		for range 3 {
			take(q, tt.members, 1)
		}
		copies := 1
		for copies < 20 && !q.HeardOften(tt.now, "change", table.View()) {
			copies++
		}
		if copies != tt.want || q.Len() > 0 {
			t.Errorf("%+v: it ends with %d duplicates, and %d items are left", tt, copies, q.Len())
		}
	}
}

// Along the graph, an update reaches all n members in ⌈log_k n⌉ hops.
func TestTheGraphReachesAllMembers(t *testing.T) {
	for _, n := range []int{2, 5, 27, 64, 100} {
		var claims []member.Claim
		for i := range n {
			addr := netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(i)}), 7946)
			claims = append(claims, member.Claim{Name: fmt.Sprint(i), Addr: addr, State: member.Alive, Stamp: member.Stamp{Incarnation: 1}})
		}
		next := map[string][]member.Member{}
		for _, c := range claims {
			t := member.New(member.Config{MaxMembers: n}, c)
			for _, o := range claims {
				t.Apply(0, o, member.Own)
			}
			next[c.Name] = NewRounds(time.Second, 3, rand.New(rand.NewPCG(1, 2))).aliveSuccessors(t.View().Ring(), t.View().Position())
		}
		know, hops := map[string]bool{"0": true}, 0
		for ; len(know) < n && hops < n; hops++ {
			for _, name := range slices.Collect(maps.Keys(know)) {
				for _, m := range next[name] {
					know[m.Name] = true
				}
			}
		}
		if most := int(math.Ceil(math.Log(float64(n)) / math.Log(3))); len(know) < n || hops > most+1 {
			t.Errorf("%d members: %d know after %d hops, want all after %d", n, len(know), hops, most)
		}
	}
}

// Under churn, rounds run at a sixth of the interval, or at a twentieth if packets are full. Other updates keep their average of one per
// interval, and are not delayed.
func TestChurnHasFrequentRounds(t *testing.T) {
	view := member.New(member.Config{MaxMembers: 1}, member.Claim{Name: "a"}).View()
	count := func(news func(*Rounds)) (rounds int) {
		r := NewRounds(200*time.Millisecond, 3, rand.New(rand.NewPCG(1, 2)))
		now := time.Second
		for ; now < 11*time.Second; now += time.Millisecond {
			news(r)
			if _, due := r.Round(now, view); due {
				rounds++
			}
		}
		if r.Fresh(); r.Next() > now+300*time.Millisecond {
			t.Errorf("other updates wait for %v", r.Next()-now)
		}
		return rounds
	}
	if churn, fresh := count((*Rounds).Churn), count((*Rounds).Fresh); churn < 300 || churn > 310 || fresh > 60 {
		t.Errorf("in 10 s, churn has %d rounds and other updates %d; want about 300 and 55", churn, fresh)
	}
	for _, hurry := range []func(*Rounds){(*Rounds).LeftOver, (*Rounds).Fresh} {
		if rounds := count(func(r *Rounds) { r.Churn(); hurry(r) }); rounds < 1000 || rounds > 1060 {
			t.Errorf("in 10 s, churn with full packets or other updates has %d rounds, want about 1000", rounds)
		}
	}
}

func TestASecondRoundWaitsForDuplicates(t *testing.T) {
	const fanout, members, first, wait = 3, 100, time.Second, 200 * time.Millisecond
	q := NewQueue[string](4, fanout)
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
