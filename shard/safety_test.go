package shard

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/nektontest"
)

func TestOneOwnerThroughRandomFaults(t *testing.T) {
	testkit.SkipIfShort(t)
	seeds := 3
	if os.Getenv("NEKTON_LONG") != "" {
		seeds = 150
	}
	for seed := range seeds {
		grace := []time.Duration{1, 2 * time.Second, defaultGrace}[seed%3]
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			play(t, setup{members: 5, grace: grace}, func(w *world) {
				w.Faults = nektontest.AllFaults
				w.RandomFaults(uint64(seed), 3*time.Minute, func() error {
					w.locked(func() { w.slow[w.keys[0]] = ttl/10 - time.Millisecond })
					return nil
				})
				w.await("all keys", lease.MaxTerm+3*ttl, w.allRun)
			})
		})
	}
}

func TestAMemberThatIsCutOffStopsBeforeItsKeysStart(t *testing.T) {
	play(t, setup{members: 5, grace: 1}, func(w *world) {
		for _, key := range w.keysOf("d") {
			w.locked(func() { w.slow[key] = ttl/10 - time.Millisecond })
		}
		w.Split([]string{"d"})
		w.await("the takeover", 3*ttl, func() bool { return w.allRun() && len(w.keysOf("d")) == 0 })
		w.expectLog("node=d", "shard keys stopped", "no quorum")
	})
}

// A census must find a session although the voter that takes it has never heard of the member, or of a roster.
func TestACensusFindsAMemberThatItsVoterDoesNotKnow(t *testing.T) {
	play(t, setup{members: 4}, func(w *world) {
		g, id := w.group("a"), w.group("d").view.Load().peers["d"].Term.Session
		w.Cut(nektontest.Link{From: "a", To: "d"})
		time.Sleep(3 * ttl)
		if g.registry.live(time.Now())[id] != "" {
			w.t.Fatal("d checks in with a")
		}
		if live, err := g.takeCensus(w.t.Context()); live[id] != "d" {
			w.t.Errorf("census %v, %v", live, err)
		}
		w.expect(0, 0)
	})
}

// Any voter may issue a roster at any time, from any view, and publish it late.
func TestRivalIssuersCannotOverlapCalls(t *testing.T) {
	testkit.SkipIfShort(t)
	play(t, setup{members: 5}, func(w *world) {
		all := w.group("a").view.Load().Members
		for round := range 20 {
			for i, name := range []string{"a", "b", "c"} {
				g, members := w.group(name), slices.Delete(slices.Clone(all), (round+i)%5, (round+i)%5+1)
				w.locked(func() { w.slow[w.keys[round]] = time.Second })
				go g.issue(w.t.Context(), g.view.Load(), &verdict{members: members})
				time.Sleep(time.Duration(round*round) * time.Millisecond)
			}
		}
		time.Sleep(3 * ttl)
		if moves, _ := w.count(); moves < 100 || !w.allRun() {
			w.t.Errorf("%d moves, and %d keys run", moves, len(w.keysOf("")))
		}
	})
}

func TestASlowCallDelaysOnlyItsOwnKey(t *testing.T) {
	testkit.SkipIfShort(t)
	for name, leave := range map[string]func(g *Group){
		"Drain": func(g *Group) { _ = g.Drain(context.Background()) },
		"Close": (*Group).Close,
	} {
		t.Run(name, func(t *testing.T) {
			play(t, setup{members: 5, grace: 6 * time.Second}, func(w *world) {
				slow, left := w.keysOf("d")[0], make(chan time.Time, 1)
				w.locked(func() { w.slow[slow] = time.Minute })
				began, g := time.Now(), w.group("d")
				go func() { leave(g); left <- time.Now() }()
				onlyTheSlowOneWaits := func() bool { return w.allRun() && slices.Equal(w.keysOf("d"), []string{slow}) }
				w.await("the other moves", 2*ttl, onlyTheSlowOneWaits)
				w.Restart("e")
				w.await("the keys of a restarted member", 2*time.Second, onlyTheSlowOneWaits)
				w.Crash("e")
				w.await("a failover", 2*ttl, onlyTheSlowOneWaits)
				if took := (<-left).Sub(began); took < time.Minute {
					w.t.Errorf("it returned after %v, before the call", took)
				}
				w.await("the slow key", time.Second, func() bool { return w.allRun() && len(w.keysOf("d")) == 0 })
			})
		})
	}
}

// The member reaches the voters, but no roster reaches it. It must not hold up the others for good.
func TestAMemberThatAcknowledgesNothingIsRefused(t *testing.T) {
	play(t, setup{members: 5}, func(w *world) {
		w.LimitMTU(nektontest.Link{To: "d", OneWay: true}, 140) // not even a roster's difference passes
		w.Restart("e")
		w.await("the keys of a restarted member", 4*ttl, func() bool { return len(w.keysOf("e")) > 0 })
	})
}

