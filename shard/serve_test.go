package shard

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/nektontest"
)

// expectNoGap checks that all keys run, and that none has been without an owner for as long as a request would be retried.
func (w *world) expectNoGap() {
	w.t.Helper()
	w.await("all keys", time.Second, w.allRun)
	w.locked(func() {
		if w.handoff > time.Second {
			w.t.Errorf("a key had no owner for %v", w.handoff)
		}
	})
}

// stopWithin shuts members down at the same time.
func (w *world) stopWithin(limit time.Duration, names ...string) {
	w.t.Helper()
	began := time.Now()
	for _, name := range names {
		w.Running()[name].stop()
	}
	for _, name := range names {
		<-w.Running()[name].done
	}
	if took := time.Since(began); took > limit {
		w.t.Errorf("Serve of %v has returned after %v, want %v", names, took, limit)
	}
	for _, name := range names {
		_ = w.Stop(name)
	}
}

func TestADeploymentCostsNoRequest(t *testing.T) {
	testkit.SkipIfShort(t)
	rollWithNewNames := func(w *world, limit time.Duration) {
		for _, old := range []string{"d", "e"} {
			w.Start("new-" + old)
			w.stopWithin(limit, old)
		}
	}
	for name, deploy := range map[string]func(*world){
		"rolling with new names": func(w *world) { rollWithNewNames(w, 4*time.Second) },
		"rolling over a half-broken link": func(w *world) {
			w.Drop(nektontest.Link{From: "d", To: w.coordinator()}, 0.2)
			rollWithNewNames(w, maxHandover) // if the coordinator misses a checkout, the member stays until its session expires
		},
		"scale-down": func(w *world) { w.stopWithin(3*time.Second, "d") },
		"the replacement starts after all have begun to stop": func(w *world) {
			w.Running()["d"].stop()
			w.Running()["e"].stop()
			time.Sleep(3 * time.Second)
			w.Start("f")
			w.stopWithin(4*time.Second, "d", "e")
		},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, setup{members: 5, serves: true, hasAgents: true}, func(w *world) {
				w.Delay(nektontest.Link{}, 10*time.Millisecond, 20*time.Millisecond)
				deploy(w)
				w.expectNoGap()
			})
		})
	}
	t.Run("the workers are the voters", func(t *testing.T) {
		play(t, setup{members: 3, serves: true}, func(w *world) {
			for _, name := range []string{"a", "b", "c", "a"} {
				w.stopWithin(lease.MaxTerm+ttl, name)
				w.Start(name)
				time.Sleep(time.Second)
			}
			w.expectNoGap()
		})
	})
}

// After b has gone, a is in its quiet period, and so no roster can be issued.
func TestAVoterThatLeavesBlocksNoLaterStart(t *testing.T) {
	testkit.SkipIfShort(t)
	play(t, setup{members: 3, serves: true}, func(w *world) {
		w.Restart("a")
		_ = w.group("c").SetKeys(nil)
		time.Sleep(time.Second)
		w.stopWithin(ttl, "b")
		_ = w.group("c").SetKeys(w.keys)
		w.await("the added keys", time.Second, w.allRun)
	})
}

func TestAHandoverWaitsOutACrash(t *testing.T) {
	testkit.SkipIfShort(t)
	play(t, setup{members: 4, serves: true}, func(w *world) {
		w.Start("e")
		time.Sleep(2 * time.Second) // it is listed, and has no keys yet
		w.Crash("e")
		w.stopWithin(2*ttl, "d")
		w.expectNoGap()
	})
}

func TestACrashLoopCostsNoMoreThanACrash(t *testing.T) {
	testkit.SkipIfShort(t)
	for _, period := range []time.Duration{time.Second, 3 * time.Second} {
		t.Run(period.String(), func(t *testing.T) {
			play(t, setup{members: 5, serves: true}, func(w *world) {
				d := w.Running()["d"]
				time.AfterFunc(2*ttl, d.stop)
				for range 30 * time.Second / period {
					w.Crash("e")
					w.Start("e")
					time.Sleep(period)
				}
				<-d.done
				w.await("all keys", ttl, w.allRun)
				w.locked(func() {
					if w.handoff > 7*time.Second {
						w.t.Errorf("a key had no owner for %v", w.handoff)
					}
				})
			})
		})
	}
}

