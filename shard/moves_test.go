package shard

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
)

func TestARollingRestartMovesNothingAndStopsNoOtherKey(t *testing.T) {
	testkit.SkipIfShort(t)
	for _, apart := range []time.Duration{2 * time.Second, 15 * time.Second} {
		t.Run(apart.String(), func(t *testing.T) {
			play(t, setup{members: 5}, func(w *world) {
				for name := range strings.SplitSeq("abcde", "") {
					_ = w.Stop(name)
					time.Sleep(apart / 2)
					w.Start(name)
					time.Sleep(apart / 2)
				}
				w.await("all keys", 3*ttl, w.allRun)
				time.Sleep(defaultGrace)
				w.expect(0, 0)
			})
		})
	}
}

func TestAFaultyMemberLosesItsKeysOnceAndGetsThemBack(t *testing.T) {
	testkit.SkipIfShort(t)
	link := nektontest.Link{To: "d"}
	for _, c := range []struct {
		name, reason string
		cycle        func(w *world)
	}{
		{"flapping", "cut off", func(w *world) {
			heal := w.Cut(link)
			time.Sleep(20 * time.Second)
			heal()
			time.Sleep(20 * time.Second)
		}},
		{"crash loop", "down", func(w *world) {
			for range 2 {
				w.Crash("d")
				time.Sleep(time.Second)
				w.Start("d")
				time.Sleep(19 * time.Second)
			}
		}},
		{"packet loss", "", func(w *world) {
			defer w.Drop(nektontest.Link{To: "d", OneWay: true}, 0.8)()
			time.Sleep(40 * time.Second)
		}},
		{"packet loss that check-ins survive", "acks", func(w *world) {
			defer w.Drop(nektontest.Link{To: "d", OneWay: true, Only: nektontest.UDP}, 0.9)()
			defer w.Delay(nektontest.Link{To: "d", Only: nektontest.TCP}, time.Second/2, time.Second/2)()
			time.Sleep(40 * time.Second)
		}},
		{"failing Check", "disk full", func(w *world) {
			w.locked(func() { w.sick["d"] = true })
			time.Sleep(40 * time.Second)
			w.locked(func() { w.sick["d"] = false })
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			play(t, setup{members: 4}, func(w *world) {
				own := len(w.keysOf("d"))
				for range 5 {
					c.cycle(w)
				}
				w.expect(own, -1)
				w.expectLog("node=b", "shard member excluded", "member=d", c.reason)
				if s := w.group("a").Stats(); s.Members != 3 || len(s.Excluded) != 1 || s.Excluded["d"] == "" {
					w.t.Errorf("stats %+v, want d excluded", s)
				}
				w.await("its return", probation+4*ttl, func() bool { return len(w.keysOf("d")) == own })
				w.expect(own, own)
			})
		})
	}
}

func TestAnExclusionOutlastsARestartOfAllVoters(t *testing.T) {
	play(t, setup{members: 4}, func(w *world) {
		w.Crash("d")
		time.Sleep(defaultGrace + 2*ttl)
		w.Start("d")
		w.count()
		for _, name := range []string{"a", "b", "c"} {
			w.Restart(name)
			time.Sleep(3 * ttl)
		}
		w.expect(0, 0)
	})
}

// A voter that started during a member's probation must not exclude it again when it becomes the coordinator.
func TestAProbationEndsOnAllVoters(t *testing.T) {
	all := []Member{{Name: "a", Weight: 1}, {Name: "b", Weight: 1}, {Name: "d", Weight: 1}}
	viewOf := func(r roster) *view {
		v := &view{roster: r, peers: map[string]peer{}}
		v.placement, _ = r.placement()
		for i, m := range all {
			v.peers[m.Name] = peer{status: status{Term: term{uint64(i + 1), 1}}}
		}
		return v
	}
	j := newJudge(time.Second)
	for _, r := range []roster{{Number: 1, Members: all[:2], Excluded: map[string]string{"d": "it flaps"}}, {Number: 2, Members: all}} {
		for range 10 {
			if got := j.observe(viewOf(r), nil, checkIns{}); len(got.members) != len(r.Members) || len(got.excluded) != len(r.Excluded) {
				t.Fatalf("roster %+v is followed by %+v", r, got)
			}
		}
	}
}

func TestAFaultThatMostMembersShareExcludesNone(t *testing.T) {
	testkit.SkipIfShort(t)
	for name, fault := range map[string]func(w *world){
		"failing Checks": func(w *world) {
			for _, name := range []string{"a", "b", "d", "e"} {
				w.locked(func() { w.sick[name] = true })
				time.Sleep(3 * time.Second)
			}
		},
		"no quorum":   func(w *world) { w.Split([]string{"a", "d"}, []string{"b", "e"}) },
		"packet loss": func(w *world) { w.Lose(0.4) },
	} {
		t.Run(name, func(t *testing.T) {
			play(t, setup{members: 5}, func(w *world) {
				fault(w)
				time.Sleep(3 * defaultGrace)
				w.Heal()
				w.locked(func() { clear(w.sick) })
				time.Sleep(defaultGrace)
				w.await("all keys", ttl, w.allRun)
				w.expect(0, -1)
			})
		})
	}
}

func TestTheKeysOfMostMembersMoveIfTheyStayDown(t *testing.T) {
	play(t, setup{members: 7}, func(w *world) {
		for _, name := range []string{"d", "e", "f", "g"} {
			w.Crash(name)
		}
		w.await("all keys", defaultGrace+2*ttl, w.allRun)
		w.Start("d")
		w.await("its return without a probation", 2*ttl, func() bool { return len(w.keysOf("d")) > 0 })
	})
}

func TestMembersThatJoinTogetherCauseOneMove(t *testing.T) {
	play(t, setup{members: 3}, func(w *world) {
		for _, name := range []string{"d", "e", "f"} {
			w.Start(name)
			time.Sleep(3 * time.Second)
		}
		time.Sleep(ttl)
		moved := len(w.keysOf("d")) + len(w.keysOf("e")) + len(w.keysOf("f"))
		w.expect(moved, moved)
		w.expectLog("node=a", "shard keys moved", "d added, e added, f added")
	})
}

func TestADrainHandsKeysOverAtOnce(t *testing.T) {
	play(t, setup{members: 5}, func(w *world) {
		own, before := len(w.keysOf("d")), w.group("d").Stats()
		ctx, cancel := context.WithTimeout(w.t.Context(), maxSettle+time.Second)
		defer cancel()
		if err := w.group("d").Drain(ctx); err != nil || len(w.keysOf("d")) > 0 {
			w.t.Errorf("Drain: %v, and it runs %q", err, w.keysOf("d"))
		}
		w.await("all keys", time.Second, w.allRun)
		w.expect(own, own)
		w.expectLog("node=a", "shard placement changed", "d drained")
		if after := w.group("d").Stats(); before.Owned != own || before.Running != own || after.Owned != 0 || int(after.Moves) != own {
			w.t.Errorf("stats %+v, then %+v, with %d keys", before, after, own)
		}
		if w.handoff > 200*time.Millisecond {
			w.t.Errorf("a handoff took %v", w.handoff)
		}
	})
}

func TestFailoverWithTheShortestGrace(t *testing.T) {
	for _, victim := range []string{"member", "coordinator"} {
		t.Run(victim, func(t *testing.T) {
			play(t, setup{members: 5, grace: 1}, func(w *world) {
				w.Crash(map[string]string{"member": "d", "coordinator": w.coordinator()}[victim])
				w.await("all keys", ttl*3/2, w.allRun)
			})
		})
	}
}