// The same member has a call that was canceled as planned, and so would not learn of a refusal.
func TestALateMemberIsNotRefusedWhileACallStops(t *testing.T) {
	play(t, setup{members: 5, grace: 1}, func(w *world) {
		key := w.keysOf("d")[0]
		w.locked(func() { w.slow[key] = 6 * ttl })
		go w.group("d").Drain(w.t.Context())
		time.Sleep(time.Second)
		w.LimitMTU(nektontest.Link{To: "d", OneWay: true}, 140) // not even a roster's difference passes
		w.Restart("e")
		w.await("all keys", 9*ttl, func() bool { return w.allRun() && len(w.keysOf("d")) == 0 })
	})
}

// The other members still have the key, and it moves to one of them.
func TestARemovedKeyStartsNowhereWhileItsCallStops(t *testing.T) {
	play(t, setup{members: 4, serves: true, grace: time.Second}, func(w *world) {
		key := w.keysOf("d")[0]
		w.locked(func() { w.slow[key] = 2 * ttl })
		_ = w.group("d").SetKeys(nil)
		go w.group("d").Drain(w.t.Context())
		w.await("all keys", 3*ttl, func() bool { return w.allRun() && len(w.keysOf("d")) == 0 })
	})
}

func TestTheRequestsOfAFailedCallHoldBackItsKey(t *testing.T) {
	alone(t, func(t *testing.T, node *nekton.Node, leases *lease.Leases) {
		g := join(t, node, leases, Config{Name: Unnamed})
		_ = g.SetKeys([]string{"key"})
		started, fail := make(chan struct{}, 2), make(chan error)
		go g.Serve(t.Context(), func(ctx context.Context, _ string, _ int64) error {
			started <- struct{}{}
			select {
			case err := <-fail:
				return err
			case <-ctx.Done():
				return nil
			}
		})
		<-started
		err := g.Do(t.Context(), "key", func(ctx context.Context, _ int64) error {
			fail <- errors.New("broken")
			<-ctx.Done()
			time.Sleep(ttl)
			if len(started) > 0 {
				return errors.New("the key has started again during a request of its previous call")
			}
			return nil
		})
		time.Sleep(ttl)
		if err != nil || len(started) != 1 {
			t.Errorf("%d starts after the request: %v", len(started), err)
		}
	})
}

// A process whose clocks were frozen finds its tenure admitted again, but others may have run its keys with higher tokens.
func TestCallsRestartAfterAMissedRoster(t *testing.T) {
	play(t, setup{members: 4}, func(w *world) {
		g := w.group("a")
		v := *g.view.Load()
		v.Sessions = slices.DeleteFunc(slices.Clone(v.Sessions), func(l listing) bool { return l.Name == "d" })
		own := len(w.keysOf("d"))
		if err := g.issue(w.t.Context(), &v, &verdict{members: v.Members}); err != nil {
			w.t.Fatal(err)
		}
		time.Sleep(time.Second)
		w.expect(0, own)
		w.await("all keys", 0, w.allRun)
	})
}

func TestTheGroupFollowsVoterChanges(t *testing.T) {
	play(t, setup{members: 6, routers: "f"}, func(w *world) {
		for _, voters := range [][]string{{"b", "c", "d"}, {"c", "d", "e"}, {"d", "e", "f"}} {
			if err := w.Running()["a"].ChangeVoters(w.t.Context(), voters...); err != nil {
				w.t.Fatal(err)
			}
			time.Sleep(3 * ttl)
		}
		w.expect(0, 0)
		for _, name := range []string{"a", "b", "c"} {
			_ = w.Stop(name)
		}
		w.await("all keys", defaultGrace+2*ttl, w.allRun)
	})
}

