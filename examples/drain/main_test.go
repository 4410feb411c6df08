//go:build go1.25 && examples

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

// One of three members drains while the others send jobs. No job is lost, even with 20 % packet loss.
func TestNoJobIsLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nektontest.NewCluster(t, nekton.Start, "a", "b", "c")
		for name, node := range c.Running() {
			node.Handle("job", func(nekton.Message) ([]byte, error) {
				time.Sleep(10 * time.Millisecond)
				return []byte(name), nil
			})
		}
		c.WaitAgreed()
		c.Lose(0.2)
		ctx, stop := context.WithCancel(t.Context())
		var group sync.WaitGroup
		for _, node := range []*nekton.Node{c.Running()["a"], c.Running()["b"]} {
			group.Go(func() {
				done := map[string]int{}
				for i := 0; ctx.Err() == nil; i++ {
					worker, err := do(t.Context(), node, fmt.Sprint(i))
					if err != nil {
						t.Error(err)
					}
					done[worker]++
				}
				if len(done) != 3 {
					t.Errorf("jobs of %s were done by %v", node.Name(), done)
				}
			})
		}
		time.Sleep(10 * time.Second)
		if err := drain(c.Running()["c"]); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Second)
		stop()
		group.Wait()
	})
}
