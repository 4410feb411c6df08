package swim_test

import (
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/worlds"
	"github.com/nekton-go/nekton/transport/network"
)

// groupIn returns a group whose members are spread over the sites of a world, list each other, and keep changing their metadata. The
// command heal would end all of that, so give each fault a duration instead.
func groupIn(t *testing.T, w worlds.World, size, seed int) group {
	t.Helper()
	g := emptyGroup(t, seed)
	members := names(0, size-1)
	site := map[string]int{}
	for i, name := range members {
		site[name] = i % 3
	}
	for from := range 3 {
		for to := range 3 {
			least, most := w.Latency(from, to)
			between := func(x, y *network.Host) bool { return site[x.Name] == from && site[y.Name] == to }
			g.Break(network.Fault{Between: between, Latency: least, Delay: most - least, Lose: w.Loss})
		}
	}
	g.dof("start n0..n%d through n0", size-1)
	g.do("expect agreed within 1m")

	for i, name := range members {
		var change func()
		change = func() {
			g.dof("publish %s load", name)
			g.After(worlds.ChangeInterval, change)
		}
		g.After(worlds.ChangeInterval*time.Duration(i)/time.Duration(size), change)
	}
	g.wait(10*time.Second + phase(seed))
	return g
}