func TestAHandoverAvoidsANewcomerThatHasCrashed(t *testing.T) {
	testkit.SkipIfShort(t)
	play(t, setup{members: 4, serves: true}, func(w *world) {
		own := len(w.keysOf("d"))
		w.Start("e")
		time.Sleep(2 * time.Second)
		w.Crash("e")
		w.Start("e")
		time.Sleep(2 * ttl)
		w.stopWithin(ttl, "d")
		w.expectNoGap()
		w.expect(own, 0)
	})
}

func TestTheWaitForASuccessorIsBounded(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Run("the last member", func(t *testing.T) {
		play(t, setup{members: 4, serves: true, routers: "abc"}, func(w *world) { w.stopWithin(lastHandover+time.Second, "d") })
	})
	t.Run("without quorum", func(t *testing.T) {
		play(t, setup{members: 4, serves: true}, func(w *world) {
			w.Crash("a")
			w.Crash("b")
			w.stopWithin(ttl+time.Second, "c")
		})
	})
	t.Run("the only candidate is unhealthy", func(t *testing.T) {
		play(t, setup{members: 4, serves: true, routers: "abc"}, func(w *world) {
			w.locked(func() { w.sick["e"] = true })
			w.Start("e")
			w.stopWithin(maxHandover+time.Second, "d")
			w.await("all keys", 2*time.Second, w.allRun)
		})
	})
}

func TestAScaleDownToZeroStartsNoKey(t *testing.T) {
	testkit.SkipIfShort(t)
	play(t, setup{members: 7, serves: true, hasAgents: true}, func(w *world) {
		for _, name := range []string{"d", "e", "f", "g"} {
			w.Running()[name].stop()
			time.Sleep(300 * time.Millisecond)
		}
		w.stopWithin(2*lastHandover, "d", "e", "f", "g")
		w.expect(0, 0)
	})
}

// The calls would otherwise run until the tenure ends, and then have half a second.
func TestCallsCanFlushWhenTheVotersStopToo(t *testing.T) {
	play(t, setup{members: 4, serves: true, hasAgents: true}, func(w *world) {
		w.Running()["d"].stop()
		_ = w.Stop("a")
		_ = w.Stop("b")
		w.await("the end of the calls", time.Second, func() bool { return len(w.keysOf("")) == 0 })
		w.locked(func() {
			if cause := w.causes[w.keys[0]]; cause != context.Canceled {
				w.t.Errorf("the cause is %v", cause)
			}
		})
	})
}

func TestTheKeysOfACrashedMemberRunWithinSevenSeconds(t *testing.T) {
	testkit.SkipIfShort(t)
	for name, fault := range map[string]func(*world){
		"process":      func(w *world) { w.Crash("d") },
		"host":         func(w *world) { w.Cut(nektontest.Link{To: "d"}); w.Crash("d") },
		"most members": func(w *world) { w.Crash("d"); w.Crash("e") },
		"restart":      func(w *world) { w.Crash("d"); w.Start("d") },
		"replacement":  func(w *world) { w.Crash("d"); w.Start("g") },
	} {
		t.Run(name, func(t *testing.T) {
			play(t, setup{members: 6, serves: true, hasAgents: true}, func(w *world) {
				fault(w)
				w.await("all keys", 7*time.Second, func() bool { return w.allRun() && len(w.keysOf("d")) == 0 })
			})
		})
	}
}

func TestAFlappingMemberOfServeLosesItsKeysOnce(t *testing.T) {
	testkit.SkipIfShort(t)
	play(t, setup{members: 4, serves: true}, func(w *world) {
		own := len(w.keysOf("d"))
		for _, seconds := range []time.Duration{2, 2, 20, 8, 30} {
			w.Crash("d")
			w.Start("d")
			time.Sleep(seconds * time.Second)
		}
		w.expect(own, 0)
		w.await("its return", probation, func() bool { return len(w.keysOf("d")) == own })
	})
}

func TestABriefFaultOfTheVotersOrOfACheckMovesNoKey(t *testing.T) {
	testkit.SkipIfShort(t)
	play(t, setup{members: 6, serves: true, hasAgents: true}, func(w *world) {
		var outages sync.WaitGroup
		for _, name := range []string{"a", "b"} {
			heal := w.Cut(nektontest.Link{To: name})
			outages.Go(func() { time.Sleep(ttl + time.Second); heal() })
		}
		outages.Wait()
		w.await("all keys", 4*ttl, w.allRun)
		w.locked(func() { w.sick["d"] = true })
		time.Sleep(3 * ttl)
		w.expect(0, -1)
	})
}

