package member

import (
	"math"
	"testing"
)

// Every cell of the table above supersedes (SWIM §4.2).
func TestSupersedes(t *testing.T) {
	type cell [3]bool // the result for i < j, i = j and i > j
	never, greater, atLeast, always := cell{}, cell{false, false, true}, cell{false, true, true}, cell{true, true, true}
	for update, row := range map[State][5]cell{
		// entry: unknown, alive, suspect, dead, left
		Unknown: {never, never, never, never, never},
		Alive:   {always, greater, greater, greater, greater},
		Suspect: {never, atLeast, greater, never, never},
		Dead:    {never, atLeast, atLeast, never, never},
		Left:    {never, atLeast, atLeast, atLeast, never},
	} {
		for held, cell := range row {
			for i, want := range cell {
				if got := supersedes(update, uint32(i+1), State(held), 2); got != want {
					t.Errorf("%v(%d) supersedes %v(2): %v, want %v", update, i+1, State(held), got, want)
				}
			}
		}
	}
	if !supersedes(Alive, 1, Suspect, math.MaxUint32) {
		t.Error("a suspicion at the highest incarnation cannot be refuted")
	}
}

// What Apply makes of a gossiped update about a member at incarnation 2.
func TestPrecedence(t *testing.T) {
	const probed = "probed" // it is admitted only after an ack
	for _, c := range []struct {
		held, update State
		want         [3]any // at incarnation 1, 2 and 3
	}{
		{Alive, Alive, [3]any{Alive, Alive, Alive}},
		{Alive, Suspect, [3]any{Alive, Suspect, Suspect}},
		{Alive, Dead, [3]any{Alive, Dead, Dead}},
		{Alive, Left, [3]any{Alive, Left, Left}},
		{Suspect, Alive, [3]any{Suspect, Suspect, Alive}},
		{Suspect, Suspect, [3]any{Suspect, Suspect, Suspect}},
		{Suspect, Dead, [3]any{Suspect, Dead, Dead}},
		{Suspect, Left, [3]any{Suspect, Left, Left}},
		{Dead, Alive, [3]any{Dead, Dead, probed}},
		{Dead, Suspect, [3]any{Dead, Dead, Dead}},
		{Dead, Dead, [3]any{Dead, Dead, Dead}},
		{Dead, Left, [3]any{Dead, Left, Left}},
		{Left, Alive, [3]any{Left, Left, probed}},
		{Left, Suspect, [3]any{Left, Left, Left}},
		{Left, Dead, [3]any{Left, Left, Left}},
		{Left, Left, [3]any{Left, Left, Left}},
	} {
		for _, rules := range []Rules{PlainSWIM, Lifeguard, Nekton} {
			for i, want := range c.want {
				if rules == Nekton && c.held.Live() && want == Dead {
					want = Suspect // recheck.go verifies a death first
				}
				tab := table("m", "a", "b", "c")
				tab.cfg.Rules = rules
				tab.setState(0, tab.members.find("m"), claim("m", c.held, 2))
				change := tab.Apply(0, claim("m", c.update, uint32(i+1)), Gossip)
				var got any = tab.View().Get("m").State
				if change.Meet {
					got = probed
				}
				if got != want {
					t.Errorf("%v: %v(2), then %v(%d): %v, want %v", rules, c.held, c.update, i+1, got, want)
				}
			}
		}
	}
}

func TestRulesHaveTextForms(t *testing.T) {
	for name, want := range map[string]Rules{"swim": PlainSWIM, "lifeguard": Lifeguard, "nekton": Nekton} {
		var got Rules
		err := got.UnmarshalText([]byte(name))
		if text, _ := want.MarshalText(); err != nil || got != want || string(text) != name {
			t.Errorf("%q is parsed as %v (error: %v), and %d is written as %q", name, got, err, want, text)
		}
	}
	if new(Rules).UnmarshalText([]byte("raft")) == nil {
		t.Error("an unknown name is accepted")
	}
}
