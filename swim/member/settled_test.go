package member

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// A simulated node shares the entries of another list. It behaves like a node with its own, and leaves the shared ones alone.
func TestASettledListCopiesWhatItChanges(t *testing.T) {
	shared := fiveOthers()
	settled := table()
	plain := fiveOthers()
	settled.Settle(shared)
	state := func(tab *Table) string {
		return fmt.Sprint(slices.Collect(tab.View().All()), tab.View().Fingerprint(), tab.Next())
	}
	for _, name := range []string{"m", "a", "b", "c", "d"} {
		settled.Apply(time.Second, claim(name, Suspect, 2), Gossip)
		plain.Apply(time.Second, claim(name, Suspect, 2), Gossip)
		testkit.Expect(t, "the list after the suspicion of "+name, state(settled), state(plain))
	}
	timeline(settled)
	settled.Expire(2 * time.Hour)
	testkit.Expect(t, "a member whose tombstone has expired", settled.View().Get("m").State, Unknown)
	testkit.Expect(t, "the shared list", state(shared), state(fiveOthers()))
}
