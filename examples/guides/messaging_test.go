package guides

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
)

// Each server starts with a problem, which ends after its peers have learned its address.
func TestBackendsFollowARollingRestartAndAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nektontest.NewCluster(t, func(c nekton.Config) (*nekton.Node, error) {
			if c.Name != "client" {
				c.Values = map[string]any{"endpoint": endpoint{Role: "api", Addr: c.Name}}
				c.Check = func(ctx context.Context) error {
					select {
					case <-time.After(2 * time.Second):
					case <-ctx.Done():
					}
					return nil
				}
			}
			return nekton.Start(c)
		}, "client", "a", "b")
		c.Delay(nektontest.Link{}, time.Millisecond/4, 2*time.Millisecond)
		client := c.Running()["client"]
		var backends atomic.Value
		go followBackends(t.Context(), client, "api", func(addrs []string) { backends.Store(fmt.Sprint(addrs)) })
		expect := func(after time.Duration, want string) {
			t.Helper()
			time.Sleep(after)
			if got := backends.Load(); got != want {
				t.Errorf("the backends are %v, want %v", got, want)
			}
		}
		expect(3*time.Second, "[a b]")
		for name, others := range map[string]string{"a": "[b]", "b": "[a]"} {
			c.Restart(name)
			expect(time.Second, others)
			expect(2*time.Second, "[a b]")
		}
		c.Pause("a")
		for e := range client.Events(t.Context()) {
			if e.Member.State != nekton.Alive {
				break
			}
		}
		expect(time.Millisecond, "[b]")
	})
}

// The only seed caches a key, which a peer invalidates before the two are in contact again.
func TestACacheDropsWhatItMayHaveMissed(t *testing.T) {
	type cluster = *nektontest.Cluster[*nekton.Node]
	for name, disturb := range map[string]func(cluster){
		"the seed restarts": func(c cluster) { c.Restart("a") },
		"the seed crashes":  func(c cluster) { c.Crash("a"); c.Start("a") },
		"it first meets a newcomer": func(c cluster) {
			c.Split([]string{"b"})
			c.Restart("a")
			c.Restart("c")
			time.Sleep(5 * time.Second)
			time.AfterFunc(5*time.Second, c.Heal)
		},
		"a partition outlasts the retention": func(c cluster) {
			c.Split([]string{"b"})
			time.AfterFunc(50*time.Second, c.Heal)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				caches := map[string]*sync.Map{}
				c := nektontest.NewCluster(t, func(c nekton.Config) (*nekton.Node, error) {
					c.Join = []string{"a"}
					caches[c.Name] = new(sync.Map)
					node, err := startCache(c, caches[c.Name])
					if err == nil {
						go dropStale(t.Context(), node, caches[c.Name])
					}
					return node, err
				}, "a", "b", "c")
				c.Delay(nektontest.Link{}, time.Millisecond/4, 2*time.Millisecond)
				time.Sleep(5 * time.Second)
				disturb(c)
				caches["a"].Store("key", "old")
				if err := invalidate(c.Running()["b"], caches["b"], "key"); err != nil {
					t.Fatal(err)
				}
				time.Sleep(100 * time.Second)
				if _, isStale := caches["a"].Swap("key", "new"); isStale {
					t.Error("the entry has outlived its invalidation")
				}
				c.Restart("c")
				time.Sleep(5 * time.Second)
				if _, ok := caches["a"].Load("key"); !ok {
					t.Error("a peer's restart has cost a valid entry")
				}
			})
		})
	}
}
