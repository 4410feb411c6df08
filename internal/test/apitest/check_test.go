package apitest

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/status"
)

// A member can answer pings and serve nobody. What its Check returns, or that it hangs, all others see.
func TestOthersSeeWhatTheCheckOfAMemberFinds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network nektontest.Network
		var found atomic.Pointer[error]
		found.Store(new(error))
		end := make(chan struct{})
		start := func(name string, check func(context.Context) error) *nekton.Node {
			n, err := nekton.Start(nekton.Config{Name: name, Network: network.Host(name), Join: []string{"a"}, Check: check})
			if err != nil {
				t.Fatal(err)
			}
			return n
		}
		a := start("a", nil)
		defer a.Kill()
		defer close(end)
		defer start("b", func(context.Context) error {
			if errors.Is(*found.Load(), errors.ErrUnsupported) {
				<-end // whatever the context says
			}
			return *found.Load()
		}).Kill()
		for _, step := range []struct {
			returns error
			want    string
		}{{nil, ""}, {errors.New("the disk is full"), "the disk is full"}, {nil, ""}, {errors.New(""), "without a text"},
			{errors.ErrUnsupported, "has not returned"}} {
			found.Store(&step.returns)
			time.Sleep(15 * time.Second)
			b, _ := a.Member("b")
			if got := b.Problem(); (got == "") != (step.want == "") || !strings.Contains(got, step.want) || b.State != nekton.Alive ||
				len(b.Values()) > 0 {
				t.Errorf("a sees %v with %q and %v, want %q", b, got, b.Values(), step.want)
			}
		}
	})
}

func TestCloseWaitsForNoCheck(t *testing.T) {
	virtual(t, 0, nil, func(c *cluster) {
		end := make(chan struct{})
		defer close(end)
		n := c.start(func(c *nekton.Config) { c.Check = func(context.Context) error { <-end; return nil } })
		time.Sleep(time.Second)
		began := time.Now()
		if err := n.Close(); err != nil || time.Since(began) > 0 {
			c.Errorf("it takes %v: %v", time.Since(began), err)
		}
	})
}

// The second process replaces a healthy one, whose result must not count for it.
func TestANodeIsNotReadyBeforeItsFirstCheckHasPassed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var passes atomic.Bool
		c := nektontest.NewCluster(t, func(c nekton.Config) (*nekton.Node, error) {
			if c.Name == "c" {
				c.Check = func(context.Context) error { time.Sleep(3 * time.Second); passes.Store(true); return nil }
			}
			return nekton.Start(c)
		}, "a", "b")
		for _, n := range c.Running() {
			go func() {
				for e := range n.Events(t.Context()) {
					if e.Member.Name == "c" && e.Kind != nekton.Gone && e.Member.Problem() == "" && !passes.Load() {
						t.Errorf("%v sees no problem before the first Check has passed: %v", n, e)
					}
				}
			}()
		}
		for range 2 {
			passes.Store(false)
			page := status.Handler(c.Start("c"))
			for _, want := range []int{http.StatusServiceUnavailable, http.StatusOK} {
				time.Sleep(2 * time.Second)
				w := httptest.NewRecorder()
				page.ServeHTTP(w, httptest.NewRequest("GET", "/ready", nil))
				m, listed := c.Running()["a"].Member("c")
				if w.Code != want || !listed || (m.Problem() == "") != (want == http.StatusOK) {
					t.Errorf("/ready answers %d, want %d; a sees %v with the problem %q", w.Code, want, m, m.Problem())
				}
			}
			c.Crash("c")
		}
	})
}

func TestTheKeyOfCheckIsReserved(t *testing.T) {
	const key = "\x00check"
	synctest.Test(t, func(t *testing.T) {
		var network nektontest.Network
		config := nekton.Config{Name: "a", Network: network.Host("a"), Values: map[string]any{key: ""},
			Check: func(context.Context) error { return errors.New("the disk is full") }}
		if _, err := nekton.Start(config); !errors.Is(err, nekton.ErrReservedKey) {
			t.Fatalf("Start: %v", err)
		}
		config.Values = nil
		n, err := nekton.Start(config)
		if err != nil {
			t.Fatal(err)
		}
		defer n.Kill()
		synctest.Wait()
		for call, err := range map[string]error{"Set": n.Set(key, ""), "Delete": n.Delete(key)} {
			if !errors.Is(err, nekton.ErrReservedKey) {
				t.Errorf("%s: %v", call, err)
			}
		}
		if self, _ := n.Member("a"); self.Problem() != "the disk is full" {
			t.Errorf("the problem is %q", self.Problem())
		}
	})
}
