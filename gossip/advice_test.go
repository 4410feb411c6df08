package gossip_test

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/types"
)

// expectConditions requires that each sentence of a remedy that lowers the votes needed is a warning, or starts with its condition.
func (s *sites) expectConditions(diagnosis string) {
	s.Helper()
	lowers := regexp.MustCompile(`(?i)\b(deactivates?|removes?|drop|lower|without (it|them))\b`)
	isSafe := regexp.MustCompile(`^(Do not |Only if .* are stopped)`)
	for line := range strings.Lines(diagnosis) {
		_, remedy, _ := strings.Cut(line, " → ")
		for sentence := range strings.SplitSeq(remedy, ". ") {
			if lowers.MatchString(sentence) && !isSafe.MatchString(sentence) {
				s.Errorf("advice without its condition: %s", line)
			}
		}
	}
}

func TestDoctorsAdviceIsSafeOnEachSideOfAPartition(t *testing.T) {
	testkit.SkipIfShort(t)
	east, west := []string{"e1", "e2"}, []string{"w1", "w2"}
	cutWest := func(s *sites) { s.Split(west) }
	cutLink := func(s *sites) { s.cutBetween(east, west) }
	cutRelay := func(s *sites) { cutLink(s); s.Cut(nektontest.Link{To: "x1", Only: nektontest.UDP}) }
	cutEast := func(s *sites) { s.Split(east) }

	const offered, against = "Only if all missing voters", "Do not deactivate or remove"
	either := []string{offered, "nobody takes this step on their side", "both sides"}
	ifStopped := []string{"(e1,e2,x1) are stopped: ", "may have quorum on the other side", "!nobody takes"}
	chosen := []string{against + " e1,e2", "another side may have been chosen", "!" + offered}
	type sides = map[string][]string // by the node that doctor queries; admin is a host that reaches all nodes
	for _, c := range []struct {
		name      string
		noWitness bool
		lasts     bool // for an hour of roll calls, which the other cases get only with NEKTON_LONG
		old       string
		happens   func(*sites)
		want      sides
	}{
		{name: "west is cut off", lasts: true, happens: cutWest, want: sides{"e1": either, "x1": either, "w1": ifStopped}},
		{name: "west restarts while it is cut off", happens: func(s *sites) { cutWest(s); s.crash(west...); s.start(west...) },
			want: sides{"e1": either, "w1": ifStopped}},
		{name: "west is cut off, and deactivated", happens: func(s *sites) { cutWest(s); s.activate("ex", fiveNodes()...) },
			want: sides{"e1": {"!" + offered}, "w1": append(chosen, "Do not activate this site")}},
		{name: "the operator reaches both sides", happens: func(s *sites) { s.cutBetween(west, []string{"e1", "e2", "x1"}) },
			want: sides{"admin": {"Do not lower the votes needed on w1,w2"}}},
		{name: "the witness relays", happens: cutLink, want: sides{"e1": {"!" + offered}, "w1": {"!" + offered}}},
		{name: "the witness cannot relay", happens: cutRelay, want: sides{
			"e1": {against + " w1,w2", "x1 has quorum with", "!" + offered}, "w1": {against + " e1,e2", "!" + offered}, "x1": {"!" + offered},
			"admin": {"Quorum: e1,e2,x1 (3 of 5 voters) and w1,w2,x1 (3 of 5 voters)"},
		}},
		{name: "the witness has deactivated west", happens: func(s *sites) { cutRelay(s); s.activate("ex", "e1", "e2", "x1") },
			want: sides{"e1": {"!" + offered}, "w1": chosen}},
		{name: "the chosen site is cut off", lasts: true, happens: func(s *sites) { cutEast(s); s.activate("ex", "e1", "e2", "x1") },
			want: sides{"e1": either, "w1": chosen, "x1": chosen}},
		{name: "the witness has removed west", happens: func(s *sites) {
			cutEast(s)
			s.name("e1", "e2", "x1")
			s.nodes["x1"].UpdateCluster(s.cluster)
		}, want: sides{"e1": {offered}, "w1": append(chosen, "the list on x1 omits w1")}},
		{name: "no witness", noWitness: true, lasts: true, happens: cutLink, want: sides{"e1": either, "w1": either, "admin": either}},
		{name: "no witness, and east is chosen", noWitness: true, happens: func(s *sites) { cutLink(s); s.activate("e", east...) },
			want: sides{"e1": {"!" + offered}, "w1": either, "admin": {"Do not lower the votes needed on w1,w2", "!" + offered}}},
		{name: "no witness, and a firewall refuses", noWitness: true, happens: func(s *sites) {
			for _, a := range east {
				for _, b := range west {
					s.refuse(nektontest.Link{From: a, To: b})
				}
			}
		}, want: sides{"e1": either, "w1": either}},
		{name: "a majority of old nodes", old: "e1 e2 x1", happens: cutWest,
			want: sides{"w1": append(ifStopped, "Host unreachable: e1 (10.", "!absent", "!Not checked")}},
		{name: "old nodes on both sides", lasts: true, old: "e2 w2", happens: cutWest, want: sides{"e1": either, "w1": ifStopped}},
		{name: "old nodes, and no witness", noWitness: true, old: "e2 w2", happens: cutWest, want: sides{"e1": either, "w1": either}},
	} {
		t.Run(c.name, func(t *testing.T) {
			playSites(t, func(s *sites) {
				names := fiveNodes()
				if c.noWitness {
					names = names[:4]
				}
				s.config.ProbeInterval = 10 * time.Second // with the next two, makes an hour cheaper
				s.config.GossipInterval = 10 * time.Second
				s.config.PushPullInterval = time.Minute
				s.name(names...)
				s.startMixed(names, c.old)
				c.happens(s)
				waits := []time.Duration{0, 7 * time.Minute}
				if c.lasts || os.Getenv("NEKTON_LONG") != "" {
					waits = append(waits, time.Hour)
				}
				for _, wait := range waits {
					time.Sleep(wait)
					for _, side := range slices.Sorted(maps.Keys(c.want)) {
						var from report.Source = s.nodes[side]
						if side == "admin" {
							from = nekton.Config{Join: []string{"e1"}, Network: s.Host(side)}
						}
						diagnosis := fmt.Sprintf("on %s, after %v: %s", side, wait, s.doctor(from))
						s.expectConditions(diagnosis)
						if wait > 0 { // at once, the nodes are still detecting the partition
							s.expect(diagnosis, c.want[side]...)
						}
					}
				}
			})
		})
	}
}

