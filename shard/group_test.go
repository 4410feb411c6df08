package shard

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/attach"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/nektontest"
)

// alone runs a test on a node that is its own voter.
func alone(t *testing.T, test func(t *testing.T, node *nekton.Node, leases *lease.Leases)) {
	synctest.Test(t, func(t *testing.T) {
		node := nektontest.NewCluster(t, nekton.Start, "a").Running()["a"]
		test(t, node, lease.New(node))
	})
}

func join(t *testing.T, node *nekton.Node, leases *lease.Leases, c Config) *Group {
	t.Helper()
	g, err := Join(node, leases, c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(g.Close)
	return g
}

func idle(ctx context.Context, _ string, _ int64) error {
	<-ctx.Done()
	return errors.New("ignored")
}

func TestInvalidArgumentsAreErrors(t *testing.T) {
	alone(t, func(t *testing.T, node *nekton.Node, leases *lease.Leases) {
		g := join(t, node, leases, Config{Name: "taken"})
		for _, c := range []Config{
			{}, {Name: "taken"}, {Name: strings.Repeat("n", 201)}, {Name: "n", Zone: strings.Repeat("z", 256)}, {Name: "n", Weight: -1},
			{Name: "n", Weight: 101}, {Name: "n", Grace: -1}, {Name: "n", CancelRequestsAfter: -1},
		} {
			if _, err := Join(node, leases, c); !errors.Is(err, ErrConfig) {
				t.Errorf("%+v: %v", c, err)
			}
		}
		_, withoutLeases := Join(node, nil, Config{Name: Unnamed})
		withoutFunc, tooMany := g.Run(t.Context(), nil, nil), g.Run(t.Context(), make([]string, MaxKeys+1), idle)
		go g.Run(t.Context(), nil, idle)
		synctest.Wait()
		twice := g.Run(t.Context(), nil, idle)
		node.SetVoters()
		_, withoutVoters := Join(node, leases, Config{Name: Unnamed})
		for i, err := range []error{withoutLeases, withoutFunc, tooMany, twice, withoutVoters} {
			if !errors.Is(err, ErrConfig) {
				t.Errorf("case %d: %v", i, err)
			}
		}
	})
}

func TestOneOfConcurrentJoinsSucceeds(t *testing.T) {
	alone(t, func(t *testing.T, node *nekton.Node, leases *lease.Leases) {
		for range 200 {
			joined := make(chan *Group, 8)
			var joins sync.WaitGroup
			for range cap(joined) {
				joins.Go(func() {
					if g, err := Join(node, leases, Config{Name: Unnamed}); !errors.Is(err, ErrConfig) {
						joined <- g
					}
				})
			}
			joins.Wait()
			close(joined)
			if len(joined) != 1 {
				t.Errorf("%d calls have succeeded", len(joined))
			}
			for g := range joined {
				g.Close()
			}
		}
	})
}

func TestRunSaysWhyItEnded(t *testing.T) {
	broken := errors.New("broken")
	for name, want := range map[string]error{"context": context.Canceled, "function": broken, "group": net.ErrClosed, "node": net.ErrClosed} {
		alone(t, func(t *testing.T, node *nekton.Node, leases *lease.Leases) {
			g := join(t, node, leases, Config{Name: Unnamed})
			ctx, cancel := context.WithCancelCause(t.Context())
			defer cancel(nil)
			calls := make(chan string, 10)
			err := g.Run(ctx, []string{"done", "last", "idle", "done"}, func(ctx context.Context, key string, token int64) error {
				if calls <- key; key == "done" {
					return nil
				}
				if key == "last" {
					time.Sleep(time.Minute)
					if name == "function" {
						return broken
					}
					go map[string]func(){"context": func() { cancel(errors.New("cause")) }, "group": g.Close, "node": node.Kill}[name]()
				}
				return idle(ctx, key, token)
			})
			if !errors.Is(err, want) || len(calls) != 3 {
				t.Errorf("%s: %v after %d calls", name, err, len(calls))
			}
		})
	}
}

func TestGroupsAreIndependentAndCanBeJoinedAgain(t *testing.T) {
	alone(t, func(t *testing.T, node *nekton.Node, leases *lease.Leases) {
		first := func(g *Group) (token int64) {
			_ = g.Run(t.Context(), []string{"key"}, func(_ context.Context, _ string, t int64) error { token = t; return net.ErrClosed })
			return token
		}
		go join(t, node, leases, Config{Name: "other"}).Run(t.Context(), []string{"key"}, idle)
		g := join(t, node, leases, Config{Name: Unnamed})
		one, two := first(g), first(g)
		g.Close()
		err, drain := g.Run(t.Context(), nil, idle), g.Drain(t.Context())
		if !errors.Is(err, net.ErrClosed) || !errors.Is(drain, net.ErrClosed) {
			t.Errorf("after Close: %v, %v", err, drain)
		}
		if three := first(join(t, node, leases, Config{Name: Unnamed})); one == 0 || two <= one || three <= two {
			t.Errorf("tokens %d, %d, %d", one, two, three)
		}
	})
}

func TestARouterSeesOwnersAndWhoIsDown(t *testing.T) {
	play(t, setup{members: 5, routers: "e"}, func(w *world) {
		router := w.group("e")
		time.Sleep(time.Second)
		for _, key := range w.keysOf("d") {
			if owner := router.Placement().Owners(key, 1)[0]; owner != (Member{"d", "zone-1", 1, false}) {
				w.t.Errorf("%s: %v", key, owner)
			}
		}
		seen := make(chan string, 100)
		go func() {
			defer close(seen)
			for p := range router.Watch(context.Background()) {
				names := ""
				for _, m := range p.Members() {
					names += map[bool]string{false: m.Name, true: "-"}[m.Down]
				}
				seen <- names
			}
		}()
		w.Crash("d")
		time.Sleep(ttl)
		w.Start("d")
		time.Sleep(ttl)
		w.Cut(nektontest.Link{To: "d"})
		time.Sleep(defaultGrace + 2*ttl)
		router.Close()
		var got []string
		for names := range seen {
			got = append(got, names)
		}
		if want := []string{"abcd", "abc-", "abcd", "abc-", "abc"}; !slices.Equal(got, want) {
			w.t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestInvalidMetadataIsLoggedAndIgnored(t *testing.T) {
	play(t, setup{members: 4, routers: "cd"}, func(w *world) {
		next := w.group("a").view.Load().Number + 1
		twice := []listing{{Name: "a", Term: term{1, 1}}, {Name: "a", Term: term{2, 1}}}
		for _, c := range []struct {
			member, kind string
			value        any
			error        string
		}{
			{"c", "roster", "text", "decod"},
			{"c", "roster", roster{Number: math.MaxInt64}, "out of range"},
			{"c", "roster", roster{Number: next, Members: []Member{{Name: "a", Weight: 1 << 30}}}, "weight 1073741824"},
			{"c", "roster", roster{Number: next, Sessions: twice}, "admits a member twice"},
			{"d", "roster", roster{Number: next}, "not a voter"},
			{"d", "status", status{Weight: -1, Term: term{1, 1}}, "weight -1"},
		} {
			node, key := w.Running()[c.member], Config{}.key(c.kind)
			_ = attach.Set(node.AttachPoint(), key, c.value)
			time.Sleep(time.Second)
			w.expectLog("node=a", "invalid shard metadata", "member="+c.member, c.error)
			_ = attach.Delete(node.AttachPoint(), key)
			time.Sleep(time.Second)
		}
		w.expect(0, 0)
	})
}

func TestVotersThatHaveNotJoinedAreNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t}
		nektontest.NewCluster(t, func(c nekton.Config) (*nekton.Node, error) {
			c.Logger = slog.New(slog.NewTextHandler(&w.logs, nil))
			node, err := nekton.Start(c)
			if leases := lease.New(node); c.Name == "a" {
				go join(t, node, leases, Config{Name: Unnamed}).Run(t.Context(), nil, idle)
			}
			return node, err
		}, "a", "b", "c")
		time.Sleep(lease.MaxTerm + stallAfter + ttl)
		w.expectLog("cannot check in", "must call shard.Join")
		w.expectLog("cannot issue a shard roster", "must call shard.Join")
	})
}

// The warning advises on voters and quorum, which is wrong for a member that is only catching up after a fault.
func TestOnlyCheckInsThatKeepFailingAreLogged(t *testing.T) {
	play(t, setup{members: 4}, func(w *world) {
		time.Sleep(stallAfter)
		for range 3 {
			heal := w.Cut(nektontest.Link{To: "d"})
			time.Sleep(ttl + ttl/2)
			heal()
			w.await("all keys", 2*ttl, w.allRun)
		}
		w.expectLog("node=d", "shard keys stopped")
		w.locked(func() {
			if strings.Contains(w.logs.String(), "cannot check in") {
				w.t.Error("a short fault causes the warning")
			}
		})
		w.Cut(nektontest.Link{To: "d"})
		time.Sleep(stallAfter + 2*ttl)
		w.expectLog("node=d", "cannot check in")
	})
}

func FuzzVoter(f *testing.F) {
	f.Add([]byte(`{"Kind":"in","Session":7,"Voters":["a"]}`))
	f.Add([]byte(`{"Kind":"out","Session":7,"Voters":["a"]}`))
	f.Add([]byte(`{"Kind":"census","Voters":["a"]}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		alone(t, func(t *testing.T, node *nekton.Node, leases *lease.Leases) {
			g := join(t, node, leases, Config{Name: Unnamed})
			if _, err := g.handle(nekton.Message{From: "stranger", Body: body}); err == nil || len(g.registry.live(time.Now())) > 0 {
				t.Errorf("a voter that has just started accepts %q from a stranger", body)
			}
		})
	})
}

func TestJoinRejectsADurationWithoutAUnit(t *testing.T) {
	alone(t, func(t *testing.T, node *nekton.Node, leases *lease.Leases) {
		for d, want := range map[time.Duration]error{0: nil, time.Nanosecond: nil, 300: ErrConfig, time.Millisecond: nil} {
			for _, c := range []Config{{Name: "n", Grace: d}, {Name: "n", CancelRequestsAfter: d}} {
				g, err := Join(node, leases, c)
				if !errors.Is(err, want) {
					t.Errorf("%+v: got %v, want %v", c, err, want)
				}
				if err == nil {
					g.Close()
				}
			}
		}
	})
}
