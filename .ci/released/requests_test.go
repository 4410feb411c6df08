package released

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nekton-go/nekton/nektontest"
	released "released.invalid/nekton"
)

// startWorker starts a caller, and a member named worker whose topic "work" takes 300 ms. The round trip is 20 ms.
func (c *cluster) startWorker(caller, worker release) (ask func(timeout time.Duration) error) {
	c.network.Delay(nektontest.Link{}, 10*time.Millisecond, 10*time.Millisecond)
	from := c.start(caller, "caller", firstKey)
	c.start(worker, "worker", firstKey)
	c.nodes["worker"].handle("work", func(string, []byte) ([]byte, error) {
		time.Sleep(300 * time.Millisecond)
		return nil, nil
	})
	time.Sleep(5 * time.Second)
	return func(timeout time.Duration) error {
		ctx, cancel := context.WithTimeout(c.Context(), timeout)
		defer cancel()
		_, err := from.Ask(ctx, "worker", "work", nil)
		return err
	}
}

func TestDeadlinesWorkInBothDirections(t *testing.T) {
	bothWays(t, func(c *cluster, caller, worker release) {
		ask := c.startWorker(caller, worker)
		if err := ask(200 * time.Millisecond); !errors.Is(err, context.DeadlineExceeded) {
			c.Errorf("a request with too little time gets %v", err)
		}
		if err := ask(time.Second); err != nil {
			c.Error(err)
		}
	})
}

// The burst is a minute of work.
func TestTheBacklogOfAReleasedCallerExpires(t *testing.T) {
	play(t, func(c *cluster) {
		ask := c.startWorker(old, current)
		var calls sync.WaitGroup
		for range 200 {
			calls.Go(func() { _ = ask(time.Second) })
			time.Sleep(10 * time.Millisecond)
		}
		time.Sleep(11 * time.Second)
		if err := ask(time.Second); err != nil {
			c.Error(err)
		}
		calls.Wait()
	})
}

// isBusy recognizes the busy refusal at a released caller.
func isBusy(err error) bool { return errors.Is(err, released.ErrBusy) }

func TestCloseAnswersOrRefusesTheRequestsOfAReleasedCaller(t *testing.T) {
	play(t, func(c *cluster) {
		ask := c.startWorker(old, current)
		var calls sync.WaitGroup
		var answered atomic.Int32
		for range 3 {
			calls.Go(func() {
				err := ask(5 * time.Second)
				if err == nil {
					answered.Add(1)
				} else if !isBusy(err) {
					c.Error(err)
				}
			})
		}
		time.Sleep(100 * time.Millisecond)
		if err := c.nodes["worker"].Close(); err != nil {
			c.Error(err)
		}
		calls.Wait()
		if answered.Load() != 1 {
			c.Errorf("%d requests were answered, and one was running", answered.Load())
		}
	})
}