func TestAFailingKeyIsRetriedAndAffectsNoOther(t *testing.T) {
	play(t, setup{members: 3, serves: true, routers: "bc"}, func(w *world) {
		g := w.group("a")
		w.locked(func() { w.broken["bad"] = true })
		_ = g.SetKeys(slices.Concat(w.keys, []string{"bad"}))
		time.Sleep(30 * time.Second)
		if got := g.Stats().Failures; got < 5 || got > 6 {
			w.t.Errorf("%d failures, want 5 or 6 with backoffs of up to 1, 2, 4, 8 and 16 s", got)
		}
		if err := g.Do(w.t.Context(), "bad", func(context.Context, int64) error { return nil }); !errors.Is(err, ErrNotRunning) {
			w.t.Errorf("a request for the failing key: %v", err)
		}
		w.expectLog("shard key failed", "key=bad", "no such table")
		w.locked(func() {
			w.broken["bad"] = false
			if lines := strings.Count(w.logs.String(), "shard key failed"); lines != 1 {
				w.t.Errorf("%d log lines", lines)
			}
		})
		w.await("its recovery", maxBackoff+time.Second, func() bool { return g.Stats().Running == len(w.keys)+1 })
		w.expect(0, 0)
	})
}

func TestKeysComeAndGoWithoutDisturbingOthers(t *testing.T) {
	play(t, setup{members: 3, serves: true}, func(w *world) {
		setKeys := func(keys []string) {
			for _, a := range w.Running() {
				_ = a.group.SetKeys(keys)
				time.Sleep(tick)
			}
		}
		moves := w.group("a").Stats().Moves
		w.locked(func() { w.slow[w.keys[0]] = ttl }) // it is added again while it stops
		setKeys(w.keys[10:])
		w.locked(func() {
			if cause := w.causes[w.keys[1]]; cause != ErrRemoved {
				w.t.Errorf("the cause is %v", cause)
			}
		})
		setKeys(w.keys)
		time.Sleep(ttl)
		w.await("all keys", 0, w.allRun)
		w.expect(0, 10)
		if got := w.group("a").Stats().Moves; got != moves {
			w.t.Errorf("Moves has gone from %d to %d", moves, got)
		}
	})
}

func TestServeTakesNoKeysBeforeItHasAList(t *testing.T) {
	testkit.SkipIfShort(t)
	play(t, setup{members: 3, serves: true, routers: "c"}, func(w *world) {
		ctx, g := w.t.Context(), w.group("c")
		go g.Serve(ctx, func(call context.Context, key string, token int64) error { return w.work(call, ctx, "c", key, token) })
		time.Sleep(stallAfter + time.Second)
		w.expect(0, 0)
		w.expectLog("node=c", "until SetKeys is called")
		_ = g.SetKeys(w.keys)
		w.await("its keys", 2*ttl, func() bool { return len(w.keysOf("c")) > 0 })
	})
}

func TestARequestHoldsBackAPlannedMove(t *testing.T) {
	testkit.SkipIfShort(t)
	play(t, setup{members: 4, serves: true}, func(w *world) {
		d, key := w.Running()["d"], w.keysOf("d")[0]
		err := d.group.Do(w.t.Context(), key, func(ctx context.Context, token int64) error {
			d.stop()
			time.Sleep(2 * ttl)
			if got := w.keysOf("d"); !slices.Equal(got, []string{key}) || !w.allRun() || ctx.Err() != nil {
				return fmt.Errorf("d runs %v, and the request's context has %v", got, ctx.Err())
			}
			if err := d.group.Do(ctx, key, func(context.Context, int64) error { return nil }); !errors.Is(err, ErrNotRunning) {
				return fmt.Errorf("a later request: %v", err)
			}
			<-ctx.Done() // after maxHandover
			time.Sleep(2 * ttl)
			w.locked(func() {
				if c := w.calls[key]; c.token != token {
					w.t.Errorf("the key has started on %s during a request", c.member)
				}
			})
			return nil
		})
		if err != nil {
			w.t.Error(err)
		}
		w.await("all keys", 2*time.Second, w.allRun)
	})
}

