package shard

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
)

func TestEveryCellOfTheTable(t *testing.T) {
	for bits := range 16 {
		group := situation{bits&1 != 0, bits&2 != 0, bits&4 != 0, bits&8 != 0}
		for s, want := range map[standing]bool{
			healthy:       true,
			ailing:        true,
			unfit:         group.isMostlyFaulty,
			neverHealthy:  group.hasNoHealthy,
			broken:        group.hasNoHealthy,
			away:          true,
			awayFromServe: !group.isFailingOver,
			gone:          false,
			leaving:       !group.hasSuccessor,
			draining:      false,
		} {
			if got := ownsKeys(s, group); got != want {
				t.Errorf("standing %d in %+v: got %v", s, group, got)
			}
		}
	}
}

func TestStandings(t *testing.T) {
	const grace = time.Minute
	for _, c := range []struct {
		name   string
		record record
		want   standing
	}{
		{"a newcomer without a fault", record{}, healthy},
		{"a newcomer with a fault", record{fault: "x"}, neverHealthy},
		{"a newcomer that has fallen ill", record{fault: "x", wasHealthy: true}, unfit},
		{"a newcomer that is down", record{absent: tick}, gone},
		{"an owner with a recent fault", record{isPlaced: true, fault: "x", downtime: grace - 1}, ailing},
		{"an owner with a lasting fault", record{isPlaced: true, fault: "x", downtime: grace}, unfit},
		{"a member on probation", record{downtime: grace}, unfit},
		{"an owner that restarts", record{isPlaced: true, absent: grace - 1}, away},
		{"an owner that restarts in Serve", record{isPlaced: true, absent: grace - 1, policy: policy{Serves: true}}, awayFromServe},
		{"an owner that stays down", record{isPlaced: true, absent: grace}, gone},
		{"an owner whose outages add up", record{isPlaced: true, absent: tick, outage: tick, downtime: grace - tick}, gone},
		{"an owner that drains", record{isPlaced: true, isDraining: true}, draining},
		{"an owner that fails fast", record{isPlaced: true, absent: tick, failsFast: true}, gone},
		{"an owner whose Serve is ending", record{isPlaced: true, isDraining: true, isLeaving: true}, leaving},
		{"a newcomer whose Serve is ending", record{isDraining: true, isLeaving: true}, draining},
		{"an owner whose Serve has ended", record{isPlaced: true, absent: tick, isStopped: true, policy: policy{Serves: true}}, gone},
	} {
		c.record.grace = grace
		if got := c.record.standing(); got != c.want {
			t.Errorf("%s: got %d, want %d", c.name, got, c.want)
		}
	}
}

func TestABadRolloutTakesNoKeys(t *testing.T) {
	testkit.SkipIfShort(t)
	play(t, setup{members: 3}, func(w *world) {
		for _, name := range []string{"d", "e", "f", "g"} {
			w.locked(func() { w.sick[name] = true })
			w.Start(name)
		}
		time.Sleep(2 * defaultGrace)
		w.expect(0, 0)
	})
}

func TestAMemberThatLosesAVoterConflictTakesNoKeys(t *testing.T) {
	testkit.SkipIfShort(t)
	play(t, setup{members: 3}, func(w *world) {
		w.Start("stray")
		time.Sleep(defaultGrace)
		w.expect(0, 0)
	})
}

// Probes of failed members raise the health score of a bystander for some seconds.
func TestOnlyALastingHealthScoreIsAFault(t *testing.T) {
	r := record{isPlaced: true, grace: 1}
	standingAfter := func(lossy time.Duration) standing {
		for range lossy / tick {
			r.notePresence(peer{status: status{Lossy: true}})
			r.charge(false)
		}
		return r.standing()
	}
	if got := standingAfter(2 * ttl); got != healthy {
		t.Errorf("a bystander has standing %d", got)
	}
	if got := standingAfter(2 * ttl); got != unfit {
		t.Errorf("a lossy member has standing %d", got)
	}
}

func TestKeysOfServeWaitForGraceOnce(t *testing.T) {
	testkit.SkipIfShort(t)
	play(t, setup{members: 7, serves: true, grace: defaultGrace}, func(w *world) {
		began := time.Now()
		for _, name := range []string{"d", "e", "f"} {
			w.Crash(name)
			time.Sleep(8 * time.Second)
		}
		w.await("all keys", defaultGrace+maxSettle+2*time.Second-time.Since(began), w.allRun)
	})
}

// A planned stop earns no probation: the member is not excluded, and gets its keys back soon after it returns.
func TestAPlannedStopEarnsNoProbation(t *testing.T) {
	testkit.SkipIfShort(t)
	play(t, setup{members: 4}, func(w *world) {
		own := len(w.keysOf("d"))
		_ = w.Stop("d")
		w.await("the move", defaultGrace+2*ttl, w.allRun)
		if excluded := w.group("a").Stats().Excluded; len(excluded) > 0 {
			w.t.Errorf("excluded: %v", excluded)
		}
		w.Start("d")
		w.await("its return", 2*ttl, func() bool { return len(w.keysOf("d")) == own })
	})
}

