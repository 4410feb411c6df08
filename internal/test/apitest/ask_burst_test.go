package apitest

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
)

// The handler has seen no load before, so the time in which it learns of the overload counts too.
func TestABurstLeavesAHandlerUseful(t *testing.T) {
	testkit.SkipIfShort(t)
	for _, concurrency := range []int{1, 20, 32, 45, 120, 250} {
		for _, b := range []burst{
			{concurrency, 2100 * time.Millisecond, 5 * time.Second, false},
			{concurrency, 3 * time.Second, 6 * time.Second, true},
			{concurrency, 3 * time.Second, 12 * time.Second, false},
		} {
			virtual(t, 3, nil, func(c *cluster) {
				if percent := b.run(c); percent < 70 {
					c.Errorf("%+v: %d%% of the capacity was useful", b, percent)
				}
			})
		}
	}
}

// A burst offers three times the capacity of a handler that takes a second.
type burst struct {
	concurrency     int
	deadline, lasts time.Duration
	stops           bool // the handler returns when its context ends
}

// run returns the percentage of the capacity that has yielded responses in time.
func (b burst) run(c *cluster) int {
	c.Delay(nektontest.Link{}, time.Millisecond, time.Millisecond)
	c.nodes[0].HandleConcurrently("work", b.concurrency, func(m nekton.Message) ([]byte, error) {
		if b.stops {
			return workFor(m, time.Second)
		}
		time.Sleep(time.Second)
		return nil, nil
	})
	callers := c.nodes[1 : 2+b.concurrency/128] // each has at most 128 requests outstanding
	random := rand.New(rand.NewPCG(1, 2))
	var calls sync.WaitGroup
	var answered atomic.Int64
	for end := time.Now().Add(b.lasts); time.Now().Before(end); {
		caller := callers[random.IntN(len(callers))]
		calls.Go(func() {
			err := askWithin(b.deadline, caller, "n0", "work", nil)
			if err == nil && time.Since(end) < time.Second { // its work began during the burst
				answered.Add(1)
			}
		})
		time.Sleep(time.Duration(random.ExpFloat64() * float64(time.Second) / float64(3*b.concurrency)))
	}
	calls.Wait()
	time.Sleep(2 * time.Second)
	return 100 * int(answered.Load()) / (b.concurrency * int(b.lasts.Seconds()))
}
