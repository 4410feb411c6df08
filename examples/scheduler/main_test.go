//go:build go1.25 && examples

package main

import (
	"context"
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
	err := s.Node.Close()
	<-s.done
	return err
}

// No job runs twice in a second, whatever fails.
func TestTheJobRunsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ran := make(chan string, 1000)
		start := func(c nekton.Config) (scheduler, error) {
			node, err := nekton.Start(c)
			if err != nil {
				return scheduler{}, err
			}
			ctx, stop := context.WithCancel(context.Background())
			done := make(chan struct{})
			go func() {
				defer close(done)
				_ = schedule(ctx, lease.New(node), func(int64) { ran <- c.Name })
			}()
			return scheduler{node, stop, done}, nil
		}
		c := nektontest.NewCluster(t, start, "a", "b", "c")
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
