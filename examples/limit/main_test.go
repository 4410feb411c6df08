//go:build examples

package main

import (
	"context"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
)

// A server is the application on one host.
type server struct {
	*nekton.Node
	*limiter
	stop func()
}

func (s server) Close() error {
	s.stop()
	return s.Node.Close()
}

func start(c nekton.Config) (server, error) {
	node, err := nekton.Start(c)
	if err != nil {
		return server{}, err
	}
	l := &limiter{node: node, others: map[string]count{}}
	ctx, cancel := context.WithCancel(context.Background())
	var group sync.WaitGroup
	group.Go(func() { l.publish(ctx) })
	group.Go(func() { l.follow(ctx) })
	return server{node, l, func() { cancel(); group.Wait() }}, nil
}

func TestAllShareOneLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limiters := slices.Collect(maps.Values(nektontest.NewCluster(t, start, "a", "b", "c").Running()))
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

func TestOnlyARestartForgetsAMembersCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nektontest.NewCluster(t, start, "a", "b", "c")
		expect := func(when, name string, want int) {
			time.Sleep(3 * time.Second)
			allowed := 0
			for c.Running()[name].allow("client") {
				allowed++
			}
			if allowed != want {
				t.Errorf("%s, %s allows %d requests, want %d", when, name, allowed, want)
			}
			time.Sleep(time.Second)
		}
		expect("at first", "a", limit)
		c.Restart("b")
		expect("after a restart of b", "b", 0)
		c.Crash("a")
		expect("after a crash of a", "b", 0)
		c.Start("a")
		expect("after a restart of a", "b", limit)
	})
}
