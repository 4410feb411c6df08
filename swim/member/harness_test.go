package member

import (
	"cmp"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

func at(i int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(i)}), 7946)
}

func claim(name string, state State, incarnation uint32) Claim {
	return Claim{Name: name, Addr: at(int(name[0])), Stamp: Stamp{Life{1, 1}, incarnation}, State: state, From: "accuser"}
}

// table has a member called self, and others alive at incarnation 2.
func table(others ...string) *Table {
	t := New(Config{ProbeInterval: time.Second, SuspicionMult: 4, Confirmations: 3, BelieveRefusals: true, TombstoneTTL: time.Hour,
		MaxMembers: 100},
		claim("self", Alive, 2))
	for _, name := range others {
		t.Apply(0, claim(name, Alive, 2), Own)
	}
	for _, name := range others {
		t.Heard(1, name)
	}
	return t
}

func btoi(b bool) int {
	if b {
		return 1
	}
	return 0
}

// fiveOthers returns a list in which m is about to be accused, and a to d can confirm. Its suspicion lasts 24 s, or 4 s if three do.
func fiveOthers() *Table { return table("m", "a", "b", "c", "d") }

// accusation returns a suspect or dead update about m.
func accusation(state State, accuser string) Claim {
	c := claim("m", state, 2)
	c.From = accuser
	return c
}

// refusal is accusation for an accuser whose connection m has refused.
func refusal(state State, accuser string) Claim {
	c := accusation(state, accuser)
	c.Refused = true
	return c
}

// timeline runs the timers until m is no longer suspect, and describes what they did, as in "probe 4s, dead 5s".
func timeline(tab *Table) string {
	var events []string
	for steps := 0; tab.View().Get("m").State == Suspect && steps < 100; steps++ {
		now := tab.Next()
		for _, change := range tab.Expire(now) {
			switch {
			case change.Member.Name != "m":
			case change.Check:
				events = append(events, fmt.Sprint("probe ", now))
			default:
				events = append(events, fmt.Sprint(change.Member.State, " ", now))
			}
		}
	}
	return strings.Join(events, ", ")
}

// requests describes what a change asks the caller to do.
func requests(change Change) string {
	var verbs []string
	if change.Disseminate {
		verbs = append(verbs, "disseminate")
	}
	if change.Check {
		verbs = append(verbs, "probe")
	}
	if change.Meet {
		verbs = append(verbs, "admit")
	}
	return cmp.Or(strings.Join(verbs, " and "), "nothing")
}

func expectAddrs(t *testing.T, what string, got []netip.AddrPort, want ...netip.AddrPort) {
	t.Helper()
	testkit.Expect(t, what, fmt.Sprint(got), fmt.Sprint(want))
}

// instance returns an update about the first incarnation of a process. The members of a table have the boot 1.
func instance(name string, state State, boot uint64) Claim {
	c := claim(name, state, 1)
	c.Stamp.Boot = boot
	return c
}
