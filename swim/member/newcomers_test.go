package member

import (
	"testing"
	"time"
)

func TestOnlyPossibleConfirmationsAreExpected(t *testing.T) {
	tab := table("a", "b", "c", "d")
	suspect := func(name, from string) {
		c := claim(name, Suspect, 2)
		c.From = from
		tab.Apply(0, c, Gossip)
	}
	suspect("a", "self")
	if got := tab.expectedConfirmations(tab.members.find("a")); got != 3 {
		t.Errorf("one suspect of 5 members: %d confirmations are expected, want 3", got)
	}
	suspect("b", "self")
	suspect("c", "self")
	if got := tab.expectedConfirmations(tab.members.find("a")); got != 1 {
		t.Errorf("three suspects of 5 members: %d confirmations are expected, want 1", got)
	}
	if suspect("a", "b"); len(tab.members.find("a").Suspicion.Accusers) != 1 {
		t.Error("a suspect has confirmed a suspicion")
	}
	if suspect("a", "d"); len(tab.members.find("a").Suspicion.Accusers) != 2 {
		t.Error("an alive member's confirmation is not counted")
	}
	if got, want := tab.deadline(tab.members.find("a")), 4*time.Second; got != want {
		t.Errorf("with all possible confirmations it ends after %v, want %v", got, want)
	}

	tab = table("a")
	tab.Apply(time.Second, claim("newcomer", Alive, 2), Own)
	suspect("a", "self")
	if got := tab.expectedConfirmations(tab.members.find("a")); got != 0 {
		t.Errorf("a member has joined since the suspect's last message: %d confirmations are expected, want 0", got)
	}
	tab.Heard(2*time.Second, "a")
	if got := tab.expectedConfirmations(tab.members.find("a")); got != 1 {
		t.Errorf("the suspect was heard since then: %d confirmations are expected, want 1", got)
	}
}
