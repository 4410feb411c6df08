package lease

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
)

// withLaptop starts a node "laptop" in single-process mode. Further nodes join it, and take it for their voter.
func withLaptop(t *testing.T, log *testkit.Log) *nektontest.Cluster[*nekton.Node] {
	return nektontest.NewCluster(t, func(c nekton.Config) (*nekton.Node, error) {
		if c.Name == "laptop" {
			c = nekton.Config{Name: c.Name, Network: c.Network, SingleProcess: true}
		}
		c.Logger = slog.New(slog.NewTextHandler(log, nil))
		return nekton.Start(c)
	}, "laptop")
}

// holdBriefly acquires and releases the lease "job", and returns its token.
func holdBriefly(node *nekton.Node, limit time.Duration) (token int64, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	err = New(node).Hold(ctx, "job", MaxTerm, func(_ context.Context, got int64) error {
		token = got
		return nil
	})
	return token, err
}

func TestASingleProcessLeadsAtOnceAfterEveryStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withLaptop(t, new(testkit.Log))
		var last int64
		for range 5 {
			token, err := holdBriefly(c.Restart("laptop"), 10*time.Millisecond)
			if err != nil || token <= last {
				t.Fatalf("token %d after %d: %v", token, last, err)
			}
			last = token
		}
	})
}

func TestASingleProcessGrantsNothingToAPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withLaptop(t, new(testkit.Log))
		laptop := c.Running()["laptop"]
		New(laptop)
		_, err := holdBriefly(c.Start("peer"), 3*MaxTerm)
		if err == nil || !strings.Contains(err.Error(), "serves no other node") {
			t.Errorf("the peer's Hold returns %v", err)
		}
		if _, err := holdBriefly(laptop, time.Second); err != nil {
			t.Error(err)
		}
	})
}

func TestASingleProcessStopsGrantingOnceItsVotersHaveChanged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		laptop := withLaptop(t, new(testkit.Log)).Running()["laptop"]
		err := New(laptop).Hold(t.Context(), "job", time.Second, func(context.Context, int64) error {
			laptop.SetVoters("laptop", "other")
			laptop.SetVoters("laptop")
			time.Sleep(time.Second)
			return nil
		})
		if !errors.Is(err, ErrLost) {
			t.Errorf("the holder's Hold returns %v", err)
		}
		_, err = holdBriefly(laptop, 3*MaxTerm)
		if err == nil || !strings.Contains(err.Error(), "voter list has changed") {
			t.Errorf("a later Hold returns %v", err)
		}
	})
}

func TestASingleProcessHasNoSeedsAndNoOtherVoters(t *testing.T) {
	for name, test := range map[string]struct {
		config nekton.Config
		want   error
	}{
		"a seed":          {nekton.Config{Join: []string{"127.0.0.1"}}, ErrConfig},
		"discovery":       {nekton.Config{Discover: func(context.Context) ([]string, error) { return nil, nil }}, ErrConfig},
		"another voter":   {nekton.Config{Name: "a", Voters: []string{"a", "b"}}, ErrConfig},
		"itself as voter": {nekton.Config{Name: "a", Voters: []string{"a"}}, nil},
		"unset variables": {nekton.Config{Join: []string{""}, Voters: []string{""}}, nil},
	} {
		var log testkit.Log
		test.config.SingleProcess = true
		test.config.Network = new(nektontest.Network).Host("a")
		test.config.Logger = slog.New(slog.NewTextHandler(&log, nil))
		node, err := nekton.Start(test.config)
		if err == nil {
			node.Kill()
		}
		if !errors.Is(err, test.want) || log.Count("WARN") > 0 {
			t.Errorf("%s: Start returns %v with %d warnings, want %v", name, err, log.Count("WARN"), test.want)
		}
	}
}

func TestEveryOtherNodeLogsWhenTheFirstElectionIs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log testkit.Log
		c := withLaptop(t, &log)
		for want, node := range []*nekton.Node{c.Running()["laptop"], c.Start("peer")} {
			New(node)
			synctest.Wait()
			if got := log.Count("first election"); got != want {
				t.Errorf("%d lines after %s has started, want %d", got, node, want)
			}
		}
	})
}
