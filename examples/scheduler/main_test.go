//go:build examples

package main

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/nektontest"
)

// A scheduler is the application on one host.
type scheduler struct {
	*nekton.Node
	stop context.CancelFunc
	done chan struct{} // closed when schedule has returned
}

func (s scheduler) Close() error {
	s.stop()
	<-s.done
	return leave(s.Node, lease.New(s.Node))
}

// startCluster starts three schedulers, whose job is to call run.
func startCluster(t *testing.T, run func(name string) error) *nektontest.Cluster[scheduler] {
	start := func(c nekton.Config) (scheduler, error) {
		node, err := nekton.Start(c)
		if err != nil {
			return scheduler{}, err
		}
		ctx, stop := context.WithCancel(context.Background())
		done := make(chan struct{})
		go func() {
			defer close(done)
			_ = schedule(ctx, lease.New(node), func(int64) error { return run(c.Name) })
		}()
		return scheduler{node, stop, done}, nil
	}
	return nektontest.NewCluster(t, start, "a", "b", "c")
}

// No job runs twice in a second under random faults. Their pauses stop only a host's traffic, and not its goroutines.
func TestTheJobRunsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ran := make(chan string, 1000)
		c := startCluster(t, func(name string) error { ran <- name; return nil })
		last, by := time.Now(), ""
		c.RandomFaults(1, time.Hour, func() error {
			for len(ran) > 0 {
				now, name := time.Now(), <-ran
				if now.Sub(last) < time.Second/2 {
					return fmt.Errorf("%s runs the job %v after %s", name, now.Sub(last), by)
				}
				last, by = now, name
			}
			return nil
		})
		if time.Since(last) > time.Minute {
			t.Errorf("nobody has run the job for %v", time.Since(last))
		}
	})
}

func TestTheJobKeepsRunningThroughARollingRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ran := make(chan time.Time, 1000)
		c := startCluster(t, func(string) error { ran <- time.Now(); return nil })
		c.Delay(nektontest.Link{}, time.Millisecond/4, 2*time.Millisecond)
		last := <-ran
		for _, name := range []string{"a", "b", "c"} {
			c.Restart(name)
			time.Sleep(2 * time.Second)
		}
		for end := time.Now(); last.Before(end); {
			next := <-ran
			if gap := next.Sub(last); gap > ttl {
				t.Errorf("the job has paused for %v", gap)
			}
			last = next
		}
	})
}

func TestTheJobRunsAgainAfterAnOutageOfItsDatabase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		repairedAt, ran := time.Now().Add(30*time.Second), make(chan time.Time, 1000)
		startCluster(t, func(string) error {
			if time.Now().Before(repairedAt) {
				return errors.New("the database is down")
			}
			ran <- time.Now()
			return nil
		})
		select {
		case <-ran:
		case <-time.After(time.Until(repairedAt) + ttl):
			t.Error("no member runs the job")
		}
	})
}

// A tick and the end of the context are both due, as after a pause. A select chooses between them at random.
func TestAnOverdueTickStartsNoJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leases := lease.New(nektontest.NewCluster(t, nekton.Start, "a").Running()["a"])
		for range 20 {
			ctx, stop := context.WithCancel(t.Context())
			_ = schedule(ctx, leases, func(int64) error {
				if ctx.Err() != nil {
					t.Error("a job has started after the end of its context")
				}
				stop()
				time.Sleep(2 * time.Second)
				return nil
			})
		}
	})
}
