package perftest

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/sim"
)

// settled returns a cluster whose idle connections are all open, at a point in the protocol period that depends on the seed.
func settled(t *testing.T, nodes, seed int) *cluster {
	c := prepare(t, nodes, setting{seed: seed})
	c.do("set Keys %v", seed%2 == 1)
	c.join()
	c.run(6*time.Second + time.Duration(seed*137%1000)*time.Millisecond)
	return c
}

// A process that runs and can send is not declared failed by a disturbance of 3 s. When it crashes later, that is detected at once.
func TestABriefOutageCausesNoFalsePositive(t *testing.T) {
	t.Parallel()
	for _, lines := range []string{
		"reject n1 for 3s",
		"reject n1 for 3s; reset n1",
		"reject n1 for 300ms; reset n1",
		"reject n1 for 3s; wait 1s; reset n1 at others", // a keep-alive is rejected
		"reject n1 for 3s; wait 2s; close n1",
		"proxy n1 restarts for 3s",
		"proxy n1 restarts for 3.5s", // the margin
		"reject all for 3s; reset all",
	} {
		for nodes, runs := range map[int]int{2: seeds(2, 60), 3: seeds(2, 60), 5: seeds(2, 60), 16: seeds(1, 20), 64: seeds(0, 6)} {
			for seed := range runs {
				c := settled(t, nodes, seed)
				for _, line := range strings.Split(lines, "; ") {
					c.do("%s", line)
				}
				c.run(12 * time.Second)
				if n := c.falseDeaths(); n > 0 {
					t.Errorf("%s, %d members, seed %d: %d false positives", lines, nodes, seed, n)
				}
				c.kill(1)
				if took := c.until(time.Minute, "all know of the crash", c.agreed); took > 150*time.Millisecond {
					t.Errorf("%s, %d members, seed %d: a later crash is detected after %v", lines, nodes, seed, took)
				}
			}
		}
	}
}

// A proxy that also carries the outgoing packets cannot be told from a crash. Without idle connections its restart is tolerated too.
func TestWithoutIdleConnectionsAnyProxyMayRestart(t *testing.T) {
	t.Parallel()
	for seed := range seeds(4, 200) {
		c := prepare(t, []int{2, 3, 5, 10}[seed%4], setting{seed: seed})
		c.do("set NoIdleStreams on")
		c.join()
		c.run(3*time.Second + time.Duration(seed*137%1000)*time.Millisecond)
		c.do("proxy n1 restarts for 3s")
		c.do("cut n1 to others for 3s")
		c.run(12 * time.Second)
		if n := c.falseDeaths(); n > 0 {
			t.Errorf("seed %d: %d false positives", seed, n)
		}
	}
}

// When all proxies restart together, no member hears that its neighbors are still running. Each notices that it hears nothing at all.
func TestAllProxiesRestartAtOnce(t *testing.T) {
	t.Parallel()
	for seed := range seeds(4, 100) {
		c := settled(t, 3+seed%8, seed)
		c.do("proxy all restarts for 3s")
		c.run(12 * time.Second)
		if n := c.falseDeaths(); n > 0 {
			t.Errorf("seed %d: %d false positives", seed, n)
		}
	}
}

// Many processes crash at once, some together with most of their neighbors. A survivor behind REJECT is not mistaken for one of them.
func TestManyCrashesAreDetectedAtOnce(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ nodes, crash, runs int }{{64, 31, seeds(1, 31)}, {150, 50, seeds(0, 7)}} {
		var took []time.Duration
		for seed := range tt.runs {
			c := settled(t, tt.nodes, seed)
			order := rand.New(rand.NewPCG(uint64(seed), 1)).Perm(tt.nodes)
			victims, rejected := order[:tt.crash], order[tt.crash]
			c.do("reject %s for 3s", c.nodes[rejected])
			c.kill(victims...)
			took = append(took, c.until(time.Minute, "all know of the crashes", func() bool {
				for _, at := range order[tt.crash+1:] {
					for _, of := range victims {
						if c.alive(at, of) {
							return false
						}
					}
				}
				return true
			}))
			c.run(10 * time.Second)
			if n := c.falseDeaths(); n > 0 {
				t.Errorf("%d of %d, seed %d: %d false positives", tt.crash, tt.nodes, seed, n)
			}
		}
		if len(took) == 0 {
			continue
		}
		report := fmt.Sprintf("%d of %d: median %v, slowest %v of %d", tt.crash, tt.nodes, median(took), slowest(took), len(took))
		if t.Log(report); median(took) > 2*time.Second {
			t.Errorf("%s; the bound on the median is 2 s", report)
		}
	}
}

// When most members crash, all that a survivor asks may be among them. It must not conclude that it has lost the other survivors too.
// In rare runs no survivor gets a relay's confirmation, and detection falls back to the shortest suspicion timeout.
func TestTheSurvivorsOfAMassCrashKeepEachOther(t *testing.T) {
	t.Parallel()
	var took []time.Duration
	for seed := range seeds(10, 300) {
		c := settled(t, 10, seed)
		c.kill(rand.New(rand.NewPCG(uint64(seed), 1)).Perm(10)[:8]...)
		took = append(took, c.until(6*time.Second, "the survivors list only each other", c.agreed))
		c.run(12 * time.Second)
		if n := c.falseDeaths(); n > 0 || !c.agreed() {
			t.Errorf("seed %d: %d false positives, agreed: %v", seed, n, c.agreed())
		}
	}
	if median(took) > time.Second {
		t.Errorf("the survivors agree after a median of %v, want at most 1s", median(took))
	}
}

func TestAGracefulRestartCausesNoSuspicion(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{2, 5, 16} {
		c := settled(t, nodes, nodes)
		c.sim.Watch(func(by string, e sim.Event) {
			if e.Kind == sim.Suspected {
				t.Errorf("%d members: at %v, %s holds %v", nodes, c.now(), by, e)
			}
		})
		for i := range seeds(8, 200) {
			node := 1 + i%(nodes-1)
			c.leave(node, time.Second)
			c.until(time.Second, "it has left", func() bool { return c.running() < nodes })
			c.run(time.Duration(i*37%500) * time.Millisecond)
			c.boot(node)
			c.run(4*time.Second + 137*time.Millisecond)
		}
	}
}
