package guides

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/shard"
)

// host returns the configuration of a node that joins through host a.
func host(network *nektontest.Network, name string) nekton.Config {
	return nekton.Config{Name: name, Join: []string{"a"}, Network: network.Host(name), Logger: slog.New(slog.DiscardHandler)}
}

func TestEachQueueIsConsumedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var consumers atomic.Int32
		queues := strings.Split("abcdefghijklmnopqrstuvwxyz", "")
		for _, node := range nektontest.NewCluster(t, nekton.Start, "a", "b", "c").Running() {
			go consumeQueues(t.Context(), node, queues, func(ctx context.Context, _ string, _ int64) error {
				consumers.Add(1)
				<-ctx.Done()
				return nil
			})
		}
		time.Sleep(15 * time.Second)
		if got := int(consumers.Load()); got != len(queues) {
			t.Errorf("%d consumers for %d queues", got, len(queues))
		}
	})
}

func TestAnotherApplicationOnTheSameVotersTakesNoQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nektontest.NewCluster(t, nekton.Start, "a", "b", "c")
		var running sync.WaitGroup
		defer running.Wait()
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		for _, voter := range c.Running() {
			running.Go(func() { _ = shard.Vote(ctx, voter, lease.New(voter)) })
		}
		c.Start("ours")
		c.Start("other")
		ours, other := c.Running()["ours"], c.Running()["other"]

		group, err := shard.Join(other, lease.New(other), shard.Config{Name: "tenants"})
		if err != nil {
			t.Fatal(err)
		}
		running.Go(func() {
			defer group.Close()
			_ = group.Run(ctx, []string{"tenant"}, func(ctx context.Context, _ string, _ int64) error {
				<-ctx.Done()
				return nil
			})
		})

		var consumers atomic.Int32
		queues := strings.Split("abcdefghijklmnopqrstuvwxyz", "")
		running.Go(func() {
			_ = consumeQueues(ctx, ours, queues, func(ctx context.Context, _ string, _ int64) error {
				consumers.Add(1)
				defer consumers.Add(-1)
				<-ctx.Done()
				return nil
			})
		})
		time.Sleep(30 * time.Second)
		if got := int(consumers.Load()); got != len(queues) {
			t.Errorf("%d consumers for %d queues", got, len(queues))
		}
	})
}

func TestALeaderHandsOverWhenItShutsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network nektontest.Network
		var group sync.WaitGroup
		stops, tokens := map[string]context.CancelFunc{}, make(chan int64, 10)
		for _, name := range []string{"a", "b", "c"} {
			ctx, stop := context.WithCancel(t.Context())
			stops[name] = stop
			config := host(&network, name)
			config.Voters = []string{"a", "b", "c"}
			node, err := nekton.Start(config)
			if err != nil {
				t.Fatal(err)
			}
			group.Go(func() {
				defer node.Close()
				err := lead(ctx, node, func(ctx context.Context, token int64) error {
					tokens <- token
					<-ctx.Done()
					return ctx.Err()
				})
				if !errors.Is(err, context.Canceled) {
					t.Error(err)
				}
			})
		}
		observer, err := nekton.Start(host(&network, "observer"))
		if err != nil {
			t.Fatal(err)
		}
		defer observer.Kill()
		began, first := time.Now(), <-tokens
		if took := time.Since(began); took < lease.MaxTerm || took > lease.MaxTerm+5*time.Second {
			t.Errorf("the first election took %v", took)
		}
		time.Sleep(time.Second)
		hint, _ := observer.LeaseHint("scheduler")
		old := hint.Holder
		stops[old]()
		watch, stopWatching := context.WithTimeout(t.Context(), 3*time.Second) // less than the TTL
		defer stopWatching()
		next := old
		followLeader(watch, observer, func(leader string) { next = leader })
		if next == "" || next == old {
			t.Errorf("after %s has shut down, the leader is %q", old, next)
		}
		second := <-tokens
		if second <= first {
			t.Errorf("the token %d follows %d", second, first)
		}
		for _, stop := range stops {
			stop()
			time.Sleep(2 * time.Second)
		}
		group.Wait()
	})
}

func TestMetadataRequestsAndBroadcasts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var atA, atB sync.Map
		caches := map[string]*sync.Map{"a": &atA, "b": &atB}
		c := nektontest.NewCluster(t, func(c nekton.Config) (*nekton.Node, error) { return startCache(c, caches[c.Name]) }, "a", "b")
		a, b := c.Running()["a"], c.Running()["b"]
		atB.Store("key", []byte("value"))
		if err := publish(b, "b:8080"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		value, err := get(t.Context(), a, "b", "key")
		if got := fmt.Sprint(addresses(a, "api"), string(value), err); got != "[b:8080]value<nil>" {
			t.Errorf("got %s", got)
		}
		if err := invalidate(a, &atA, "key"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second)
		if _, err := get(t.Context(), a, "b", "key"); !errors.Is(err, errNotFound) {
			t.Errorf("after the invalidation, get returned %v", err)
		}
	})
}

func TestKeysProbesAndVoterChanges(t *testing.T) {
	file := filepath.Join(t.TempDir(), "keys")
	if err := os.WriteFile(file, []byte("q1w2e3r4t5y6u7i8o9p0aA==\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		muxes := map[string]*http.ServeMux{"a": {}, "b": {}, "c": {}}
		checks := map[string]error{"b": errors.New("the database is down")}
		c := nektontest.NewCluster(t, func(config nekton.Config) (*nekton.Node, error) {
			config.KeyFile = file
			return startWithProbes(config, func(context.Context) error { return checks[config.Name] }, muxes[config.Name])
		}, "a", "b", "c")
		time.Sleep(10 * time.Second)
		for name, want := range map[string]int{"a": http.StatusOK, "b": http.StatusServiceUnavailable} {
			response := httptest.NewRecorder()
			muxes[name].ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/cluster/ready", nil))
			if response.Code != want {
				t.Errorf("the readiness probe of %s responds with %d, want %d", name, response.Code, want)
			}
		}
		muxes["d"] = &http.ServeMux{}
		c.Start("d")
		c.WaitAgreed()
		err := replaceVoter(t.Context(), c.Running()["a"])
		if got := c.Running()["b"].VoterList().Names; err != nil || !slices.Equal(got, []string{"a", "b", "d"}) {
			t.Errorf("b has the voters %v, %v", got, err)
		}
	})
}