func TestARequestThatHoldsBackAStopIsCanceledInTime(t *testing.T) {
	const limit = 2 * time.Second
	for want, stop := range map[error]func(*world){
		ErrMoved:   func(w *world) { go w.group("d").Drain(w.t.Context()) },
		ErrRemoved: func(w *world) { _ = w.group("d").SetKeys(nil) },
	} {
		t.Run(want.Error(), func(t *testing.T) {
			play(t, setup{members: 4, serves: true, cancelRequestsAfter: limit}, func(w *world) {
				g, key := w.group("d"), w.keysOf("d")[0]
				err := g.Do(w.t.Context(), key, func(ctx context.Context, _ int64) error {
					time.Sleep(2 * limit) // that does not count, since nothing waits
					stop(w)
					poll(ctx, func() bool { return g.Do(ctx, key, func(context.Context, int64) error { return nil }) != nil })
					refused := time.Now()
					pause(ctx, 2*limit)
					if held := time.Since(refused); held > limit || held < limit-handoverPoll {
						w.t.Errorf("the request has held back the stop for %v", held)
					}
					time.Sleep(ttl)
					if got := w.keysOf("d"); !slices.Equal(got, []string{key}) {
						w.t.Errorf("d runs %v before the request has returned", got)
					}
					return context.Cause(ctx)
				})
				if err != want {
					w.t.Errorf("the cause is %v", err)
				}
				w.await("the end of the call", time.Second, func() bool { return len(w.keysOf("d")) == 0 })
			})
		})
	}
}

// Storage has seen a token that the group has not issued, as after a stray process has used it.
func TestAKeyWhoseTokenIsRejectedGetsAHigherOne(t *testing.T) {
	testkit.SkipIfShort(t)
	play(t, setup{members: 4, serves: true, hasAgents: true}, func(w *world) {
		g := w.group("d")
		w.locked(func() { w.broken["bad"] = true })
		_ = g.SetKeys(slices.Concat(w.keys, []string{"bad"}))
		time.Sleep(time.Second)
		rosters := map[int64]bool{}
		began := time.Now()
		for range 4 {
			var rejected int64
			w.locked(func() { rejected = w.calls["bad"].token })
			w.await("a higher token", 65*time.Second, func() (isHigher bool) { // as in the documentation of Serve
				rosters[g.view.Load().Number] = true
				w.locked(func() { isHigher = w.calls["bad"].token > rejected })
				return isHigher
			})
		}
		if took := time.Since(began); len(rosters) > 2+int(took/newTokenEvery) {
			w.t.Errorf("%d rosters in %v", len(rosters), took)
		}
		w.locked(func() { clear(w.broken) })
		time.Sleep(2 * maxBackoff)
		last := g.view.Load().Number
		time.Sleep(2 * maxBackoff)
		if g.view.Load().Number != last {
			w.t.Error("rosters are issued although no key fails")
		}
		w.expect(0, 0)
	})
}

func TestARequestEndsWithTheTenure(t *testing.T) {
	play(t, setup{members: 4, serves: true}, func(w *world) {
		err := w.group("d").Do(w.t.Context(), w.keysOf("d")[0], func(ctx context.Context, _ int64) error {
			w.Cut(nektontest.Link{To: "d"})
			select {
			case <-ctx.Done():
				return context.Cause(ctx)
			case <-time.After(usable + time.Millisecond):
				return nil // ctx.Err would wait for the cancellation
			}
		})
		if err != ErrLost {
			w.t.Errorf("the cause is %v", err)
		}
	})
}

func TestASingleProcessServesAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network nektontest.Network
		start := func(c nekton.Config) *Group {
			c.Network = network.Host(c.Name)
			c.Logger = slog.New(slog.DiscardHandler)
			node, err := nekton.Start(c)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(node.Kill)
			return join(t, node, lease.New(node), Config{Name: Unnamed})
		}
		g := start(nekton.Config{Name: "laptop", SingleProcess: true})
		_ = g.SetKeys([]string{"key"})
		if err := g.SetKeys(make([]string, MaxKeys+1)); !errors.Is(err, ErrConfig) {
			t.Errorf("too many keys: %v", err)
		}
		for range 2 {
			began := time.Now()
			ctx, stop := context.WithTimeout(t.Context(), time.Minute)
			err := g.Serve(ctx, func(context.Context, string, int64) error { stop(); return nil })
			if took := time.Since(began); err != nil || took > time.Second {
				t.Errorf("the start and the stop took %v: %v", took, err)
			}
		}

		peer := start(nekton.Config{Name: "peer", Join: []string{"laptop"}, Voters: []string{"laptop"}})
		time.Sleep(2 * lease.MaxTerm)
		if _, err := peer.takeCensus(t.Context()); err == nil || !strings.Contains(err.Error(), "SingleProcess") {
			t.Errorf("the census of a peer: %v", err)
		}

		time.AfterFunc(ttl, g.Close)
		if err := g.Serve(t.Context(), func(context.Context, string, int64) error { return nil }); !errors.Is(err, net.ErrClosed) {
			t.Errorf("after Close: %v", err)
		}
	})
}
