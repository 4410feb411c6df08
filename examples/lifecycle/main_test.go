//go:build examples

package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/nektontest"
)

const (
	queueCount = 12
	leader     = "the leader"

	// startup is enough for the first keys of a new cluster to start.
	startup = lease.MaxTerm + 5*time.Second
	// longestPause is far below a TTL, which a job would have to wait for if its process had not handed it over.
	longestPause = time.Second
)

// A cluster runs the program on three voters, and watches its jobs: the queues and the leader.
type cluster struct {
	nektontest.Network
	t    *testing.T
	work work

	mu        sync.Mutex           // guards what follows
	running   map[string]bool      // by job
	stoppedAt map[string]time.Time // by job
}

func newCluster(t *testing.T) *cluster {
	c := &cluster{t: t, running: map[string]bool{}, stoppedAt: map[string]time.Time{}}
	c.Delay(nektontest.Link{}, time.Millisecond/4, 2*time.Millisecond)
	c.work.consume = func(ctx context.Context, queue string, _ int64) error { return c.runJob(ctx, queue) }
	c.work.lead = func(ctx context.Context, _ int64) error { return c.runJob(ctx, leader) }
	for i := range queueCount {
		c.work.queues = append(c.work.queues, fmt.Sprint("queue-", i))
	}
	return c
}

// start starts a process. The result of its run arrives on exited.
func (c *cluster) start(name, host string) (terminate func(), exited <-chan error) {
	voters := []string{"a", "b", "c"}
	config := nekton.Config{Name: name, Join: voters, Voters: voters, Network: c.Host(host), Logger: slog.New(slog.DiscardHandler)}
	ctx, terminate := context.WithCancel(c.t.Context())
	result := make(chan error, 1)
	go func() {
		defer close(result)
		result <- run(ctx, config, c.work)
	}()
	c.t.Cleanup(func() { <-result })
	return terminate, result
}

// runJob fails the test if the job runs elsewhere, or has paused for long. The job takes a moment to stop, as a flush would.
func (c *cluster) runJob(ctx context.Context, job string) error {
	c.mu.Lock()
	if c.running[job] {
		c.t.Errorf("%s runs twice", job)
	}
	if stoppedAt, ok := c.stoppedAt[job]; ok && time.Since(stoppedAt) > longestPause && c.t.Context().Err() == nil {
		c.t.Errorf("%s has paused for %v", job, time.Since(stoppedAt))
	}
	c.running[job] = true
	c.mu.Unlock()

	<-ctx.Done()
	time.Sleep(50 * time.Millisecond)

	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.running, job)
	c.stoppedAt[job] = time.Now()
	return nil
}

func (c *cluster) expectAllJobs() {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.running) != queueCount+1 {
		c.t.Errorf("only these jobs run: %v", c.running)
	}
}

// The rollout waits only until a process has exited, and for a second after its replacement has started.
func TestARollingRestartHandsOverTheKeysAndTheLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		names := []string{"a", "b", "c"}
		terminate, exited := map[string]func(){}, map[string]<-chan error{}
		for _, name := range names {
			terminate[name], exited[name] = c.start(name, name)
		}
		time.Sleep(startup)
		c.expectAllJobs()

		for _, name := range names {
			terminate[name]()
			if err := <-exited[name]; err != nil {
				t.Errorf("%s exits with %v", name, err)
			}
			c.start(name, name)
			time.Sleep(time.Second)
		}
		time.Sleep(startup)
		c.expectAllJobs()
	})
}

// While a is in its quiet period, keys can move only with the vote of b. So b has to stay in the group for as long as it lingers.
func TestAWorkerHandsOverItsKeysWhileAVoterLingers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const handover = 3 * time.Second // Serve returns within this time if it has a successor
		c := newCluster(t)
		terminateA, aExited := c.start("a", "a")
		terminateB, bExited := c.start("b", "b")
		c.start("c", "c")
		terminateWorker, workerExited := c.start("worker", "worker")
		time.Sleep(startup)

		terminateA()
		<-aExited
		c.start("a", "a")
		time.Sleep(time.Second)
		terminateB()
		time.Sleep(handover)

		began := time.Now()
		terminateWorker()
		if err := <-workerExited; err != nil || time.Since(began) > handover {
			t.Errorf("the worker exits with %v after %v", err, time.Since(began))
		}
		if len(bExited) > 0 {
			t.Error("b no longer lingers")
		}
		time.Sleep(longestPause)
		c.expectAllJobs()
	})
}

// The error of a broken connection can wrap net.ErrClosed, as that of a closed node does.
func TestANodeLeadsAgainAfterAnOutageOfTheDatabase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		repairedAt := time.Now().Add(startup)
		c.work.lead = func(ctx context.Context, _ int64) error {
			if time.Now().Before(repairedAt) {
				return net.ErrClosed
			}
			return c.runJob(ctx, leader)
		}
		for _, name := range []string{"a", "b", "c"} {
			c.start(name, name)
		}
		time.Sleep(time.Until(repairedAt) + 2*retryAfter)
		c.expectAllJobs()
	})
}

func TestAReplacedProcessExitsWithTheReason(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		c.start("a", "a")
		c.start("b", "b")
		_, exited := c.start("worker", "old")
		time.Sleep(5 * time.Second)
		c.start("worker", "new")
		select {
		case err := <-exited:
			if !errors.Is(err, nekton.ErrReplaced) {
				t.Errorf("the process exits with %v", err)
			}
		case <-time.After(5 * time.Second):
			t.Error("the process goes on")
		}
	})
}
