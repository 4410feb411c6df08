package shard

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/report"
)

const overdueWarning = "shard keys do not run"

// playBoth runs a test with three agents and the workers d, e and f, once for Serve and once for Run.
func playBoth(t *testing.T, grace time.Duration, test func(w *world)) {
	testkit.SkipIfShort(t)
	for name, serves := range map[string]bool{"Serve": true, "Run": false} {
		t.Run(name, func(t *testing.T) { play(t, setup{members: 6, hasAgents: true, serves: serves, grace: grace}, test) })
	}
}

// survey queries the cluster through the voter a.
func (w *world) survey(key string) *report.Cluster {
	w.t.Helper()
	cluster, err := report.AskShards(w.t.Context(), w.Running()["a"].Node, key)
	if err != nil {
		w.t.Fatal(err)
	}
	return cluster
}

// expectFindings checks that the findings about shard groups are exactly those with the given texts.
func (w *world) expectFindings(want ...string) {
	w.t.Helper()
	found := slices.DeleteFunc(w.survey("").Findings(nil), func(f report.Finding) bool { return !strings.Contains(f.What, "shard group") })
	if !slices.EqualFunc(found, want, func(f report.Finding, text string) bool { return strings.Contains(f.What, text) }) {
		w.t.Errorf("the findings are %v, want %q", found, want)
	}
}

func (w *world) expectKey(key, want string) {
	w.t.Helper()
	if got := w.survey(key).Shards()[0].ExplainKey(key); !strings.Contains(got, want) {
		w.t.Errorf("got %q, want %q", got, want)
	}
}

// expectAlarm checks that a node has warned, and that all export an overdue wait.
func (w *world) expectAlarm(node, cause string) {
	w.t.Helper()
	w.expectLog(overdueWarning, "node="+node, cause)
	w.expectOverdue()
}

func (w *world) expectOverdue() {
	w.t.Helper()
	for name, a := range w.Running() {
		if wait := a.Stats().OverdueShards[""]; wait < overdueAfter {
			w.t.Errorf("%s exports a wait of %v", name, wait)
		}
	}
}

func (w *world) expectNoAlarm() {
	w.t.Helper()
	w.expectFindings()
	w.locked(func() {
		if strings.Contains(w.logs.String(), overdueWarning) {
			w.t.Error("a node has warned that keys do not run")
		}
	})
}

func TestKeysThatWaitForTheirOwnerAreReported(t *testing.T) {
	playBoth(t, 5*time.Minute, func(w *world) {
		keys := w.keysOf("f")
		w.expectKey(keys[0], "runs on f with token")
		w.expectKey("typo", "no member that responded has it")
		w.Crash("f")
		time.Sleep(10 * time.Second)
		w.expectKey(keys[0], "the owner f is unavailable")
		w.expectNoAlarm()
		time.Sleep(overdueAfter)
		w.expectFindings(fmt.Sprintf("Key owner unavailable in the default shard group. Not running: %d keys", len(keys)))
		w.expectAlarm("d", report.OwnerUnavailable)
		group := w.survey("").Shards()[0]
		want := report.ShardMember{Name: "f", State: "unavailable", Reported: true, Owned: len(keys)}
		if group.Members[2] != want || group.Running != len(w.keysOf("")) {
			w.t.Errorf("got %+v, want the member %+v", group, want)
		}
	})
}

func TestAKeyThatWaitsForADeadSessionNamesItsMember(t *testing.T) {
	testkit.SkipIfShort(t)
	play(t, setup{members: 4, serves: true}, func(w *world) {
		key := w.keysOf("d")[0]
		w.Crash("d")
		time.Sleep(2 * time.Second)
		owner := w.group(w.group("a").Placement().owner(key).Name)
		wait := owner.takeSample(&sample{view: &view{}}).keyState(key).Wait
		if wait == nil || wait.Cause != report.StartsBlocked || wait.Member != "d" {
			w.t.Errorf("got %+v", wait)
		}
	})
}

