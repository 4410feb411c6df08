//go:build go1.25 && examples

package main

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
)

func TestAllShareOneLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var limiters []*limiter
		var group sync.WaitGroup
		defer group.Wait()
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		for _, node := range nektontest.NewCluster(t, nekton.Start, "a", "b", "c").Running() {
			l := &limiter{node: node, others: map[string]count{}}
			group.Go(func() { l.publish(ctx) })
			group.Go(func() { l.follow(ctx) })
			limiters = append(limiters, l)
		}
		time.Sleep(10 * time.Second)
		for minute := range 3 {
			allowed := 0
			for i := range 30 {
				if limiters[i%3].allow("client") {
					allowed++
				}
				time.Sleep(time.Second)
			}
			if allowed != limit || !limiters[0].allow("another") {
				t.Errorf("%d requests came through in minute %d", allowed, minute)
			}
			time.Sleep(30 * time.Second)
		}
	})
}