// startMixed starts nodes, some of them as originals.
func (s *sites) startMixed(names []string, old string) {
	for _, name := range names {
		if strings.Contains(old, name) {
			s.launchOriginal(name)
		} else {
			s.launch(name)
		}
	}
	time.Sleep(time.Minute)
}

func TestAFailedOriginalIsReportedLikeAnyNode(t *testing.T) {
	testkit.SkipIfShort(t)
	for history, before := range map[string]func(*sites){
		"as the first process": func(*sites) {},
		"after a leave":        func(s *sites) { s.start("e3"); s.leave("e3") },
		"after a crash":        func(s *sites) { s.start("e3"); s.crash("e3") },
	} {
		for failure, test := range map[string]struct {
			want string
			fail func(*sites, *original)
		}{
			"exit":      {"problem: Process exited: e3 (10.", func(_ *sites, o *original) { o.stop(0) }},
			"partition": {"Missing: e3 (unreachable)", func(s *sites, _ *original) { s.Split([]string{"e3"}) }},
		} {
			t.Run(history+"/"+failure, func(t *testing.T) {
				playSites(t, func(s *sites) {
					s.name("e1", "e2", "e3")
					s.start("e1", "e2")
					before(s)
					o := s.launchOriginal("e3")
					time.Sleep(time.Minute)
					test.fail(s, o)
					for range 2 { // before and after memberlist's protocol has closed
						time.Sleep(70 * time.Second)
						s.expect(s.doctor(s.nodes["e1"]), test.want, "!absent", "!Not checked")
					}
					s.remove("e3")
					s.expect(s.doctor(s.nodes["e1"]), "!e3")
				})
			})
		}
	}
}

func TestANodeSaysWhyItLacksAVote(t *testing.T) {
	testkit.SkipIfShort(t)
	playSites(t, func(s *sites) {
		s.provider = exclusive
		s.start(fiveNodes()...)
		s.splitWithSilentWitness()
		a, err := s.nodes["w1"].Inspect(s.Context(), "", report.Question{})
		s.must(err)
		s.expect(fmt.Sprint(a.PeersSuspectDown), "[e1 e2]")
		s.expect(s.log.String(), "!withheld")
		s.activate("ex", "e1", "e2", "x1")
		time.Sleep(3 * time.Minute)
		s.expect(s.doctor(s.nodes["w1"]), "x1 (vote withheld: the active map there is {e,x})", "Do not deactivate or remove e1,e2")
		if count := strings.Count(s.log.String(), "node=w1 voters=[x1] domains=[w]"); count != 1 {
			s.Errorf("w1 has logged the withheld vote %d times", count)
		}
	})
}

func TestANodeThatNoListNamesIsReported(t *testing.T) {
	playSites(t, func(s *sites) {
		s.provider = types.QUORUM_PROVIDER_DEFAULT
		s.name("e1", "e2", "e3")
		s.start("e1", "e2")
		s.expect(s.log.String(), "!does not name")
		s.start("typo")
		s.expect(s.log.String(), "does not name this node", `node=typo list="[e1 e2 e3]"`)
		s.expect(s.doctor(s.nodes["e1"]), "Quorum: e1,e2 (2 of 3 voters); without a vote: typo\n", "note: Node unlisted: typo (", "!problem")
	})
}

func TestACrashIsNoSignOfAnotherSide(t *testing.T) {
	testkit.SkipIfShort(t)
	for name, prepare := range map[string]func(*sites){
		"a deactivated site runs": func(s *sites) { s.activate("ex", slices.Collect(maps.Keys(s.nodes))...) },
		"a removed node runs": func(s *sites) {
			delete(s.cluster, "w2")
			for name := range s.cluster {
				s.nodes[string(name)].UpdateCluster(s.cluster)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			playSites(t, func(s *sites) {
				names := append(fiveNodes(), "e3")
				s.name(names...)
				s.start(names...)
				prepare(s)
				s.crash("e3")
				time.Sleep(2 * time.Minute)
				diagnosis := s.doctor(s.nodes["e1"])
				s.expectConditions(diagnosis)
				s.expect(diagnosis, "UpdateCluster without", "!another side")
			})
		})
	}
}

// Each node tests only some of its links in a round, so two rounds may blame different ends.
func TestDoctorAlwaysFindsACutBetweenLargeSites(t *testing.T) {
	testkit.SkipIfShort(t)
	playSites(t, func(s *sites) {
		east, west := strings.Fields("e1 e2 e3 e4 e5 e6"), strings.Fields("w1 w2 w3 w4 w5 w6")
		names := slices.Concat(east, west, []string{"x1"})
		s.name(names...)
		s.start(names...)
		s.cutBetween(east, west)
		for range 8 {
			s.expect(s.doctor(s.nodes["e1"]), "problem")
		}
	})
}