func TestAStuckCallIsReported(t *testing.T) {
	playBoth(t, 0, func(w *world) {
		key := w.keysOf("f")[0]
		w.locked(func() { w.slow[key] = time.Minute })
		go w.group("f").Drain(w.t.Context())
		time.Sleep(overdueAfter + 10*time.Second)
		w.expectFindings("Stuck call in the default shard group. Not running: 1 key (" + key + ")")
		w.expectKey(key, "a call on f has not returned")
		w.expectAlarm("f", key)
		w.expectAlarm(w.group("d").Placement().owner(key).Name, key)
		time.Sleep(20 * time.Second)
		w.expectFindings()
		if wait := w.Running()["a"].Stats().OverdueShards[""]; wait != 0 {
			w.t.Errorf("the call has returned, but a exports a wait of %v", wait)
		}
	})
}

func TestAFailingKeyIsReported(t *testing.T) {
	playBoth(t, 0, func(w *world) {
		key := w.keysOf("f")[0]
		w.locked(func() { w.broken[key] = true })
		w.Stop("f")
		if !w.serves { // the key ends one Run after the other
			time.Sleep(3 * time.Minute)
			w.expectFindings("Keys without owner in the default shard group. Not running: 60 keys")
			w.expectKey(key, "has ended with an error of key "+key+": no such table")
			w.expectAlarm("d", report.NoOwner)
			return
		}
		time.Sleep(overdueAfter + 5*time.Second)
		w.expectFindings("Failing key in the default shard group. Not running: 1 key (" + key + ")")
		w.expectKey(key, "fail: no such table")
		w.expectAlarm(w.group("d").Placement().owner(key).Name, "no such table")
		w.locked(func() { clear(w.broken) })
		w.await("the key", maxBackoff, w.allRun)
		time.Sleep(2 * time.Second)
		w.expectFindings()
	})
}

func TestAKeyThatEndsRunAgainAndAgainIsReported(t *testing.T) {
	testkit.SkipIfShort(t)
	play(t, setup{members: 3}, func(w *world) {
		for _, a := range w.Running() {
			group, _ := Join(a.Node, a.group.leases, Config{Name: "retried"})
			go func() {
				for pause(group.ctx, time.Second) {
					_ = group.Run(group.ctx, []string{"bad"}, func(context.Context, string, int64) error { return fmt.Errorf("no such table") })
				}
			}()
		}
		time.Sleep(2 * time.Minute)
		for range 5 {
			time.Sleep(1300 * time.Millisecond)
			w.expectFindings("Failing key in the shard group retried. Not running: 1 key (bad)")
		}
	})
}

func TestAStalledRolloutOfAListIsReported(t *testing.T) {
	playBoth(t, 0, func(w *world) {
		w.locked(func() { w.keys = w.keys[:1] })
		w.Start("g")
		time.Sleep(time.Minute)
		w.expectNoAlarm()
		time.Sleep(40 * time.Second)
		w.expectFindings("g has another key list: it differs from that of f, and its length is 1")
		w.expectLog("node=g", "different key lists", "cannot change in a rollout", "its own shard.Config.Name")
		if findings := fmt.Sprint(w.survey("").Findings(nil)); !strings.Contains(findings, "its own shard.Config.Name") {
			w.t.Errorf("no finding suggests that two applications may share the group: %s", findings)
		}
		w.expectOverdue()
		all := w.keys[1:60]
		missing := slices.IndexFunc(all, func(key string) bool { return w.group("g").Placement().owner(key).Name == "g" })
		w.expectKey(all[missing], "it lacks this key, which d has")
	})
}

func TestListsOfOwnKeysRaiseNothing(t *testing.T) {
	testkit.SkipIfShort(t)
	play(t, setup{members: 3, serves: true}, func(w *world) {
		for name, a := range w.Running() {
			_ = a.group.SetKeys(w.keysOf(name))
		}
		time.Sleep(listsOverdueAfter + ttl)
		w.await("all keys", 0, w.allRun)
		w.expectNoAlarm()
	})
}

