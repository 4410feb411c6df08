package gossip_test

import (
	"fmt"
	"log/slog"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/types"
)

func (s *sites) cutBetween(these, those []string) {
	for _, a := range these {
		for _, b := range those {
			s.Cut(nektontest.Link{From: a, To: b})
		}
	}
}

// splitWithSilentWitness cuts the link between the sites. The witness is distant, and only TCP reaches it, so it relays no probe.
func (s *sites) splitWithSilentWitness() {
	s.Delay(nektontest.Link{To: "x1"}, 40*time.Millisecond, 40*time.Millisecond)
	s.Cut(nektontest.Link{To: "x1", Only: nektontest.UDP})
	s.cutBetween([]string{"e1", "e2"}, []string{"w1", "w2"})
	time.Sleep(3 * time.Minute)
}

func (s *sites) leave(name string) {
	s.must(s.nodes[name].Stop(time.Second))
	delete(s.nodes, name)
}

func (s *sites) wantShown(name, peer string, want types.NodeStatus) {
	s.Helper()
	if got := s.shows(name, peer); got != want {
		s.Errorf("%s shows %s as %v, want %v", name, peer, got, want)
	}
}

func TestBothProvidersOfDomainsEndASplitBrain(t *testing.T) {
	testkit.SkipIfShort(t)
	playSites(t, func(s *sites) {
		s.start("e1", "e2", "x1")
		s.provider = exclusive
		s.start("w1", "w2")
		s.allAreUp()
		s.expect(s.doctor(s.nodes["e1"]), "!Mixed providers", "!problem")
		s.splitWithSilentWitness()
		s.wantShown("e1", "e1", up)
		s.wantShown("w1", "w1", up)
		if split := s.splitBrain(); split != "" {
			t.Error(split)
		}
	})
}

func TestASiteThatIsHeardOfIsSuspectDownUntilAMinuteAfterItHasStopped(t *testing.T) {
	testkit.SkipIfShort(t)
	playSites(t, func(s *sites) {
		s.start(fiveNodes()...)
		s.splitWithSilentWitness()
		s.wantShown("e1", "w1", suspectDown)
		s.crash("w1")
		time.Sleep(time.Minute + time.Second)
		s.wantShown("e1", "w1", down)
		s.wantShown("e1", "w2", suspectDown)
	})
}

func TestAnUntoldSiteGetsNoVoteFromAWitnessThatHasDeactivatedIt(t *testing.T) {
	playSites(t, func(s *sites) {
		s.start(fiveNodes()...)
		s.activate("ex", "e1", "e2", "x1")
		s.cutBetween([]string{"e1", "e2"}, []string{"w1", "w2", "x1"})
		time.Sleep(3 * time.Minute)
		s.wantShown("e1", "e1", up)
		s.wantShown("w1", "w1", out)
		s.Heal()
		time.Sleep(time.Minute)
		s.allAreUp()
	})
}

// manyNodes returns two equal sites and a witness. With NEKTON_LONG there are 300 nodes.
func manyNodes() (names []string) {
	n := 30
	if os.Getenv("NEKTON_LONG") != "" {
		n = 300
	}
	for i := range n - 1 {
		names = append(names, fmt.Sprint("ew"[i%2:][:1], 1+i/2))
	}
	return append(names, "x1")
}

// traffic returns the packets per second of the average node and of the busiest, and the average bytes per second over TCP.
func (s *sites) traffic() (mean, most, bytes float64) {
	const window = 30 * time.Second
	type counters struct{ packets, bytes uint64 }
	read := func(name string) counters {
		stats := s.nodes[name].Stats()
		return counters{stats.PacketsSent, stats.TCPBytesSent}
	}
	before := map[string]counters{}
	for name := range s.nodes {
		before[name] = read(name)
	}
	time.Sleep(window)
	for name, was := range before {
		now := read(name)
		packets := float64(now.packets-was.packets) / window.Seconds()
		mean += packets / float64(len(before))
		most = max(most, packets)
		bytes += float64(now.bytes-was.bytes) / window.Seconds() / float64(len(before))
	}
	return mean, most, bytes
}

func TestOnlyAMissingNodeCostsPackets(t *testing.T) {
	testkit.SkipIfShort(t)
	names := manyNodes()
	west := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name[0] != 'w' })
	east := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name[0] == 'w' })
	steps := []struct {
		name    string
		happens func(s *sites)
		packets float64 // per second; probes take 0.4
	}{
		{"healthy", func(*sites) {}, 0.8},
		{"a node is down", func(s *sites) { s.crash(west[0]) }, 10},
		{"a site is down and inactive", func(s *sites) { s.crash(west[1:]...); s.activate("ex", east...) }, 10},
	}
	playSites(t, func(s *sites) {
		s.config.Logger = slog.New(slog.DiscardHandler)
		s.name(names...)
		s.start(names...)
		for _, step := range steps {
			step.happens(s)
			time.Sleep(70 * time.Second)
			mean, most, bytes := s.traffic()
			t.Logf("%d nodes, %s: %.2f packets/s, at most %.2f, %.0f B/s over TCP", len(names), step.name, mean, most, bytes)
			if most > step.packets || bytes > 100 {
				t.Errorf("%s: want at most %.1f packets/s, and 100 B/s over TCP", step.name, step.packets)
			}
		}
	})
}

func TestTheRollCallDoesNotDelayARealLoss(t *testing.T) {
	testkit.SkipIfShort(t)
	for _, c := range []struct {
		name   string
		lost   []string
		lose   func(s *sites, lost []string)
		within time.Duration
	}{
		{"crash", []string{"w1"}, func(s *sites, lost []string) { s.crash(lost...) }, time.Second},
		{"leave", []string{"w1"}, func(s *sites, lost []string) { s.leave(lost[0]) }, time.Second},
		{"host", []string{"w1"}, func(s *sites, lost []string) { s.Split(lost) }, 32 * time.Second},
		{"site", []string{"w1", "w2"}, func(s *sites, lost []string) { s.Split(lost) }, 97 * time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			playSites(t, func(s *sites) {
				s.name(append(fiveNodes(), "e3", "e4")...)
				s.start(append(fiveNodes(), "e3")...) // e4 never starts, so a roll call is in progress
				time.Sleep(30 * time.Second)
				began := time.Now()
				c.lose(s, c.lost)
				for _, name := range []string{"e1", "e2", "x1"} {
					for slices.ContainsFunc(c.lost, func(lost string) bool { return s.shows(name, lost) != down }) && time.Since(began) <= c.within {
						time.Sleep(10 * time.Millisecond)
					}
				}
				t.Logf("DOWN after %v", time.Since(began))
				if time.Since(began) > c.within {
					t.Errorf("not DOWN within %v", c.within)
				}
			})
		})
	}
}
