package lease_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/nektontest"
)

// A node holds at least as many leases as without batched renewals.
func TestANodeHoldsManyLeases(t *testing.T) {
	testkit.SkipIfShort(t)
	const ms = time.Millisecond
	for _, test := range []manyLeases{
		{140, 200 * ms, 5 * time.Second},
		{110, 100 * ms, 2 * time.Second},
		{320, 100 * ms, 5 * time.Second},
		{28, 200 * ms, time.Second},
	} {
		t.Run(fmt.Sprint(test), func(t *testing.T) { synctest.Test(t, test.run) })
	}
}

// manyLeases is a test case in which one node acquires many leases one after another, and keeps them.
type manyLeases struct {
	leases         int
	roundTrip, ttl time.Duration
}

func (test manyLeases) run(t *testing.T) {
	c := nektontest.NewCluster(t, nekton.Start, "a", "b", "c")
	leases := map[string]*lease.Leases{}
	for name, node := range c.Running() {
		leases[name] = lease.New(node)
	}
	c.Delay(nektontest.Link{}, test.roundTrip/2, test.roundTrip/2)
	time.Sleep(lease.MaxTerm + 2*time.Second)

	var calls sync.WaitGroup
	defer calls.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var held atomic.Int64
	for i := range test.leases {
		calls.Go(func() {
			_ = leases["a"].Hold(ctx, fmt.Sprint(i), test.ttl, func(ctx context.Context, _ int64) error {
				held.Add(1)
				defer held.Add(-1)
				<-ctx.Done()
				return nil
			})
		})
		time.Sleep(test.roundTrip / 2)
	}
	time.Sleep(3 * test.ttl)
	if got := int(held.Load()); got != test.leases {
		t.Errorf("the node holds %d of %d leases", got, test.leases)
	}
}
