package nekton

import (
	"fmt"
	"net/netip"
	"testing"
	"time"
)

// A node forgets members that are gone, in its loops over events and in its table, even if nothing else happens.
func TestWhoIsGoneIsForgotten(t *testing.T) {
	c := cluster{members: map[string]*row{}, loops: map[*loop]struct{}{}, maxGone: 100}
	l := c.enter()
	var events []string
	for i := range 10 {
		m := Member{Name: fmt.Sprint("m", i), State: Alive, Since: time.Now()}
		for _, m.State = range []State{Alive, Failed} {
			m.Since = time.Now().Add(-rememberGone - time.Second)
			c.set(m)
			for e, ok := c.next(l, ""); ok; e, ok = c.next(l, "") {
				events = append(events, e.String())
			}
		}
	}
	if len(events) != 20 || events[0] != "m0 joined" || events[19] != "m9 gone: failed" {
		t.Errorf("it tells %q", events)
	}
	if len(l.told) > 0 {
		t.Errorf("the loop remembers %d members", len(l.told))
	}
	if c.forget(); len(c.members) > 0 {
		t.Errorf("a day later, %d are remembered", len(c.members))
	}
	for i := range c.maxGone + 10 {
		c.set(Member{Name: fmt.Sprint("x", i), State: Left, Since: time.Now()})
	}
	if len(c.members) != c.maxGone || c.members["x9"] != nil || c.gone()[0].Name != "x109" {
		t.Errorf("%d are remembered, want the latest %d", len(c.members), c.maxGone)
	}
}

// The body of a loop may take longer than members that are gone are remembered.
func TestALoopThatIsBusyForADayMissesNobody(t *testing.T) {
	c := cluster{members: map[string]*row{}, loops: map[*loop]struct{}{}, maxGone: 100}
	l := c.enter()
	c.set(Member{Name: "m", State: Alive})
	first, _ := c.next(l, "")
	c.set(Member{Name: "m", State: Failed, Since: time.Now().Add(-rememberGone - time.Second)})
	if gone := c.gone(); len(gone) > 0 {
		t.Errorf("a day later, %v are gone", gone)
	}
	c.set(Member{Name: "m", State: Alive})
	second, _ := c.next(l, "")
	third, _ := c.next(l, "")
	if first.Kind != Joined || second.Kind != Gone || third.Kind != Joined {
		t.Errorf("it tells: %v, %v, %v", first, second, third)
	}
}

// A member was suspect while the body of a loop was busy, and is alive again.
func TestAnUpdateHasNews(t *testing.T) {
	c := cluster{members: map[string]*row{}, loops: map[*loop]struct{}{}, maxGone: 100}
	l := c.enter()
	c.set(Member{Name: "m", State: Alive})
	c.next(l, "")
	c.set(Member{Name: "m", State: Suspect})
	c.set(Member{Name: "m", State: Alive})
	if e, ok := c.next(l, ""); ok {
		t.Errorf("it tells that %v", e)
	}
}

func TestAnEventSaysWhatIsNew(t *testing.T) {
	at := netip.MustParseAddrPort
	was := Member{Name: "a", Addr: at("127.0.0.1:1"), State: Suspect,
		values: published(map[string][]byte{"load": {1}, "old": {1}, "same": {1}})}
	for want, is := range map[string]Member{
		"a updated: alive, at 127.0.0.1:2": {Name: "a", Addr: at("127.0.0.1:2"), State: Alive, values: was.values},
		`a updated: alive, "a b", load, no old`: {Name: "a", Addr: was.Addr, State: Alive,
			values: published(map[string][]byte{"load": {2}, "a b": {1}, "same": {1}})},
		"a updated: suspect": {Name: "a", Addr: was.Addr, State: Suspect, values: was.values},
	} {
		if got := (Event{Kind: Updated, Member: is, Was: was}).String(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	if got := (Event{Kind: Updated, Member: Member{Name: "a", State: Alive}}).String(); got != "a updated" {
		t.Errorf("without the member before: %s", got)
	}
}

// A key has to be replaced when it has encrypted four billion times, which is long before its nonces run out.
func TestTheLogAsksForAnotherKeyInTime(t *testing.T) {
	if first := wornOut(1 << 32); wornOut(1<<32-1) != 0 || first == 0 || wornOut(1<<33-1) != first || wornOut(1<<33) == first {
		t.Error("it asks too early, too late, or not again")
	}
}
