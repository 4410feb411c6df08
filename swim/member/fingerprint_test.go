package member

import (
	"testing"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// Two lists differ exactly while one has missed a change, so anti-entropy sends nothing otherwise.
func TestFingerprintsDifferUntilAChangeHasArrived(t *testing.T) {
	for name, change := range map[string]func(*Table) Change{
		"a join":            func(tab *Table) Change { return tab.Apply(0, claim("x", Alive, 1), Own) },
		"a refutation":      func(tab *Table) Change { return tab.Apply(0, claim("self", Suspect, 2), Gossip) },
		"a new instance ID": (*Table).Renew,
		"a leave":           func(tab *Table) Change { return tab.Leave(0) },
	} {
		t.Run(name, func(t *testing.T) {
			ours := table("m")
			theirs := New(Config{MaxMembers: 9}, claim("m", Alive, 2))
			theirs.Apply(0, claim("self", Alive, 2), Own)
			update := change(ours).Member.Claim
			testkit.Expect(t, "equal after "+name, ours.View().Fingerprint() == theirs.View().Fingerprint(), false)
			theirs.Apply(0, update, Own)
			testkit.Expect(t, "equal after the update about "+name, ours.View().Fingerprint() == theirs.View().Fingerprint(), true)
		})
	}
}

func TestAFingerprintCoversTheMetadataOfTheCurrentInstance(t *testing.T) {
	ours, theirs := table("m"), table("m")
	ours.Publish("m", 7)
	testkit.Expect(t, "equal with different metadata", ours.View().Fingerprint() == theirs.View().Fingerprint(), false)
	ours.Apply(0, instance("m", Alive, 2), Own)
	theirs.Apply(0, instance("m", Alive, 2), Own)
	testkit.Expect(t, "equal after a restart", ours.View().Fingerprint() == theirs.View().Fingerprint(), true)
}
