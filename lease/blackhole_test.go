//go:build go1.25

package lease_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/nektontest"
)

func TestAnMTUBlackHoleCostsNoLease(t *testing.T) {
	const ms, s = time.Millisecond, time.Second
	both, inbound := nektontest.Link{To: "a"}, nektontest.Link{To: "a", OneWay: true}
	for _, test := range []blackHole{
		{leases: 20, roundTrip: ms, ttl: 5 * s, link: both, mtu: 1350, terms: 15},
		{leases: 20, roundTrip: 100 * ms, ttl: s, link: both, mtu: 576, terms: 5},
		{leases: 60, roundTrip: 20 * ms, ttl: 3 * s, link: inbound, mtu: 1350, terms: 3},
		{leases: 200, roundTrip: 100 * ms, ttl: 5 * s, link: both, mtu: 1350, terms: 3},
		{leases: 1000, roundTrip: 2 * ms, ttl: 5 * s, link: both, mtu: 1350, terms: 2},
	} {
		if test.leases <= 20 || !testing.Short() {
			t.Run(fmt.Sprint(test.leases, " at ", test.roundTrip), func(t *testing.T) { synctest.Test(t, test.run) })
		}
	}
}

func TestBatchesResumeAfterAnMTUBlackHole(t *testing.T) {
	test := blackHole{leases: 30, roundTrip: 10 * time.Millisecond, ttl: time.Second, link: nektontest.Link{To: "a"}, mtu: 1350, terms: 3}
	test.thenOnlyBatches = true
	synctest.Test(t, test.run)
}

// A blackHole opens while a node holds leases, and lasts for some TTLs.
type blackHole struct {
	leases, mtu, terms int
	roundTrip, ttl     time.Duration
	link               nektontest.Link
	thenOnlyBatches    bool // the voters refuse single renewals soon afterward
}

func (test blackHole) run(t *testing.T) {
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
			_ = leases["a"].Hold(ctx, fmt.Sprint("partition-", i), test.ttl, func(ctx context.Context, _ int64) error {
				held.Add(1)
				defer held.Add(-1)
				<-ctx.Done()
				return nil
			})
		})
	}
	time.Sleep(3 * test.ttl)
	before := held.Load()
	heal := c.LimitMTU(test.link, test.mtu)
	time.Sleep(time.Duration(test.terms) * test.ttl)
	heal()
	time.Sleep(2 * test.ttl)
	if test.thenOnlyBatches {
		for _, node := range c.Running() {
			node.Handle("nekton/lease", func(nekton.Message) ([]byte, error) { return nil, errors.ErrUnsupported })
		}
		time.Sleep(2 * test.ttl)
	}
	if got := int(held.Load()); got != test.leases {
		t.Errorf("the node holds %d of %d leases, and held %d before the fault", got, test.leases, before)
	}
}
