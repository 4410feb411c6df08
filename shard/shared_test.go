package shard

import (
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// playServing runs a test in which all members own keys that count as working. The first three are also the voters.
func playServing(t *testing.T, members, keys int, test func(w *world)) {
	testkit.SkipIfShort(t)
	play(t, setup{members: members, serves: true}, func(w *world) {
		w.setKeys(w.keys[:keys])
		time.Sleep(maxSettle + maxAttempt + 2*sampleEvery)
		test(w)
	})
}

func (w *world) setKeys(keys []string) {
	w.keys = keys
	for _, a := range w.Running() {
		_ = a.group.SetKeys(keys)
	}
}

// A keyWatch samples a world once a second.
type keyWatch struct {
	*world
	samples, running int
	excludedAt       map[string]time.Time
	exclusions       map[string][]time.Duration // the lengths of those that have ended, by member
}

func watchKeys(w *world) *keyWatch {
	return &keyWatch{world: w, excludedAt: map[string]time.Time{}, exclusions: map[string][]time.Duration{}}
}

func (k *keyWatch) watch(d time.Duration) {
	for range d / time.Second {
		time.Sleep(time.Second)
		k.samples++
		k.running += len(k.keysOf(""))
		excluded := k.group("a").Stats().Excluded
		for name := range k.Running() {
			isExcluded := excluded[name] != ""
			since, wasExcluded := k.excludedAt[name]
			switch {
			case isExcluded && !wasExcluded:
				k.excludedAt[name] = time.Now()
			case wasExcluded && !isExcluded:
				k.exclusions[name] = append(k.exclusions[name], time.Since(since))
				delete(k.excludedAt, name)
			}
		}
	}
}

func (k *keyWatch) expectShare(percent int) {
	k.t.Helper()
	got := 100 * k.running / k.samples / len(k.keys)
	k.t.Logf("%d %% of the key-time has run; exclusions: %v", got, k.exclusions)
	if got < percent {
		k.t.Errorf("want at least %d %%", percent)
	}
}

// expectDoubling checks that no exclusion has ended before its time.
func (k *keyWatch) expectDoubling() {
	k.t.Helper()
	for name, lengths := range k.exclusions {
		for i, length := range lengths {
			if length < probation<<i {
				k.t.Errorf("exclusion %d of %s has ended after %v", i+1, name, length)
			}
		}
	}
}

// coordinatorFirst returns the members with the coordinator first, and the other voters next.
func (w *world) coordinatorFirst() []string {
	names := []string{w.coordinator()}
	for _, m := range w.anyApp().group.Placement().Members() {
		if !slices.Contains(names, m.Name) {
			names = append(names, m.Name)
		}
	}
	return names
}

// The coordinator breaks first, then the other voters, then members without a role.
func TestKeysLeaveMostMembersIfOneGoesOnWorking(t *testing.T) {
	type outage struct {
		members, keys, broken int
		gap                   time.Duration
	}
	outages := []outage{{members: 3, keys: 20, broken: 2}}
	if os.Getenv("NEKTON_LONG") != "" {
		outages = append(outages, outage{10, 60, 9, 0}, outage{6, 60, 5, 20 * time.Second}, outage{6, 60, 5, time.Minute})
	}
	for _, o := range outages {
		t.Run(fmt.Sprintf("%d of %d, %v apart", o.broken, o.members, o.gap), func(t *testing.T) {
			playServing(t, o.members, o.keys, func(w *world) {
				k := watchKeys(w)
				for _, name := range w.coordinatorFirst()[:o.broken] {
					w.setBroken(true, name)
					k.watch(o.gap)
				}
				k.watch(15*time.Minute - time.Duration(o.broken)*o.gap)
				k.expectShare(80)
				if o.gap == 0 {
					k.expectDoubling()
				}
			})
		})
	}
}

func TestALaterFailureEndsNoExclusionUntilNoKeyRuns(t *testing.T) {
	playServing(t, 3, 20, func(w *world) {
		names := w.coordinatorFirst()
		k := watchKeys(w)
		w.setBroken(true, names[1])
		k.watch(3 * time.Minute)
		w.setBroken(true, names[0])
		k.watch(defaultGrace + 2*ttl)
		w.await("all keys", 0, w.allRun)
		k.watch(probation + defaultGrace)

		w.setBroken(false, names[0])
		w.setBroken(true, names[2])
		k.watch(defaultGrace)
		k.expectDoubling()
		w.await("keys on the repaired member", 3*ttl, func() bool { return len(w.keysOf(names[0])) > 0 })
	})
}

// A member with a single key counts as failing only once it has taken over keys of another.
func TestKeysSettleIfAMemberFailsOnlyAfterAnExclusion(t *testing.T) {
	// keepKeys leaves each member so many of its keys. The first broken member's go to the second.
	keepKeys := func(w *world, counts map[string]int, broken []string) {
		rest, _ := NewPlacement(slices.DeleteFunc(w.group("a").Placement().Members(), func(m Member) bool { return m.Name == broken[0] }))
		var keys []string
		for name, count := range counts {
			own := slices.DeleteFunc(w.keysOf(name), func(key string) bool { return name == broken[0] && rest.owner(key).Name != broken[1] })
			keys = append(keys, own[:count]...)
		}
		w.setKeys(keys)
		w.setBroken(true, broken...)
	}
	t.Run("half of the members, while one has no key", func(t *testing.T) {
		playServing(t, 4, 60, func(w *world) {
			keepKeys(w, map[string]int{"a": 2, "b": 1, "c": 2}, []string{"a", "b"})
			time.Sleep(2*defaultGrace + 3*ttl)
			w.await("all keys", 0, w.allRun)
		})
	})
	t.Run("most members", func(t *testing.T) {
		playServing(t, 3, 60, func(w *world) {
			keepKeys(w, map[string]int{"a": 2, "b": 1, "c": 2}, []string{"a", "b"})
			time.Sleep(ttl)
			w.count()
			w.await("all keys", maxShared+4*defaultGrace, w.allRun)
			if moves, _ := w.count(); moves > 9 { // the two keys of a go to b, back and to b again, and then all three to c
				w.t.Errorf("the keys have moved %d times", moves)
			}
		})
	})
}
