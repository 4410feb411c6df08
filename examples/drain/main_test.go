//go:build examples

package main

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
)

func startCluster(t *testing.T, jobTime time.Duration) *nektontest.Cluster[*worker] {
	work := func([]byte) { time.Sleep(jobTime) }
	c := nektontest.NewCluster(t, func(c nekton.Config) (*worker, error) { return start(c, work) }, "a", "b", "c")
	c.Delay(nektontest.Link{}, time.Millisecond/4, 2*time.Millisecond)
	c.WaitAgreed()
	return c
}

// Each member in turn drains and restarts while the next one sends jobs, with 20 % packet loss.
func TestARollingRestartLosesNoJob(t *testing.T) {
	for jobTime, callers := range map[time.Duration]int{10 * time.Millisecond: 2, 500 * time.Millisecond: 15, 5 * time.Second: 1} {
		t.Run(fmt.Sprint(callers, " jobs of ", jobTime), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := startCluster(t, jobTime)
				c.Lose(0.2)
				for name, next := range map[string]string{"a": "b", "b": "c", "c": "a"} {
					stop := keepBusy(t, c.Running()[next].Node, name, callers)
					time.Sleep(time.Second / 4)
					if err := c.Running()[name].drain(); err != nil {
						t.Error(err)
					}
					_ = c.Stop(name) // drain has closed the node
					restarted := c.Start(name)
					time.Sleep(10 * time.Second)
					stop()
					if restarted.finished.Load() == 0 {
						t.Errorf("%s gets no job after its restart", name)
					}
				}
			})
		})
	}
}

// keepBusy has some callers repeat a job that goes to the named worker unless that is draining.
func keepBusy(t *testing.T, from *nekton.Node, name string, callers int) (stop func()) {
	job := "job"
	for from.Owners(job, 1)[0].Name != name {
		job += "+"
	}
	ctx, cancel := context.WithCancel(t.Context())
	var group sync.WaitGroup
	for range callers {
		group.Go(func() {
			for ctx.Err() == nil {
				if _, err := do(t.Context(), from, job); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	return func() { cancel(); group.Wait() }
}

func TestDrainingEndsAlthoughACallerIgnoresTheFlag(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := startCluster(t, 100*time.Millisecond).Running()
		go func() {
			for err := error(nil); err == nil; {
				_, err = nodes["a"].Ask(t.Context(), "b", "job", nil)
			}
		}()
		for name, limit := range map[string]time.Duration{"b": 14 * time.Second, "c": 4 * time.Second} { // c is idle
			began := time.Now()
			if err := nodes[name].drain(); err != nil || time.Since(began) > limit {
				t.Errorf("%s has drained for %v: %v", name, time.Since(began), err)
			}
		}
	})
}
