package memberlist

import (
	"log/slog"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/types"
)

// A stallLog signals the warning of a stall.
type stallLog chan struct{}

func (l stallLog) Write(line []byte) (int, error) {
	if strings.Contains(string(line), "this process has stalled") {
		select {
		case l <- struct{}{}:
		default:
		}
	}
	return len(line), nil
}

// This test needs real time, and is in this module because no other imports all three APIs.
func TestAllAPIsTellThatTheRunQueueIsLong(t *testing.T) {
	if testing.Short() {
		t.Skip("it waits for the nodes' first check")
	}
	logs := map[string]stallLog{"nekton": make(stallLog, 1), "gossip": make(stallLog, 1), "memberlist": make(stallLog, 1)}
	logger := func(api string) *slog.Logger { return slog.New(slog.NewTextHandler(logs[api], nil)) }

	n, err := nekton.Start(nekton.Config{Name: "a", Listen: "127.0.0.1:0", Logger: logger("nekton")})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Kill()
	g, err := gossip.NewNode(gossip.Config{Name: "b", Listen: "127.0.0.1:0", Logger: logger("gossip")})
	if err != nil {
		t.Fatal(err)
	}
	if err := g.Start(types.GossipStartConfiguration{}); err != nil {
		t.Fatal(err)
	}
	defer g.Stop(0)
	new(wire).start(t, "c", func(c *Config) { c.LogOutput = logs["memberlist"] })

	// The load begins just before the first check, to save CPU time. The runtime lets each goroutine run for 10 ms or more.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	var load sync.WaitGroup
	var isOver atomic.Bool
	defer load.Wait()
	defer isOver.Store(true)
	for range 50 {
		load.Go(func() {
			<-time.After(4800 * time.Millisecond)
			for !isOver.Load() {
			}
		})
	}

	timeout := time.After(time.Minute)
	for api, warned := range logs {
		select {
		case <-warned:
		case <-timeout:
			t.Fatalf("package %s logs no stall", api)
		}
	}
	isOver.Store(true)

	for api, stats := range map[string]nekton.Stats{"nekton": n.Stats(), "gossip": g.Stats().Stats} {
		if stats.WorstDelay <= 400*time.Millisecond {
			t.Errorf("package %s has a WorstDelay of %v", api, stats.WorstDelay)
		}
	}
	if a := n.Report(); a.Late <= 400*time.Millisecond || a.Stalled.Before(a.Began) {
		t.Errorf("the report has a delay of %v at %v", a.Late, a.Stalled)
	}
}
