package chaos

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/shard"
)

// The application that the pods of a service run.

func (s *service) startVoting(p *pod) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	p.stop = func() {
		cancel()
		<-done
	}
	s.tasks.Go(func() {
		defer close(done)
		_ = shard.Vote(ctx, p.node, lease.New(p.node))
	})
}

func (s *service) joinGroup(p *pod) {
	group, err := shard.Join(p.node, lease.New(p.node), shard.Config{Name: shard.Unnamed})
	if err != nil {
		panic(err)
	}
	p.group = group
	p.stop = group.Close
	if p.role == worker {
		s.tasks.Go(func() { s.work(p) })
	}
}

func numberedKeys(count int) (keys []string) {
	for i := range count {
		keys = append(keys, strconv.Itoa(i))
	}
	return keys
}

func (s *service) work(p *pod) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	call := func(ctx context.Context, name string, token int64) error { return s.runKey(ctx, p, name, token) }
	if !s.serves {
		_ = p.group.Run(ctx, numberedKeys(steadyKeys), call)
		return
	}
	s.tasks.Go(func() { // the pods start at different times, so their lists differ
		for round := 0; ctx.Err() == nil; round++ {
			_ = p.group.SetKeys(numberedKeys(serviceKeys - round%4))
			sleep(ctx, 11*time.Second)
		}
	})
	_ = p.group.Serve(ctx, call)
}

func (s *service) runKey(ctx context.Context, p *pod, name string, token int64) error {
	index, _ := strconv.Atoi(name)
	key := &s.keys[index]
	s.locked(func() { s.checkStart(p, name, key, token) })
	defer s.locked(func() {
		if key.runsOn == p {
			key.runsOn = nil
			key.stopped = s.now()
		}
	})
	if index == steadyKeys {
		sleep(ctx, time.Second)
		return errors.New("no such table")
	}
	<-ctx.Done()
	time.Sleep(p.stopTime)
	return nil
}