func TestALongErrorIsCutInTheLog(t *testing.T) {
	var log strings.Builder
	g := &Group{log: slog.New(slog.NewTextHandler(&log, nil))}
	g.reportFailure("key", errors.New(strings.Repeat("x", 1<<20)))
	if log.Len() < maxLoggedError || log.Len() > 2*maxLoggedError {
		t.Errorf("the line has %d bytes", log.Len())
	}
}

func TestListsThatKeepChangingRaiseNothing(t *testing.T) {
	testkit.SkipIfShort(t)
	play(t, setup{members: 3, serves: true}, func(w *world) {
		for i := range 9 { // each member polls once a minute, and no two ever agree
			_ = w.group(string("abc"[i%3])).SetKeys(w.keys[i+1:])
			time.Sleep(20 * time.Second)
		}
		w.expectNoAlarm()
	})
}

func TestADeploymentAndAScaleToZeroRaiseNothing(t *testing.T) {
	playBoth(t, 0, func(w *world) {
		w.Crash("f") // it is still excluded when the last member stops
		for _, step := range [][2]string{{"g", "d"}, {"h", "e"}} {
			w.Start(step[0])
			time.Sleep(10 * time.Second)
			w.Stop(step[1])
			w.await("all keys", time.Minute, w.allRun)
		}
		w.Stop("g")
		w.Stop("h")
		time.Sleep(2 * time.Minute)
		w.expectNoAlarm()
	})
}

func TestAgentsReportThatAllWorkersHaveCrashed(t *testing.T) {
	playBoth(t, 0, func(w *world) {
		time.Sleep(sampleEvery)
		for _, name := range []string{"d", "e", "f"} {
			w.Crash(name)
		}
		time.Sleep(2 * overdueAfter)
		w.expectFindings("Keys without owner")
		w.expectKey("key-1", "no member owns keys")
		w.expectAlarm("a", report.NoOwner)
	})
}

func TestAWorkerThatIsCutOffAccusesNoOther(t *testing.T) {
	playBoth(t, 0, func(w *world) {
		w.Drop(nektontest.Link{From: "f", To: "b"}, 1)
		w.Drop(nektontest.Link{From: "f", To: "c"}, 1)
		time.Sleep(2 * overdueAfter)
		w.await("all keys", 0, w.allRun)
		w.expectFindings()
	})
}

func TestVotersOutsideAGroupAreReported(t *testing.T) {
	testkit.SkipIfShort(t)
	play(t, setup{members: 4, routers: "abc", serves: true}, func(w *world) {
		w.group("c").Close() // the others are still a quorum
		lonely, err := Join(w.Running()["d"].Node, w.group("d").leases, Config{Name: "lonely"})
		if err != nil {
			w.t.Fatal(err)
		}
		defer lonely.Close()
		go lonely.Run(w.t.Context(), w.keys, func(context.Context, string, int64) error { return nil })
		time.Sleep(overdueAfter + 5*time.Second)
		w.expectFindings("c (10.0.0.3:7946) does not serve the default shard group", "do not serve the shard group lonely",
			"no member owns keys: d cannot check in")
	})
}

func TestAnAnswerIsSmallAndKeepsKeysFromStrangers(t *testing.T) {
	testkit.SkipIfShort(t)
	play(t, setup{members: 4, routers: "abc", serves: true}, func(w *world) {
		keys := []string{strings.Repeat("secret", 10_000)}
		for len(keys) < MaxKeys {
			keys = append(keys, fmt.Sprint("secret~", len(keys)))
		}
		w.Crash("b")
		w.Crash("c")
		time.Sleep(2 * ttl)
		_ = w.group("d").SetKeys(keys)
		for _, isStranger := range []bool{false, true} {
			a, err := w.Running()["d"].Inspect(w.t.Context(), "", report.Question{Stranger: isStranger, Key: keys[0]})
			text, _ := json.Marshal(a.Shards)
			showsKeys := strings.Contains(string(text), "secret")
			if err != nil || len(text) > 1<<10 || showsKeys == isStranger || a.Shards[0].Waits[0].Keys != MaxKeys {
				w.t.Errorf("stranger %v: %v, %.2000s", isStranger, err, text)
			}
		}
	})
}
