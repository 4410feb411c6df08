package oracle

import (
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/sim"
)

// A simulated cluster runs nekton's code under the rule set Lifeguard.
type simulated struct {
	t        *testing.T
	cluster  *sim.Cluster
	observed history
}

func onTheSimulator(t *testing.T, size, seed int, experiment func(cluster)) {
	settings := sim.LAN()
	settings.SuspicionMult = suspicionMult
	s := &simulated{t: t, cluster: sim.New(settings)}
	s.do("seed %d", seed)
	s.do("set Rules lifeguard")
	s.do("start n0..n%d over 2s", size-1)
	s.do("wait 15s")
	s.do("expect agreed within 2m")

	kinds := map[sim.Kind]kind{sim.Published: updated, sim.Suspected: suspect, sim.Failed: dead}
	s.cluster.Watch(func(by string, e sim.Event) {
		if k, ok := kinds[e.Kind]; ok {
			s.observed.add(observation{s.now(), by, e.Name, k})
		}
	})
	experiment(s)
}

func (s *simulated) do(command string, args ...any) {
	s.t.Helper()
	if err := s.cluster.Do(command, args...); err != nil {
		s.t.Fatal(err)
	}
}

func (s *simulated) now() time.Duration  { return s.cluster.Now() }
func (s *simulated) run(d time.Duration) { s.do("wait %v", d) }
func (s *simulated) history() *history   { return &s.observed }
func (s *simulated) messages() int       { return s.cluster.Traffic.Packets + s.cluster.Traffic.Streams }

func (s *simulated) publish(member string)  { s.do("publish %s color", member) }
func (s *simulated) powerOff(member string) { s.do("poweroff %s", member) }
func (s *simulated) lose(share float64)     { s.do("lose %.0f%%", 100*share) }

func (s *simulated) loseFrom(member string, share float64) {
	s.do("lose %.0f%% from %s", 100*share, member)
}

func (s *simulated) stall(members []string, d time.Duration) {
	s.do("stall %s for %v", strings.Join(members, ","), d)
}
