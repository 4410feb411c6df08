package member

import (
	"testing"
	"time"
)

// A member refutes, and then fails. Members that have missed the refutation list it as dead, and can confirm only with that.
func TestAnOutdatedDeadUpdateConfirms(t *testing.T) {
	tab := table("a", "b", "c", "d")
	tab.Apply(0, claim("a", Alive, 3), Own)
	suspect := claim("a", Suspect, 3)
	suspect.From = "self"
	tab.Apply(time.Second, suspect, Own)
	long := tab.deadline(tab.members.find("a"))
	for _, from := range []string{"b", "c", "d"} {
		dead := claim("a", Dead, 2)
		dead.From = from
		tab.Apply(time.Second, dead, Gossip)
	}
	if short := tab.deadline(tab.members.find("a")); tab.members.own["a"].State != Suspect || short-time.Second > (long-time.Second)/3 {
		t.Errorf("after three dead updates the deadline is %v; without them, %v", short, long)
	}
}

// An accuser probes its suspect in each period. Members that have only received the suspicion do not.
func TestAnAccuserProbesItsSuspectInEachPeriod(t *testing.T) {
	tab := table("a", "b", "c", "d")
	suspect := func(now time.Duration, name, from string, trust Trust) {
		c := claim(name, Suspect, 2)
		c.From = from
		tab.Apply(now, c, trust)
	}
	suspect(time.Second, "a", "self", Own)
	suspect(time.Second, "b", "c", Gossip)
	for now := 2 * time.Second; now <= 6*time.Second; now += time.Second {
		if next := tab.Next(); next != now {
			t.Fatalf("next is %v, want %v", next, now)
		}
		if changes := tab.Expire(now); len(changes) != 1 || !changes[0].Check || changes[0].Member.Name != "a" {
			t.Fatalf("after %v: %+v", now, changes)
		}
		suspect(now, "a", "c", Gossip) // one confirmation leaves more than five periods
	}
}

// On memberlist's wire protocol, a dead entry of a push-pull names no accuser, and shows that no more confirmations will come.
func TestAnAccuserDoesNotWaitForConfirmationsThatItHasMissed(t *testing.T) {
	tab := table("m", "a", "b", "c", "d")
	tab.cfg.BelieveDeaths = true
	own, dead := claim("m", Suspect, 2), claim("m", Dead, 2)
	own.From, dead.From = "self", ""
	tab.Apply(time.Second, own, Own)
	tab.Apply(2*time.Second, dead, Exchange)
	for now := 2 * time.Second; now <= 7*time.Second; now += 100 * time.Millisecond {
		tab.Expire(now)
	}
	if state := tab.View().Get("m").State; state != Dead {
		t.Errorf("it is %v after the shortest timeout", state)
	}
}