func TestRegistry(t *testing.T) {
	start := time.Now()
	abc := []string{"a", "b", "c"}
	stable, changed := nekton.VoterList{Names: abc, StableFor: time.Hour}, nekton.VoterList{Names: abc, StableFor: lease.MaxTerm - 1}
	ask := func(kind string, session uint64, voters []string) request {
		return request{Kind: kind, Session: session, Voters: voters}
	}
	for _, c := range []struct {
		name       string
		age        time.Duration
		voters     nekton.VoterList
		request    request
		isAccepted bool
	}{
		{"a check-in counts from the start", 0, nekton.VoterList{Names: abc}, ask(checkIn, 7, abc), true},
		{"a check-in with other voters", time.Hour, stable, ask(checkIn, 7, abc[:2]), false},
		{"a check-in during a conflict", time.Hour, nekton.VoterList{Names: abc, Conflict: abc[:1]}, ask(checkIn, 7, abc), false},
		{"a check-in of a session that the member has not published", time.Hour, stable, ask(checkIn, 8, abc), false},
		{"a checkout of an unknown session", time.Hour, stable, ask(checkOut, 7, abc), false},
		{"a census", lease.MaxTerm, stable, ask(census, 0, abc), true},
		{"a census after a restart", lease.MaxTerm - 1, stable, ask(census, 0, abc), false},
		{"a census after a voter change", time.Hour, changed, ask(census, 0, abc), false},
		{"a census with other voters", time.Hour, stable, ask(census, 0, abc[:2]), false},
		{"a request of a later release", time.Hour, stable, ask("other", 7, abc), false},
	} {
		v := &view{peers: map[string]peer{"d": {status: status{Term: term{Session: 7}}}}}
		if _, err := newRegistry(start).answer(start.Add(c.age), c.voters, v, "d", c.request); (err == nil) != c.isAccepted {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

func TestAStalledVoterRefusesOnlySessionsWithoutCalls(t *testing.T) {
	voters := nekton.VoterList{Names: []string{"a"}}
	for _, c := range []struct {
		name       string
		status     status
		isBusy     bool
		isAccepted bool
	}{
		{"a new session", status{Term: term{Session: 7}}, false, false},
		{"one with a tenure", status{Term: term{7, 1}}, false, true},
		{"one whose check-in says that calls are stopping", status{Term: term{Session: 7}}, true, true},
	} {
		v := &view{peers: map[string]peer{"d": {status: c.status}}, isStalled: true}
		r := request{Kind: checkIn, Session: 7, Voters: voters.Names, IsBusy: c.isBusy}
		if _, err := newRegistry(time.Now()).answer(time.Now(), voters, v, "d", r); (err == nil) != c.isAccepted {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

// An entry's age is from the reply, which may have been written at the very end of the census.
func TestASlowCensusListsOlderSessions(t *testing.T) {
	entries := []entry{{Name: "d", Session: 7, Age: ttl + time.Second}}
	if fast, slow := liveSessions(entries, time.Second), liveSessions(entries, time.Second+1); len(fast) != 0 || len(slow) != 1 {
		t.Errorf("got %v and %v", fast, slow)
	}
}

func TestOnlyTenuresThatHaveBegunAreAdmitted(t *testing.T) {
	v := &view{
		roster: roster{Sessions: []listing{{Name: "replaced", Term: term{1, 1}}, {Name: "unseen", Term: term{2, 4}}}},
		peers: map[string]peer{
			"replaced": {status: status{Term: term{3, 2}}},
			"starting": {status: status{Term: term{Session: 4}}},
		},
	}
	if got, want := v.admissible(), (map[uint64]uint64{2: 4, 3: 2}); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// An issuer may have missed the latest roster, so only the lease can order their numbers.
func TestARosterIsNumberedByTheLease(t *testing.T) {
	play(t, setup{members: 3}, func(w *world) {
		time.Sleep(time.Second)
		var rival int64
		g := w.group("a")
		err := w.group("b").leases.Hold(w.t.Context(), g.config.key("roster"), ttl, func(_ context.Context, token int64) error {
			rival = token
			return nil
		})
		v := g.view.Load()
		err = errors.Join(err, g.issue(w.t.Context(), v, &verdict{members: v.Members}))
		if got := g.view.Load().Number; err != nil || got <= rival {
			w.t.Errorf("roster %d follows the token %d: %v", got, rival, err)
		}
	})
}

// Virtual time cannot pause a process, so the test dates the latest check-in back, which fires no timer.
func TestAContextEndsWithItsTenureBeforeAnyTimer(t *testing.T) {
	for _, isRequest := range []bool{false, true} {
		alone(t, func(t *testing.T, node *nekton.Node, leases *lease.Leases) {
			g := join(t, node, leases, Config{Name: "paused"})
			calls := make(chan context.Context, 10)
			go g.Run(t.Context(), []string{"key"}, func(ctx context.Context, _ string, _ int64) error {
				calls <- ctx
				return nil
			})
			pauseAndCheck := func(ctx context.Context, _ int64) error {
				before := ctx.Err()
				longAgo := time.Now().Add(-ttl)
				g.runner.Load().tenure.Load().since.Store(&longAgo)
				if after := ctx.Err(); before != nil || after == nil || context.Cause(ctx) != ErrLost {
					t.Errorf("request %v: Err is %v before the pause, and %v after it", isRequest, before, after)
				}
				return nil
			}

			call := <-calls
			synctest.Wait()
			if !isRequest {
				_ = pauseAndCheck(call, 0)
			} else if err := g.Do(t.Context(), "key", pauseAndCheck); err != nil {
				t.Error(err)
			}
		})
	}
}