func TestARunThatFailsIsNoPlannedStop(t *testing.T) {
	testkit.SkipIfShort(t)
	play(t, setup{members: 4, routers: "d"}, func(w *world) {
		_ = w.group("d").Run(w.t.Context(), w.keys, func(context.Context, string, int64) error {
			time.Sleep(time.Second)
			return errors.New("broken")
		})
		w.await("all keys", defaultGrace+2*ttl, w.allRun)
		w.expectLog("node=a", "shard member excluded", "member=d")
	})
}

func TestTheFirstWorkersShareTheKeys(t *testing.T) {
	testkit.SkipIfShort(t)
	play(t, setup{members: 4, routers: "abc", grace: time.Second}, func(w *world) {
		_ = w.Stop("d")
		time.Sleep(2 * ttl)
		for _, name := range []string{"e", "f", "g"} {
			w.Start(name)
			time.Sleep(2 * time.Second)
		}
		w.await("all keys", 2*ttl, w.allRun)
		time.Sleep(2 * ttl)
		w.expect(len(w.keys), 0) // each has moved once, from d
	})
}

// Each loop crashes its process, and starts the next a second later. Meanwhile a healthy member restarts again and again.
func TestCrashLoopsDelayOtherStartsByABoundedTime(t *testing.T) {
	testkit.SkipIfShort(t)
	for _, periods := range [][]int{{3}, {2, 3, 7}} { // seconds
		for _, hasNewNames := range []bool{false, true} {
			t.Run(fmt.Sprint(periods, hasNewNames), func(t *testing.T) {
				play(t, setup{members: 4}, func(w *world) {
					bound := 2 * time.Duration(10+6*len(periods)) * time.Second // as in docs/internals/shard-safety.md, for a member that starts
					names := make([]string, len(periods))
					restarted, restarts := time.Now(), 0
					for second := range 100 {
						for i, period := range periods {
							switch second % period {
							case 0:
								names[i] = fmt.Sprint("loop-", i)
								if hasNewNames {
									names[i] += fmt.Sprint("-", second)
								}
								w.Start(names[i])
							case period - 1:
								w.Crash(names[i])
							}
						}
						if len(w.keysOf("d")) > 0 {
							w.Restart("d")
							restarted = time.Now()
							restarts++
						} else if time.Since(restarted) > bound {
							w.t.Fatalf("the keys of d have waited for %v", time.Since(restarted))
						}
						time.Sleep(time.Second)
					}
					w.t.Log(restarts, "restarts")
				})
			})
		}
	}
}

func TestACoordinatorWhoseRostersReachNobodyIsReplaced(t *testing.T) {
	testkit.SkipIfShort(t)
	for members, mtu := range map[int]int{5: 140, 10: 900, 16: 1252} { // The larger MTUs let differences of a roster pass.
		t.Run(fmt.Sprint(members, " members"), func(t *testing.T) {
			play(t, setup{members: members}, func(w *world) {
				w.LimitMTU(nektontest.Link{To: w.coordinator()}, mtu)
				w.Restart("d")
				w.await("the keys of a restarted member", 2*time.Minute, w.allRun)
			})
		})
	}
}

// The voters' answers reach this coordinator, so only the missing acknowledgments reveal the fault. Long new names make a long difference.
func TestACoordinatorWhoseDifferencesReachNobodyIsReplaced(t *testing.T) {
	testkit.SkipIfShort(t)
	play(t, setup{members: 6}, func(w *world) {
		w.LimitMTU(nektontest.Link{From: w.coordinator(), OneWay: true}, 576)
		for i := range byte(6) {
			w.Start(fmt.Sprintf("%x", sha256.Sum224([]byte{i})))
		}
		w.Restart("d")
		w.await("the keys of a restarted member", 2*time.Minute, w.allRun)
	})
}

func TestACallCanTellWhyItWasCanceled(t *testing.T) {
	play(t, setup{members: 4}, func(w *world) {
		own := w.keysOf("d")
		expect := func(want, not error) {
			w.locked(func() {
				for _, key := range own {
					if got := w.causes[key]; !errors.Is(got, want) || errors.Is(got, not) {
						w.t.Errorf("%s: the cause is %v, want %v", key, got, want)
					}
				}
			})
		}
		heal := w.Cut(nektontest.Link{To: "d"})
		time.Sleep(ttl)
		expect(ErrLost, ErrMoved)
		heal()
		w.await("its keys", 3*ttl, func() bool { return slices.Equal(w.keysOf("d"), own) })
		if err := w.group("d").Drain(w.t.Context()); err != nil {
			w.t.Fatal(err)
		}
		expect(ErrMoved, ErrLost)
	})
}
