package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"time"

	"golang.org/x/sync/errgroup"
)

// The jobs that the benchmark gives to an application process, one to a line.
const (
	jobContend     = "contend"
	jobHoldMany    = "hold many"
	jobReleaseMany = "release many"
)

// A locker calls f while it holds a lock, unless ctx ends first.
type locker func(ctx context.Context, name string, f func()) error

// A tally is the result of a job.
type tally struct {
	Locks       int
	LongestWait time.Duration
}

func (t *tally) add(other tally) {
	t.Locks += other.Locks
	t.LongestWait = max(t.LongestWait, other.LongestWait)
}

// serveJobs runs the jobs on standard input, for as long as the process lives.
func serveJobs(lock locker) {
	var release func() error
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		r := report{Event: jobDone}
		var err error
		switch lines.Text() {
		case jobContend:
			r.Tally, err = contend(lock)
		case jobHoldMany:
			r.Tally, release = holdMany(lock)
		case jobReleaseMany:
			err = release()
		}
		if err != nil {
			r.Error = err.Error()
		}
		r.send()
	}
}

// contend takes one lock again and again.
func contend(lock locker) (t tally, err error) {
	const (
		duration  = 5 * time.Second
		work      = 5 * time.Millisecond
		meanPause = 20 * time.Millisecond
	)
	for began := time.Now(); err == nil && time.Since(began) < duration; {
		asked := time.Now()
		err = lock(context.Background(), "contended", func() {
			t.add(tally{1, time.Since(asked)})
			time.Sleep(work)
		})
		time.Sleep(rand.N(2 * meanPause))
	}
	return t, err
}

// holdMany takes as many of 1,000 locks as it gets in ten seconds, and holds them until release is called.
func holdMany(lock locker) (t tally, release func() error) {
	const locks = 1000
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	var holders errgroup.Group
	acquired := make(chan struct{}, locks)
	released := make(chan struct{})
	for i := range locks {
		holders.Go(func() error {
			err := lock(ctx, fmt.Sprint("lock", i), func() {
				acquired <- struct{}{}
				<-released
			})
			if errors.Is(err, context.DeadlineExceeded) {
				return nil
			}
			return err
		})
	}
	for t.Locks < locks && ctx.Err() == nil {
		select {
		case <-acquired:
			t.Locks++
		case <-ctx.Done():
		}
	}
	return t, func() error {
		close(released)
		return holders.Wait()
	}
}
