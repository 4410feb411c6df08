package shard

import (
	"slices"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// makeCoordinator restarts coordinators until a voter has the lease.
func (w *world) makeCoordinator(name string) {
	w.t.Helper()
	for range 40 {
		switch holder := w.coordinator(); holder {
		case name:
			return
		case "":
		default:
			_ = w.Stop(holder)
			time.Sleep(2 * time.Second)
			w.Start(holder)
		}
		time.Sleep(3 * ttl)
	}
	w.t.Fatalf("%s does not become the coordinator", name)
}

// expectToKeep checks that none of some keys has started on another member.
func (w *world) expectToKeep(member string, keys []string) {
	w.t.Helper()
	w.locked(func() {
		if i := slices.IndexFunc(keys, func(key string) bool { return w.calls[key].member != member }); i >= 0 {
			w.t.Errorf("%s has moved from %s to %s", keys[i], member, w.calls[keys[i]].member)
		}
	})
}

func TestAMemberInRunKeepsItsKeysWhileAnotherLosesThem(t *testing.T) {
	testkit.SkipIfShort(t)
	for name, serves := range map[string]bool{"the other in Run": false, "the other in Serve": true} {
		t.Run(name, func(t *testing.T) {
			adjust := func(name string, s *setup) { s.serves = serves && name == "e" }
			play(t, setup{members: 5, adjust: adjust}, func(w *world) {
				own := w.keysOf("d")
				if !serves {
					w.Crash("e")
					time.Sleep(defaultGrace - 2*ttl)
				}
				_ = w.Stop("d")
				if serves {
					w.Crash("e")
				}
				time.Sleep(defaultGrace - ttl)
				w.expectLog("shard member excluded", "member=e")
				w.expectToKeep("d", own)
				w.Start("d")
				w.await("all keys", ttl, w.allRun)
			})
		})
	}
}

func TestAnAgentKeepsTheGraceOfOtherVoters(t *testing.T) {
	testkit.SkipIfShort(t)
	const grace = 50 * time.Second
	expectGrace := func(w *world) {
		own := w.keysOf("d")
		_ = w.Stop("d")
		time.Sleep(grace - time.Second)
		w.expectToKeep("d", own)
		w.await("all keys", maxSettle+2*time.Second, w.allRun)
	}
	setupWith := func(voters ...string) setup {
		return setup{members: 5, hasAgents: true, routers: "abc", adjust: func(name string, s *setup) {
			if slices.Contains(voters, name) {
				s.hasAgents = false
				s.grace = grace
			}
		}}
	}
	t.Run("while they are up", func(t *testing.T) {
		play(t, setupWith("a", "b"), func(w *world) {
			w.makeCoordinator("c")
			expectGrace(w)
		})
	})
	t.Run("while the only one is down, and the agents have restarted since", func(t *testing.T) {
		play(t, setupWith("a"), func(w *world) {
			_ = w.Stop("a")
			for _, name := range []string{"b", "c"} {
				w.Restart(name)
				time.Sleep(3 * ttl)
			}
			w.await("all keys", ttl, w.allRun)
			expectGrace(w)
		})
	})
}
