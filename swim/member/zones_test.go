package member

import (
	"testing"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// Traffic is routed by zone only while the zone of every live member is known. A member that restarts may be in another one.
func TestAZoneHoldsForOneLiveInstance(t *testing.T) {
	tab := table("m")
	tab.SetZone("self", "east")
	tab.SetZone("m", "west")
	tab.Apply(0, claim("m", Suspect, 2), Gossip)
	testkit.Expect(t, "zoned after a suspicion", tab.View().IsZoned(), true)
	tab.Apply(0, instance("m", Alive, 2), Own)
	testkit.Expect(t, "zoned after a restart", tab.View().IsZoned(), false)

	tab.Apply(0, instance("m", Left, 2), Gossip)
	for _, name := range []string{"m", "unknown"} {
		tab.SetZone(name, "west")
		testkit.Expect(t, "the zone of the absent member "+name, tab.View().ZoneOf(name), "")
	}
}
