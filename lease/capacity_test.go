//go:build go1.25

package lease

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// A burst is many simultaneous calls of Hold with a TTL of one second, on a node that already holds another lease.
type burst struct {
	node          string
	calls, leases int
	hold, limit   time.Duration
}

// run returns how many calls have acquired their lease within the limit. The test fails if any lease is lost.
func (b burst) run(e *election) int {
	earlier, release := e.take(b.node, "earlier", time.Second)
	defer release()
	ctx, cancel := context.WithTimeout(e.ctx, b.limit)
	defer cancel()
	node := e.Running()[b.node]
	var calls sync.WaitGroup
	var acquired, lost atomic.Int32
	began := time.Now()
	for i := range b.calls {
		calls.Go(func() {
			err := node.Hold(ctx, fmt.Sprint(i%b.leases), time.Second, holdFor(b.hold))
			if err == nil {
				acquired.Add(1)
			} else if errors.Is(err, ErrLost) {
				lost.Add(1)
			}
		})
	}
	calls.Wait()
	e.t.Logf("%s: %d of %d calls in %v", b.node, acquired.Load(), b.calls, time.Since(began))
	time.Sleep(time.Second)
	if lost.Load() > 0 || earlier.Err() != nil {
		e.t.Errorf("%d leases were lost, and the earlier one: %v", lost.Load(), context.Cause(earlier))
	}
	return int(acquired.Load())
}

// With NEKTON_LONG it runs 2,000 calls on a fast network. Otherwise a slow one fills the slots with fewer.
func TestManySimultaneousHoldsAllSucceed(t *testing.T) {
	skipIfShort(t)
	calls := 500
	if os.Getenv("NEKTON_LONG") != "" {
		calls = 2000
	}
	for _, silent := range []string{"", "c"} {
		elect(t, "a b c", "a b c", func(e *election) {
			e.setRoundTrip(40 * time.Second / time.Duration(calls))
			if silent != "" {
				e.Split([]string{silent})
			}
			if got := (burst{node: "a", calls: calls, leases: calls, limit: 10 * time.Second}).run(e); got < calls {
				t.Errorf("silent voter %q: only %d calls succeeded", silent, got)
			}
		})
	}
}

func TestCallsForOneLeaseFollowEachOtherWithoutAGap(t *testing.T) {
	elect(t, "a b c", "a b c", func(e *election) {
		const calls, roundTrip = 100, 2 * time.Millisecond
		e.setRoundTrip(roundTrip)
		if got := (burst{node: "a", calls: calls, leases: 1, hold: roundTrip, limit: calls * 10 * roundTrip}).run(e); got < calls {
			t.Errorf("only %d calls succeeded", got)
		}
	})
}

// The node levels off at 40 to 60 leases, which takes longer than this test runs.
func TestANodeAcquiresNoMoreLeasesThanItCanRenew(t *testing.T) {
	skipIfShort(t)
	for _, node := range []string{"a", "w"} {
		elect(t, "a b c", "a b c w", func(e *election) {
			e.setRoundTrip(80 * time.Millisecond)
			if got := (burst{node: node, calls: 120, leases: 120, hold: time.Hour, limit: 6 * time.Second}).run(e); got < 30 {
				t.Errorf("%s holds only %d leases", node, got)
			}
		})
	}
}

// After a pause of the process, all renewals are due together, and stay so. They queue behind each other, but leave most of the time free.
func TestRenewalsThatComeInBurstsLeaveRoomForANewLease(t *testing.T) {
	skipIfShort(t)
	elect(t, "a b c", "a b c w", func(e *election) {
		e.setRoundTrip(20 * time.Millisecond)
		node := e.Running()["w"]
		clock := node.clock
		var resumeAt atomic.Int64
		node.clock = func() moment {
			time.Sleep(time.Duration(resumeAt.Load()) - clock().steady)
			return clock()
		}
		for i := range 100 {
			e.holds.Go(func() { _ = node.Hold(e.ctx, fmt.Sprint(i), time.Second, holdFor(time.Hour)) })
			time.Sleep(10 * time.Millisecond)
		}
		resumeAt.Store(int64(clock().steady + 300*time.Millisecond))
		time.Sleep(time.Second)
		e.stand(time.Second, "w")
		e.await(time.Second, "w")
	})
}
