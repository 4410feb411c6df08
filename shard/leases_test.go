package shard

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/nektontest"
)

// An application's leases never block a roster, whichever of their limits they have reached.
func TestKeysFailOverBesideAnApplicationsLeases(t *testing.T) {
	testkit.SkipIfShort(t)
	for name, load := range map[string]func(context.Context, *world, *sync.WaitGroup){
		"the voters have no room for another grant": takeAllGrants,
		"hundreds of calls wait for an attempt":     queueAttempts,
	} {
		t.Run(name, func(t *testing.T) {
			play(t, setup{members: 4, serves: true}, func(w *world) {
				var calls sync.WaitGroup
				defer calls.Wait()
				ctx, cancel := context.WithCancel(context.Background())
				defer cancel()
				w.Delay(nektontest.Link{}, 40*time.Millisecond, 40*time.Millisecond)
				load(ctx, w, &calls)
				w.Crash("d")
				time.Sleep(100 * time.Millisecond)
				if w.allRun() {
					w.t.Fatal("d had no keys")
				}
				w.await("the keys of d", 6900*time.Millisecond, w.allRun)
			})
		})
	}
}

// takeAllGrants fills each voter for lease.MaxTerm. It sends renewals, which costs far less than acquiring 10,000 leases.
func takeAllGrants(ctx context.Context, w *world, _ *sync.WaitGroup) {
	type renewal struct {
		Lease, To string
		Term      time.Duration
	}
	voters := []string{"a", "b", "c"}
	for i := range 41 {
		var renewals []renewal
		for j := range 250 {
			renewals = append(renewals, renewal{fmt.Sprint(i, "-", j), "holder", lease.MaxTerm})
		}
		body, _ := json.Marshal(map[string]any{"Voters": voters, "Renewals": renewals})
		for _, voter := range voters {
			if _, err := w.Running()[voter].Ask(ctx, voter, "nekton/lease/renew", body); err != nil {
				w.t.Fatal(err)
			}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if lease.New(w.Running()["d"].Node).Hold(ctx, "one more", ttl, func(context.Context, int64) error { return nil }) == nil {
		w.t.Fatal("the voters are not full")
	}
}

// queueAttempts gives the coordinator's node more calls than it gets through in ten seconds.
func queueAttempts(ctx context.Context, w *world, calls *sync.WaitGroup) {
	leases := lease.New(w.Running()[w.coordinator()].Node)
	for i := range 1200 {
		calls.Go(func() {
			_ = leases.Hold(ctx, fmt.Sprint("job-", i), lease.MaxTerm, func(ctx context.Context, _ int64) error { <-ctx.Done(); return nil })
		})
	}
}
