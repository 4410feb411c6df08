package apitest

import (
	"log/slog"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/internal/test/worlds"
	"github.com/nekton-go/nekton/nektontest"
)

// The newcomer has no UDP, and can dial only the voters a and b. So its list omits the voter c and the workers.
func TestABadlyConnectedNewcomerCostsOthersNoQuorum(t *testing.T) {
	testkit.SkipIfShort(t)
	omitted := []string{"c", "w1", "w2"}
	for _, world := range []worlds.World{worlds.Zones(), worlds.Regions().Lossy()} {
		t.Run(world.Name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var log testkit.Log
				c := nektontest.NewCluster(t, func(c nekton.Config) (*nekton.Node, error) {
					if slices.Contains(omitted, c.Name) {
						c.Logger = slog.New(slog.NewTextHandler(&log, nil))
					}
					return nekton.Start(c)
				}, "a", "b", "c")
				world.Place(&c.Network, "a", "b", "c", "w1", "w2", "new")
				c.Start("w1")
				c.Start("w2")
				c.WaitAgreed()

				c.Cut(nektontest.Link{To: "new", Only: nektontest.UDP})
				for _, name := range omitted {
					c.Firewall(nektontest.Link{From: "new", To: name, OneWay: true})
				}
				c.Start("new")
				for i := range 600 {
					if i == 400 { // steady changes from the start would postpone the first push-pull with the newcomer
						worlds.KeepChanging(t, slices.Collect(maps.Values(c.Running()))...)
					}
					time.Sleep(100 * time.Millisecond)
					for _, name := range omitted {
						if !c.Running()[name].InMajority() {
							t.Fatalf("%s has lost quorum\n%s", name, &log)
						}
					}
				}
				_, isListed := c.Running()["new"].Member("w1")
				testkit.Expect(t, "the newcomer lists w1", isListed, false)
				testkit.Expect(t, "warnings of an inbound firewall", log.Count("inbound firewall"), 0)
			})
		})
	}
}
