package apitest

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
)

// Quick requests are answered if a FIFO queue would meet their deadlines, and those of the slow requests whose timeout is within a factor
// of two of theirs.
//
// A batch job keeps a queue of slow requests waiting, and lookups of 2 ms share its topic. In order of arrival, all lookups are in time.
func TestQuickRequestsAreAnsweredBesideSlowOnes(t *testing.T) {
	const ms, s = time.Millisecond, time.Second
	const lookups = 100
	for name, test := range map[string]struct {
		concurrency, callers        int           // of the handler, and of the batch job
		slow                        time.Duration // on average; each request takes from half of it to one and a half times
		batchTimeout, lookupTimeout time.Duration
		lookupsFrom                 int           // the batch job runs on node 1
		stall                       time.Duration // for so long, and just before the test, lookups were slower than their timeout
	}{
		"a short timeout":            {12, 16, s, 10 * s, s, 2, 0},
		"the same timeout":           {12, 16, s, 2200 * ms, 2200 * ms, 2, 0},
		"a wait of most of it":       {12, 36, s, 10 * s, 2800 * ms, 2, 0},
		"one request at a time":      {1, 3, 100 * ms, s, 500 * ms, 2, 0},
		"the node itself":            {12, 16, s, 10 * s, s, 0, 0},
		"some slow ones are late":    {24, 30, s, 1500 * ms, 900 * ms, 2, 0},
		"the queue is at the caller": {200, 160, 2 * s, 10 * s, s, 1, 0},
		"after a stall of lookups":   {12, 20, s, 10 * s, 1500 * ms, 2, 3 * s},
	} {
		t.Run(name, func(t *testing.T) {
			virtual(t, 3, nil, func(c *cluster) {
				c.Delay(nektontest.Link{}, ms, ms)
				c.nodes[0].HandleConcurrently("query", test.concurrency, func(m nekton.Message) ([]byte, error) {
					takes, err := time.ParseDuration(string(m.Body))
					time.Sleep(takes)
					return nil, err
				})
				ask := func(from int, takes, timeout time.Duration) error {
					ctx, cancel := context.WithTimeout(c.Context(), timeout)
					defer cancel()
					_, err := c.nodes[from].Ask(ctx, "n0", "query", []byte(takes.String()))
					return err
				}
				var group sync.WaitGroup
				var isOver atomic.Bool
				for i := range test.callers {
					group.Go(func() {
						for random := rand.New(rand.NewPCG(1, uint64(i))); !isOver.Load(); {
							_ = ask(1, test.slow/2+time.Duration(random.Int64N(int64(test.slow))), test.batchTimeout)
						}
					})
				}
				time.Sleep(4 * test.slow)
				for range test.stall / (50 * ms) {
					group.Go(func() { _ = ask(test.lookupsFrom, test.lookupTimeout, test.lookupTimeout) })
					time.Sleep(50 * ms)
				}
				time.Sleep(4 * test.stall)

				var answered atomic.Int64
				for range lookups {
					group.Go(func() {
						if ask(test.lookupsFrom, 2*ms, test.lookupTimeout) == nil {
							answered.Add(1)
						}
					})
					time.Sleep(50 * ms)
				}
				isOver.Store(true)
				group.Wait()
				c.Logf("%d of %d lookups were answered", answered.Load(), lookups)
				if answered.Load() < lookups*95/100 {
					c.Error("want at least 95%")
				}
			})
		})
	}
}
