package shard

import (
	"fmt"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// playWorking runs a test with three agents and the workers d, e and f, whose keys count as working.
func playWorking(t *testing.T, test func(w *world)) {
	testkit.SkipIfShort(t)
	play(t, setup{members: 6, hasAgents: true, serves: true}, func(w *world) {
		w.keys = w.keys[:20]
		for _, name := range []string{"d", "e", "f"} {
			_ = w.group(name).SetKeys(w.keys)
		}
		time.Sleep(maxAttempt + 2*sampleEvery)
		w.count()
		test(w)
	})
}

func (w *world) isExcluded(name string) bool { return w.group("d").Stats().Excluded[name] != "" }

func TestAMemberOnWhichAllKeysFailLosesThem(t *testing.T) {
	playWorking(t, func(w *world) {
		own := len(w.keysOf("f"))
		w.setBroken(true, "f")
		time.Sleep(defaultGrace)
		w.expect(0, 0)
		w.await("all keys", 7*time.Second, w.allRun)
		w.expectLog("node=d", "shard member excluded", "member=f", "all its keys fail")
		w.Restart("f")
		time.Sleep(probation - ttl)
		w.expect(own, 0)

		w.await("another attempt", 3*ttl, func() bool { return !w.isExcluded("f") })
		w.await("the next exclusion", 16*time.Second, func() bool { return w.isExcluded("f") })
		w.setBroken(false, "f")
		time.Sleep(2 * probation)
		if !w.isExcluded("f") || !w.allRun() {
			w.t.Error("the second exclusion is no longer than the first")
		}
		w.await("its return", 2*ttl, func() bool { return len(w.keysOf("f")) == own })
	})
}

func TestARolloutWhoseKeysFailLeavesThemOnTheOldMembers(t *testing.T) {
	playWorking(t, func(w *world) {
		rollout := []string{"g", "h", "i", "j"}
		w.setBroken(true, rollout...)
		for _, name := range rollout {
			w.Start(name)
		}
		time.Sleep(maxSettle + 2*16*time.Second) // one that gets a single key fails only when it has those of the others too
		_ = w.Stop("f")
		for range 60 {
			time.Sleep(time.Second)
			w.await("all keys", 0, w.allRun)
		}
	})
}

func TestFailuresThatAreNotOfAMemberMoveNothing(t *testing.T) {
	t.Run("its only key", func(t *testing.T) {
		playWorking(t, func(w *world) {
			only := w.keysOf("f")[:1]
			_ = w.group("f").SetKeys(only)
			w.setBroken(true, only...)
			time.Sleep(2 * defaultGrace)
			w.expect(0, -1)
		})
	})
	t.Run("before the keys have worked anywhere", func(t *testing.T) {
		testkit.SkipIfShort(t)
		play(t, setup{members: 6, hasAgents: true, serves: true}, func(w *world) {
			w.setBroken(true, "f")
			time.Sleep(3 * minFailing)
			w.setBroken(true, "d", "e")
			time.Sleep(maxAttempt)
			w.expect(0, -1)
		})
	})
	t.Run("all members, one after another", func(t *testing.T) {
		playWorking(t, func(w *world) {
			for _, isBroken := range []bool{true, false} {
				for _, name := range []string{"d", "e", "f"} {
					w.setBroken(isBroken, name)
					time.Sleep(2 * ttl)
				}
				time.Sleep(seriesGap)
			}
			w.await("all keys", 0, w.allRun)
			w.expect(0, 0)
		})
	})
}

// The member's Check fails for a while before each restart, but never for all of Grace.
func TestAGracefulRestartErasesNoFault(t *testing.T) {
	testkit.SkipIfShort(t)
	play(t, setup{members: 5, hasAgents: true, serves: true}, func(w *world) {
		for round := range 4 {
			w.locked(func() { w.sick["e"] = true })
			time.Sleep(defaultGrace * 3 / 4)
			_ = w.Stop("e")
			w.locked(func() { w.sick["e"] = false })
			w.Start("e")
			time.Sleep(2 * ttl)
			if got, want := len(w.keysOf("e")) == 0 && w.isExcluded("e"), round > 0; got != want {
				w.t.Fatalf("after restart %d, its exclusion is %v", round+1, got)
			}
		}
	})
}

// The member d never notices the outage.
func TestASharedOutageLeavesNoMemberExcluded(t *testing.T) {
	for _, gap := range []time.Duration{0, 2 * defaultGrace} {
		t.Run(gap.String(), func(t *testing.T) {
			playWorking(t, func(w *world) {
				own := len(w.keysOf("d"))
				w.setBroken(true, "f")
				time.Sleep(gap)
				if gap > 0 && !w.isExcluded("f") {
					w.t.Error("a lone failing member is not excluded")
				}
				w.setBroken(true, "e")
				time.Sleep(3 * ttl)
				hint, _ := w.Running()["d"].LeaseHint(w.group("d").config.key("coordinator"))
				w.Restart(hint.Holder)
				for second := range 200 {
					w.setBroken(second < 120, "e", "f")
					if got := len(w.keysOf("d")); got != own {
						w.t.Fatalf("with a gap of %v, d has %d keys instead of %d after %d s", gap, got, own, second)
					}
					time.Sleep(time.Second)
				}
				w.await("all keys", 0, w.allRun)
			})
		})
	}
}

// The voters that have just restarted hold nothing against the worker, but the third does. Any of them may coordinate next.
func TestANewCoordinatorExcludesNoMemberThatHasLongBeenHealthy(t *testing.T) {
	testkit.SkipIfShort(t)
	for run := range 8 {
		t.Run(fmt.Sprint(run), func(t *testing.T) {
			play(t, setup{members: 6, serves: true}, func(w *world) {
				coordinator := func() string {
					hint, _ := w.Running()["d"].LeaseHint(w.group("d").config.key("coordinator"))
					return hint.Holder
				}
				first := coordinator()
				for _, voter := range []string{map[string]string{"a": "b", "b": "c", "c": "a"}[first], first} {
					w.Crash(voter)
					w.Start(voter)
				}
				w.Crash("f")
				time.Sleep(2 * time.Second)
				w.Start("f")
				time.Sleep(50 * time.Second)
				wasExcluded := w.isExcluded("f")
				w.Restart(coordinator())
				time.Sleep(3 * ttl)
				if w.isExcluded("f") && !wasExcluded {
					w.t.Error("the member has lost its keys")
				}
			})
		})
	}
}
